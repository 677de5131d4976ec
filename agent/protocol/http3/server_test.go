package http3

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/quic-go/quic-go"
	"github.com/quic-go/quic-go/quicvarint"

	"github.com/rondel-project/rondel/agent/internal/apptest"
)

func TestServer_requestsAsHTTP1(t *testing.T) {
	t.Parallel()
	p, _ := serve(t, Settings{}, ServerOptions{})
	data := func(s string) []byte { return frame(frameData, []byte(s)) }
	for _, c := range []struct {
		frames [][]byte
		want   string
	}{
		{[][]byte{section(get("/a%2Fb//c?x=%zz;y", "cookie", "a=1", "x", "y", "cookie", "b=2", "te", "trailers")...)}, "GET /a%2Fb//c?x=%zz;y x 0 Cookie=a=1; b=2 Te=trailers"},
		{[][]byte{section(":method", "POST", ":scheme", "https", ":path", "/", "host", "h:80", "content-length", "5"), data("hel"), frame(0x21, []byte("grease")), data("lo")}, "POST / h:80 5 Content-Length=5"},
		{[][]byte{section(get("/chunks")...), data("abc"), data(""), section("x-trailer", "dropped")}, ":status=103 link=x :status=200 x-up=A GET /chunks x 3x-sum=7 "},
		{[][]byte{section(get("/x", "content-length", "0")...)}, "GET /x x 0 Content-Length=0"},
	} {
		if got := p.response(p.open(true, c.frames...)); !strings.HasSuffix(got, c.want) {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}
	// A response that ends before its request.
	s := p.open(false, section(get("/early")...), data("abc"))
	if got := p.response(s); got != ":status=413 content-length=2 no" {
		t.Errorf("got %q", got)
	}
	<-s.Context().Done() // the rest is not wanted
	if got := ended(context.Cause(s.Context())); got != "reset 0x100" {
		t.Errorf("got %q", got)
	}
	// A request whose end comes later than its head.
	s = p.open(false, section(get("/late")...))
	time.AfterFunc(2*endWithin, func() { s.Close() })
	if got := p.response(s); !strings.HasSuffix(got, "GET /late x 0") {
		t.Errorf("got %q", got)
	}
}

func TestServer_malformedRequests(t *testing.T) {
	t.Parallel()
	p, _ := serve(t, Settings{}, ServerOptions{})
	for _, c := range [][]string{
		get("/", "connection", "close"), get("/", "transfer-encoding", "chunked"), get("/", "te", "gzip"), get("/", "Upper", "1"),
		get("/", "x", "a\r\nb: c"), get("/", "host", "y"), get("/", "content-length", "5"), get("x"), get("/a b"), get("/", ":path", "/"),
		get("/", "x", "1", ":late", "1"), {":method", "GET", ":path", "/", ":authority", "x"}, get("/", ":protocol", "websocket"),
	} {
		if got := p.response(p.open(true, section(c...))); got != "reset 0x10e" {
			t.Errorf("%q: %s", c, got)
		}
	}
	for name, body := range map[string]string{"too long": "four", "too short": "ab"} {
		if got := p.response(p.open(true, section(get("/hang", "content-length", "3")...), frame(frameData, []byte(body)))); got != "reset 0x10e" && name == "too short" {
			t.Errorf("%s: %s", name, got)
		}
	}
	if got := p.response(p.open(true, section(get("/")...))); !strings.Contains(got, ":status=200") {
		t.Errorf("the connection: %s", got)
	}
}

// What breaks the rules of a connection ends it with the right code.
func TestServer_brokenConnections(t *testing.T) {
	t.Parallel()
	control := func(frames ...[]byte) func(*peer) {
		return func(p *peer) {
			s, err := p.q.OpenUniStreamSync(p.ctx)
			if err != nil {
				p.t.Fatal(err)
			}
			b := quicvarint.Append(nil, streamControl)
			for _, f := range frames {
				b = append(b, f...)
			}
			s.Write(b)
			if len(frames) == 0 {
				s.Close()
			}
		}
	}
	flood := func(use func(*quic.Stream)) func(*peer) {
		return func(p *peer) {
			for s, err := p.q.OpenStreamSync(p.ctx); err == nil; s, err = p.q.OpenStreamSync(p.ctx) {
				use(s)
			}
		}
	}
	settings := frame(frameSettings, nil)
	for name, c := range map[string]struct {
		do   func(*peer)
		want string
	}{
		"data before the head": {func(p *peer) { p.open(true, frame(frameData, []byte("x"))) }, "0x105"},
		"settings":             {func(p *peer) { p.open(true, settings) }, "0x105"},
		"half a frame":         {func(p *peer) { p.open(true, []byte{frameHeaders, 9, 0}) }, "0x106"},
		"compression":          {func(p *peer) { p.open(true, frame(frameHeaders, []byte{0, 0, 0x80})) }, "0x200"},
		"dynamic table":        {func(p *peer) { p.open(true, frame(frameHeaders, []byte{5, 0, 0x80})) }, "0x200"},
		"no control stream":    {control(), "0x104"},
		"no settings":          {control(frame(frameGoAway, []byte{0})), "0x10a"},
		"settings twice":       {control(settings, settings), "0x105"},
		"request on control":   {control(settings, frame(frameHeaders, nil)), "0x105"},
		"large control frame":  {control(settings, []byte{0x21, 0x80, 0xff, 0xff, 0xff}), "0x107"},
		"empty frames":         {func(p *peer) { p.open(false, section(get("/")...), bytes.Repeat([]byte{0x21, 0}, 10*budgetBurst)) }, "0x107"},
		"empty control frames": {control(settings, bytes.Repeat([]byte{0x21, 0}, 10*budgetBurst)), "0x107"},
		"rapid reset": {func(p *peer) {
			for p.q.Context().Err() == nil {
				s, err := p.q.OpenStreamSync(p.ctx)
				if err != nil {
					return
				}
				s.Write(section(get("/hang")...))
				s.CancelRead(codeCancelled)
				s.CancelWrite(codeCancelled)
			}
		}, "0x107"},
		"endless unknown frame": {func(p *peer) { p.open(false, section(get("/")...), appendFrame(nil, 0x21, 1<<30)) }, "0x107"},
		"endless QPACK stream": {func(p *peer) {
			s, err := p.q.OpenUniStreamSync(p.ctx)
			for b := []byte{streamEncoder}; err == nil; b = bytes.Repeat([]byte{0x20}, 1<<16) {
				_, err = s.Write(b)
			}
		}, "0x107"},
		"rapid reset of one side": {flood(func(s *quic.Stream) { s.CancelWrite(codeCancelled) }), "0x107"},
		"rapid malformed requests": {flood(func(s *quic.Stream) {
			_, _ = s.Write(section(get("/", "connection", "close")...))
			_ = s.Close()
		}), "0x107"},
		"rapid large headers": {flood(func(s *quic.Stream) { _, _ = s.Write(appendFrame(nil, frameHeaders, 1<<20)) }), "0x107"},
		"two control streams": {func(p *peer) { control(settings)(p); control(settings)(p) }, "0x103"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p, _ := serve(t, Settings{}, ServerOptions{})
			c.do(p)
			<-p.q.Context().Done()
			if got := ended(context.Cause(p.q.Context())); got != "close "+c.want {
				t.Errorf("got %q", got)
			}
		})
	}
}

// A header section above the limit affects only its own request.
func TestServer_largeHeaderSections(t *testing.T) {
	t.Parallel()
	reported := make(chan int, 3)
	p, c := serve(t, Settings{}, ServerOptions{TooLarge: func(size int) { reported <- size }})
	if got := p.response(p.open(true, section(get("/", "cookie", strings.Repeat("a", 30<<10))...))); got != ":status=431 content-length=0 " {
		t.Errorf("got %q", got)
	}
	if size := <-reported; size < 16<<10 {
		t.Errorf("size %d", size)
	}
	many := []string{}
	for n := range 600 {
		many = append(many, fmt.Sprint("x-", n), "v")
	}
	if got := p.response(p.open(true, section(get("/", many...)...))); got != ":status=431 content-length=0 " {
		t.Errorf("got %q", got)
	}
	// Trailers that arrive with the head.
	if got := p.response(p.open(false, section(get("/")...), appendFrame(nil, frameHeaders, 1<<30))); got != "reset 0x10e" {
		t.Errorf("got %q", got)
	}
	// The sections of all requests together.
	c.mu.Lock()
	for c.streams > 0 { // a request gives its share back after its response
		c.done.Wait()
	}
	c.heads = allHeads
	c.mu.Unlock()
	if got := p.response(p.open(true, section(get("/")...))); got != "reset 0x10b" {
		t.Errorf("got %q", got)
	}
	if got := p.response(p.open(false, appendFrame(nil, frameHeaders, 10<<10))); got != "reset 0x10b" {
		t.Errorf("a section that has not arrived: %q", got)
	}
	c.mu.Lock()
	c.heads = 0
	c.mu.Unlock()
	if got := p.response(p.open(true, section(get("/", "cookie", strings.Repeat("a", 10<<10))...))); !strings.Contains(got, ":status=200") {
		t.Errorf("got %.100q", got)
	}
}

// A request that the client cancels counts until its handler has ended.
func TestServer_canceledRequestsCount(t *testing.T) {
	t.Parallel()
	held := make(chan net.Conn, 10)
	p, _ := serve(t, Settings{Streams: 3}, ServerOptions{Serve: func(nc net.Conn) { held <- nc }})
	for range 3 {
		s := p.open(false, section(get("/")...))
		s.CancelRead(codeCancelled)
		s.CancelWrite(codeCancelled)
	}
	var list []net.Conn
	for range 3 {
		nc := <-held
		if _, err := io.Copy(io.Discard, nc); err == nil {
			t.Error("the handler does not notice that the client has canceled the request")
		}
		list = append(list, nc)
	}
	list[0].Close()
	p.open(false, section(get("/")...)) // waits until that is possible
	if _, err := p.q.OpenStream(); err == nil {
		t.Error("more requests than allowed")
	}
	for _, nc := range append(list[1:], <-held) {
		nc.Close()
	}
}

func TestServer_rejectedRequestsCount(t *testing.T) {
	t.Parallel()
	p, _ := serve(t, Settings{}, ServerOptions{Admit: func() bool { return false }})
	p.open(false, section(get("/hang")...))
	for s, err := p.q.OpenStreamSync(p.ctx); err == nil; s, err = p.q.OpenStreamSync(p.ctx) {
		_, _ = s.Write(section(get("/")...))
	}
	if got := p.end(); got != "close 0x107" {
		t.Errorf("got %q", got)
	}
}

func TestServer_leavesAClientThatSaysNothing(t *testing.T) {
	t.Parallel()
	p, _ := serve(t, Settings{}, ServerOptions{Header: 50 * time.Millisecond, Idle: time.Hour})
	if got := p.end(); got != "close 0x100" {
		t.Errorf("got %q", got)
	}
}

func TestServer_leavesWhenIdle(t *testing.T) {
	t.Parallel()
	p, _ := serve(t, Settings{}, ServerOptions{Idle: 50 * time.Millisecond})
	<-p.q.Context().Done()
	if got := ended(context.Cause(p.q.Context())); got != "close 0x100" {
		t.Errorf("got %q", got)
	}
}

func TestServer_leavesWhenTold(t *testing.T) {
	t.Parallel()
	begun := make(chan net.Conn, 2)
	p, c := serve(t, Settings{}, ServerOptions{Serve: func(nc net.Conn) { begun <- nc }})
	s := p.open(false, section(get("/slow")...))
	go apptest.Serve(<-begun)
	c.Shutdown()
	if got := p.response(p.open(true, section(get("/late")...))); got != "reset 0x10b" {
		t.Errorf("a later request: %q", got)
	}
	s.Write(frame(frameData, []byte("rest")))
	s.Close()
	if got := p.response(s); !strings.HasSuffix(got, "GET /slow x 4") {
		t.Errorf("the request under way: %q", got)
	}
	<-p.q.Context().Done()
	if got := ended(context.Cause(p.q.Context())); got != "close 0x100" {
		t.Errorf("got %q", got)
	}
}

// A client whose address changes keeps its connection and its requests.
func TestServer_addressChanges(t *testing.T) {
	t.Parallel()
	p, c := serve(t, Settings{}, ServerOptions{})
	s := p.open(false, section(get("/moved")...))
	before := c.RemoteAddr().String()
	udp, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	tr := &quic.Transport{Conn: udp}
	t.Cleanup(func() { p.q.CloseWithError(codeNone, ""); tr.Close(); udp.Close() })
	path, err := p.q.AddPath(tr)
	if err != nil {
		t.Fatal(err)
	}
	if err := path.Probe(p.ctx); err != nil {
		t.Fatal(err)
	}
	if err := path.Switch(); err != nil {
		t.Fatal(err)
	}
	s.Write(frame(frameData, []byte("rest")))
	s.Close()
	if got := p.response(s); !strings.HasSuffix(got, "GET /moved x 4") {
		t.Errorf("got %q", got)
	}
	if got := c.RemoteAddr().String(); got == before || got != udp.LocalAddr().String() {
		t.Errorf("the client is at %s, before at %s", got, before)
	}
}

// One client cannot take all places for handshakes. IPv6 clients count by network.
func TestListener_handshakesOfOneClient(t *testing.T) {
	t.Parallel()
	l := &Listener{clients: map[netip.Addr]int{}}
	ctx, cancel := context.WithCancel(t.Context())
	begin := func(ip string) error {
		_, err := l.begin(ctx, &quic.ClientInfo{RemoteAddr: &net.UDPAddr{IP: net.ParseIP(ip), Port: 1}})
		return err
	}
	for n := range maxPendingPerClient {
		if err := begin(fmt.Sprintf("2001:db8::%x", n+1)); err != nil {
			t.Fatal(err)
		}
	}
	if err := begin("2001:db8::ffff"); !errors.Is(err, errBusy) {
		t.Errorf("one more: %v", err)
	}
	if err := begin("2001:db8:0:1::1"); err != nil {
		t.Errorf("another client: %v", err)
	}
	cancel()
	for l.pending.Load() > 0 {
		runtime.Gosched()
	}
	ctx = t.Context()
	if err := begin("2001:db8::1"); err != nil {
		t.Errorf("after the end of the others: %v", err)
	}
}
