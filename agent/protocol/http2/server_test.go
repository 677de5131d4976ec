package http2

import (
	"bytes"
	"fmt"
	"io"
	"net"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/net/http2"

	"github.com/rondel-project/rondel/agent/protocol/http1"
)

func TestServer_requestsAsHTTP1(t *testing.T) {
	t.Parallel()
	p, _ := serve(t, ServerOptions{})
	p.headers(1, true, get("/a%2Fb//c?x=%zz;y", "cookie", "a=1", "x", "y", "cookie", "b=2", "te", "trailers")...)
	if got := p.answer(1); !strings.HasSuffix(got, "GET /a%2Fb//c?x=%zz;y x 0 Cookie=a=1; b=2 Te=trailers") {
		t.Errorf("got %q", got)
	}
	p.headers(3, false, ":method", "POST", ":scheme", "http", ":path", "/", "host", "h:80", "content-length", "5")
	p.fr.WriteData(3, false, []byte("hel"))
	p.fr.WriteDataPadded(3, false, []byte("l"), make([]byte, 7))
	p.fr.WriteData(3, true, []byte("o"))
	if got := p.answer(3); !strings.HasSuffix(got, "POST / h:80 5 Content-Length=5") {
		t.Errorf("got %q", got)
	}
	p.headers(5, false, get("/chunks")...)
	p.fr.WriteData(5, false, []byte("abc"))
	p.headers(5, true, "x-trailer", "dropped")
	if got, want := p.answer(5), ":status=103 link=x :status=200 x-up=A GET /chunks x 3x-sum=7 "; got != want {
		t.Errorf("got %q", got)
	}
	// If a response ends before its request, the whole stream ends.
	p.headers(7, false, get("/early")...)
	if got := p.answer(7); got != ":status=413 content-length=2 no" {
		t.Errorf("got %q", got)
	}
	if got := p.answer(7); got != "reset NO_ERROR" {
		t.Errorf("got %q", got)
	}
}

func TestServer_malformedRequests(t *testing.T) {
	t.Parallel()
	p, _ := serve(t, ServerOptions{})
	id := uint32(1)
	for _, c := range [][]string{
		get("/", "connection", "close"), get("/", "transfer-encoding", "chunked"), get("/", "upgrade", "websocket"),
		get("/", "keep-alive", "1"), get("/", "proxy-connection", "x"), get("/", "te", "gzip"), get("/", "te", "trailers, gzip"),
		get("/", "Upper", "1"), get("/", "a b", "1"), get("/", "", "1"), get("/", "x", "a\r\nb: c"), get("/", "x", "a\x00"), get("/", "x", " a"),
		get("/", "host", "y"), get("/", "content-length", "5"), get("/", "content-length", "+0"), get("/", "content-length", "0, 0"),
		get(""), get("x"), get("http://x/"), get("/a b"), get("*"), get("/", ":path", "/"), get("/", ":unknown", "1"), get("/", "x", "1", ":late", "1"),
		{":method", "GET", ":path", "/", ":authority", "x"}, {":scheme", "http", ":path", "/"}, {":method", "GET", ":scheme", "http"},
		{":method", "G ET", ":scheme", "http", ":path", "/"}, {":method", "CONNECT", ":authority", "x", ":path", "/", ":scheme", "http"},
		{":method", "GET", ":scheme", "http", ":path", "/", ":authority", ""}, get("/", ":protocol", "websocket"), get("/", ":status", "200"),
	} {
		p.headers(id, true, c...)
		if got := p.answer(id); got != "reset PROTOCOL_ERROR" {
			t.Errorf("%q: %s", c, got)
		}
		id += 2
	}
	// A body whose length differs from Content-Length, and data after its end.
	p.headers(id, false, get("/hang", "content-length", "3")...)
	p.fr.WriteData(id, false, []byte("four"))
	if got := p.answer(id); got != "reset PROTOCOL_ERROR" {
		t.Errorf("too long: %s", got)
	}
	id += 2
	p.headers(id, false, get("/hang", "content-length", "3")...)
	p.fr.WriteData(id, true, []byte("ab"))
	if got := p.answer(id); got != "reset PROTOCOL_ERROR" {
		t.Errorf("too short: %s", got)
	}
	id += 2
	p.headers(id, true, get("/hang")...)
	p.fr.WriteData(id, true, []byte("ab"))
	if got := p.answer(id); got != "reset STREAM_CLOSED" {
		t.Errorf("behind the end: %s", got)
	}
	id += 2
	p.fr.WriteHeaders(http2.HeadersFrameParam{
		StreamID: id, BlockFragment: p.block(get("/")...), EndStream: true, EndHeaders: true, Priority: http2.PriorityParam{StreamDep: id},
	})
	if got := p.answer(id); got != "reset PROTOCOL_ERROR" {
		t.Errorf("depends on itself: %s", got)
	}
	id += 2
	p.headers(id, true, get("/")...)
	if got := p.answer(id); !strings.Contains(got, ":status=200") {
		t.Errorf("the connection: %s", got)
	}
}

// Data on an ended stream resets the stream again, unless this side has reset it: then the
// client could not know.
func TestServer_dataOnEndedStreams(t *testing.T) {
	t.Parallel()
	p, _ := serve(t, ServerOptions{})
	for _, c := range []struct{ id, resets uint32 }{{1, 1}, {3, 1}, {5, 0}} {
		switch c.id {
		case 1:
			p.headers(1, true, get("/")...)
			p.answer(1)
		case 3:
			p.headers(3, false, get("/hang")...)
			p.fr.WriteRSTStream(3, http2.ErrCodeCancel)
		case 5:
			p.headers(5, false, get("/early")...)
			p.answer(5)
			if got := p.answer(5); got != "reset NO_ERROR" {
				t.Fatal(got)
			}
		}
		p.fr.WriteData(c.id, false, []byte("late"))
		p.fr.WriteData(c.id, true, []byte("late"))
		p.fr.WritePing(false, [8]byte{})
		for resets := uint32(0); ; {
			f, err := p.fr.ReadFrame()
			if err != nil {
				t.Fatal(err)
			}
			if r, ok := f.(*http2.RSTStreamFrame); ok && r.StreamID == c.id && r.ErrCode == http2.ErrCodeStreamClosed {
				resets++
			}
			if _, ok := f.(*http2.PingFrame); !ok {
				continue
			}
			if resets != c.resets {
				t.Errorf("stream %d: %d resets, want %d", c.id, resets, c.resets)
			}
			break
		}
	}
}

func TestServer_brokenConnections(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		do   func(p *peer)
		want string
	}{
		"even stream": {func(p *peer) { p.headers(2, true, get("/")...) }, "PROTOCOL_ERROR"},
		"lower stream": {func(p *peer) {
			p.headers(5, true, get("/")...)
			p.headers(3, true, get("/")...)
		}, "STREAM_CLOSED"},
		"ended stream": {func(p *peer) {
			p.headers(1, false, get("/hang")...)
			p.fr.WriteRSTStream(1, http2.ErrCodeCancel)
			p.headers(1, true, get("/")...)
		}, "STREAM_CLOSED"},
		"dependency":    {func(p *peer) { p.fr.WritePriority(1, http2.PriorityParam{StreamDep: 1}) }, "PROTOCOL_ERROR"},
		"data on idle":  {func(p *peer) { p.fr.WriteData(1, true, nil) }, "PROTOCOL_ERROR"},
		"reset of idle": {func(p *peer) { p.fr.WriteRSTStream(1, 0) }, "PROTOCOL_ERROR"},
		"push": {func(p *peer) {
			p.fr.WritePushPromise(http2.PushPromiseParam{StreamID: 1, PromiseID: 2, EndHeaders: true})
		}, "PROTOCOL_ERROR"},
		"window": {func(p *peer) { p.fr.WriteWindowUpdate(0, maxWindow) }, "FLOW_CONTROL_ERROR"},
		"compression": {func(p *peer) {
			p.fr.WriteHeaders(http2.HeadersFrameParam{StreamID: 1, BlockFragment: []byte{0xff, 0xff, 0xff}, EndHeaders: true})
		}, "COMPRESSION_ERROR"},
		"frame in block": {func(p *peer) {
			p.fr.WriteHeaders(http2.HeadersFrameParam{StreamID: 1, BlockFragment: p.block(get("/")...)})
			p.fr.WritePing(false, [8]byte{})
		}, "PROTOCOL_ERROR"},
		"large frame":    {func(p *peer) { p.fr.WriteRawFrame(http2.FrameData, 0, 1, make([]byte, maxFrame+1)) }, "FRAME_SIZE_ERROR"},
		"settings":       {func(p *peer) { p.fr.WriteSettings(http2.Setting{ID: http2.SettingInitialWindowSize, Val: 1 << 31}) }, "FLOW_CONTROL_ERROR"},
		"pings":          {func(p *peer) { flood(p, func() error { return p.fr.WritePing(false, [8]byte{}) }) }, "ENHANCE_YOUR_CALM"},
		"settings flood": {func(p *peer) { flood(p, func() error { return p.fr.WriteSettings() }) }, "ENHANCE_YOUR_CALM"},
		"many settings": {func(p *peer) {
			for range 5 {
				p.fr.WriteSettings(make([]http2.Setting, 2700)...)
			}
		}, "ENHANCE_YOUR_CALM"},
		"priorities": {func(p *peer) { flood(p, func() error { return p.fr.WritePriority(1, http2.PriorityParam{}) }) }, "ENHANCE_YOUR_CALM"},
		"continuations": {func(p *peer) {
			p.fr.WriteHeaders(http2.HeadersFrameParam{StreamID: 1, BlockFragment: p.block(get("/")...)})
			flood(p, func() error { return p.fr.WriteContinuation(1, false, nil) })
		}, "ENHANCE_YOUR_CALM"},
		"empty data": {func(p *peer) {
			p.headers(1, false, get("/hang")...)
			flood(p, func() error { return p.fr.WriteData(1, false, nil) })
		}, "ENHANCE_YOUR_CALM"},
		"rapid reset": {func(p *peer) {
			id := uint32(1)
			flood(p, func() error {
				p.headers(id, true, get("/hang")...)
				err := p.fr.WriteRSTStream(id, http2.ErrCodeCancel)
				id += 2
				return err
			})
		}, "ENHANCE_YOUR_CALM"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p, _ := serve(t, ServerOptions{Streams: 100})
			wrote := make(chan struct{})
			reader := &peer{t: t, nc: p.nc, fr: p.fr, mute: true}
			go func() { defer close(wrote); c.do(p) }()
			defer func() { p.nc.Close(); <-wrote }()
			// If the connection breaks while the client writes, GOAWAY may be lost. Only the
			// end of the connection is certain.
			if got := reader.answer(1 << 30); got != "goaway "+c.want && !(strings.Contains(got, "reset by peer") && c.want == "ENHANCE_YOUR_CALM") {
				t.Errorf("got %q", got)
			}
		})
	}
}

// flood repeats a function as fast as possible until the connection breaks.
func flood(p *peer, do func() error) {
	for {
		var all bytes.Buffer
		p.fr = http2.NewFramer(&all, nil)
		p.fr.AllowIllegalWrites = true
		for range 20_000 {
			do()
		}
		if _, err := p.nc.Write(all.Bytes()); err != nil {
			return
		}
	}
}

// A header section above the limit resets only its own stream.
func TestServer_largeHeaderSections(t *testing.T) {
	t.Parallel()
	p, s := serve(t, ServerOptions{})
	reported := make(chan int, 3)
	s.mu.Lock()
	s.opt.TooLarge = func(size int) { reported <- size }
	s.mu.Unlock()
	p.headers(1, true, get("/", "cookie", strings.Repeat("a", 20<<10))...)
	if got := p.answer(1); got != ":status=431 content-length=0 " {
		t.Errorf("got %q", got)
	}
	if size := <-reported; size < 20<<10 {
		t.Errorf("size %d", size)
	}
	many := []string{}
	for n := range 600 {
		many = append(many, fmt.Sprint("x-", n), "v")
	}
	p.headers(3, false, get("/", many...)...)
	if got := p.answer(3); got != ":status=431 content-length=0 " {
		t.Errorf("got %q", got)
	}
	p.headers(5, true, get("/", "cookie", strings.Repeat("a", 10<<10))...)
	if got := p.answer(5); !strings.Contains(got, ":status=200") {
		t.Errorf("got %.100q", got)
	}
	p.headers(7, true, get("/", "cookie", strings.Repeat("a", 100<<10))...)
	if got := p.answer(7); !strings.HasPrefix(got, "goaway") {
		t.Errorf("got %q", got)
	}
}

func TestServer_refusesMoreStreamsThanAllowed(t *testing.T) {
	t.Parallel()
	p, _ := serve(t, ServerOptions{Streams: 3})
	for id := uint32(1); id < 9; id += 2 {
		p.headers(id, false, get("/hang")...)
	}
	if got := p.answer(7); got != "reset REFUSED_STREAM" {
		t.Errorf("got %q", got)
	}
}

// Sending waits for the client's flow control windows, and the client waits for the reader.
func TestServer_windows(t *testing.T) {
	t.Parallel()
	p, _ := serve(t, ServerOptions{})
	p.fr.WriteSettings(http2.Setting{ID: http2.SettingInitialWindowSize, Val: 3})
	p.headers(1, true, get("/abc")...)
	var got []byte
	for len(got) < 12 {
		f, err := p.fr.ReadFrame()
		if err != nil {
			t.Fatal(err)
		}
		if d, ok := f.(*http2.DataFrame); ok && len(d.Data()) > 0 {
			if len(d.Data()) > 3 {
				t.Fatalf("%q is more than the window", d.Data())
			}
			got = append(got, d.Data()...)
			p.fr.WriteWindowUpdate(1, uint32(len(d.Data())))
		}
	}
	if string(got) != "GET /abc x 0" {
		t.Errorf("got %q", got)
	}
	// No one reads this body: only one window of data is accepted.
	p.headers(3, false, get("/early")...)
	if got := p.answer(3); !strings.HasPrefix(got, ":status=413") {
		t.Errorf("got %q", got)
	}
}

func TestServer_idleConnectionGetsGoAway(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const idle = 10 * time.Second
		in, nc := net.Pipe()
		p, _ := serveOn(t, in, nc, ServerOptions{Idle: idle})
		p.headers(1, true, get("/")...)
		if got := p.answer(1); !strings.Contains(got, ":status=200") {
			t.Errorf("before: %q", got)
		}
		time.Sleep(idle / 2)
		p.fr.WriteWindowUpdate(0, 1) // the client still receives the response
		answered := time.Now()
		if got := p.answer(99); got != "goaway NO_ERROR" || time.Since(answered) != idle {
			t.Errorf("after %s: %q", time.Since(answered), got)
		}
		if _, err := p.fr.ReadFrame(); err != io.EOF {
			t.Errorf("in the end: %v", err)
		}
	})
}

// The connection frees memory when there was no request for a while. At that moment a part of the
// next one can have arrived.
func TestServer_becomesIdleDuringAHead(t *testing.T) {
	t.Parallel()
	for _, missing := range []string{"a part of a frame", "the second frame"} {
		t.Run(missing, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				in, nc := net.Pipe()
				p, _ := serveOn(t, in, nc, ServerOptions{})
				p.headers(1, true, get("/")...)
				p.answer(1)
				time.Sleep(shrinkAfter / 2)

				var head bytes.Buffer
				fr, block := http2.NewFramer(&head, nil), p.block(get("/next")...)
				fr.WriteHeaders(http2.HeadersFrameParam{StreamID: 3, BlockFragment: block[:5], EndStream: true})
				if missing == "a part of a frame" {
					nc.Write(head.Next(head.Len() - 1))
				} else {
					nc.Write(head.Next(head.Len()))
				}
				time.Sleep(shrinkAfter)
				fr.WriteContinuation(3, true, block[5:])
				nc.Write(head.Bytes())
				if got := p.answer(3); !strings.HasSuffix(got, "GET /next x 0") {
					t.Errorf("got %q", got)
				}
			})
		})
	}
}

func TestServer_shutdownSendsGoAway(t *testing.T) {
	t.Parallel()
	p, s := serve(t, ServerOptions{})
	p.headers(1, false, get("/slow")...)
	for running := false; !running; runtime.Gosched() {
		s.mu.Lock()
		running = len(s.m.streams) == 1
		s.mu.Unlock()
	}
	s.Shutdown()
	if got := p.answer(99); got != "goaway NO_ERROR" {
		t.Errorf("reported: %q", got)
	}
	p.headers(3, false, get("/late")...) // is not accepted
	p.fr.WriteData(3, true, []byte("late"))
	p.fr.WriteData(1, true, []byte("rest"))
	if got := p.answer(1); !strings.HasSuffix(got, "GET /slow x 4") {
		t.Errorf("the request under way: %q", got)
	}
	if _, err := p.fr.ReadFrame(); err != io.EOF {
		t.Errorf("reported: %v", err)
	}
}

// A client can make a window negative while a response is under way (RFC 9113, section 6.9.2).
// The end of a body needs no window.
func TestServer_endWithNegativeWindow(t *testing.T) {
	t.Parallel()
	p, s := serve(t, ServerOptions{})
	goOn := make(chan struct{})
	s.opt.Serve = func(nc net.Conn) {
		go func() {
			defer nc.Close()
			http1.NewConn(nc, 1<<10).ReadHead(http1.Limits{Head: 1 << 10})
			io.WriteString(nc, "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n4\r\nbody\r\n")
			<-goOn
			io.WriteString(nc, "0\r\n\r\n")
		}()
	}
	p.headers(1, true, get("/")...)
	for {
		f, err := p.fr.ReadFrame()
		if err != nil {
			t.Fatal(err)
		}
		if _, ok := f.(*http2.DataFrame); ok {
			break
		}
	}
	p.fr.WriteSettings(http2.Setting{ID: http2.SettingInitialWindowSize, Val: 1})
	p.fr.WritePing(false, [8]byte{}) // the answer comes after the settings are applied
	for {
		f, err := p.fr.ReadFrame()
		if err != nil {
			t.Fatal(err)
		}
		if _, ok := f.(*http2.PingFrame); ok {
			break
		}
	}
	close(goOn)
	if got := p.answer(1); got != "" {
		t.Errorf("the response ended with %q", got)
	}
}
