package http2

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"net"
	"sync"
	"testing"
	"time"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"

	"github.com/rondel-project/rondel/agent/internal/apptest"
	"github.com/rondel-project/rondel/agent/internal/contain/containtest"
	"github.com/rondel-project/rondel/internal/leaktest"
)

func TestMain(m *testing.M) {
	containtest.FailOnBugs()
	leaktest.Main(m)
}

// peer is the client's end of a connection. It reads and writes single frames.
type peer struct {
	t    testing.TB
	nc   net.Conn
	fr   *http2.Framer
	hb   bytes.Buffer
	mute bool // do not acknowledge settings
	he   *hpack.Encoder
}

// serve runs a Server on a new connection and returns the client's end.
func serve(t testing.TB, opt ServerOptions) (*peer, *Server) {
	t.Helper()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	nc, err := net.Dial("tcp", ln.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	in, err := ln.Accept()
	if err != nil {
		t.Fatal(err)
	}
	return serveOn(t, in, nc, opt)
}

// serveOn does that with the two given ends of a connection.
func serveOn(t testing.TB, in, nc net.Conn, opt ServerOptions) (*peer, *Server) {
	t.Helper()
	var all sync.WaitGroup
	o := ServerOptions{Head: 16 << 10, Streams: 10, Header: time.Minute, Idle: time.Minute, Write: time.Minute}
	if opt.Streams > 0 {
		o.Streams = opt.Streams
	}
	if opt.Idle > 0 {
		o.Idle = opt.Idle
	}
	o.Serve = func(nc net.Conn) { all.Go(func() { apptest.Serve(nc) }) }
	s := NewServer(in, o)
	s.m.limit.linger = time.Minute // so that a slow peer still gets the reason for the end of a connection
	all.Go(func() { runToEnd(s) }) // the peer sees how it ends
	t.Cleanup(func() { nc.Close(); all.Wait() })
	nc.SetDeadline(time.Now().Add(time.Minute))
	// Buffered: otherwise reading many frames would take minutes on a slow machine.
	p := &peer{t: t, nc: nc, fr: http2.NewFramer(nc, bufio.NewReader(nc))}
	p.fr.ReadMetaHeaders = hpack.NewDecoder(4096, nil)
	p.fr.AllowIllegalWrites = true
	p.he = hpack.NewEncoder(&p.hb)
	io.WriteString(nc, http2.ClientPreface)
	p.fr.WriteSettings()
	return p, s
}

// block encodes fields. Names and values alternate.
func (p *peer) block(fields ...string) []byte {
	p.hb.Reset()
	for i := 0; i < len(fields); i += 2 {
		p.he.WriteField(hpack.HeaderField{Name: fields[i], Value: fields[i+1]})
	}
	return bytes.Clone(p.hb.Bytes())
}

func (p *peer) headers(id uint32, end bool, fields ...string) {
	p.t.Helper()
	block := p.block(fields...)
	n := min(len(block), maxFrame)
	if err := p.fr.WriteHeaders(http2.HeadersFrameParam{StreamID: id, BlockFragment: block[:n], EndStream: end, EndHeaders: n == len(block)}); err != nil {
		p.t.Fatal(err)
	}
	for block = block[n:]; len(block) > 0; block = block[n:] {
		n = min(len(block), maxFrame)
		p.fr.WriteContinuation(id, n == len(block), block[:n])
	}
}

func get(path string, more ...string) []string {
	return append([]string{":method", "GET", ":scheme", "http", ":authority", "x", ":path", path}, more...)
}

// answer reads until a stream has ended. It returns the status, the body and the trailers,
// or the code of the reset.
func (p *peer) answer(id uint32) (out string) {
	p.t.Helper()
	for {
		f, err := p.fr.ReadFrame()
		if err != nil {
			return out + err.Error()
		}
		ended := false
		switch f := f.(type) {
		case *http2.SettingsFrame:
			if !f.IsAck() && !p.mute {
				p.fr.WriteSettingsAck()
			}
		case *http2.GoAwayFrame:
			return out + "goaway " + f.ErrCode.String()
		}
		if f.Header().StreamID != id {
			continue
		}
		switch f := f.(type) {
		case *http2.MetaHeadersFrame:
			for _, h := range f.Fields {
				out += h.Name + "=" + h.Value + " "
			}
			ended = f.StreamEnded()
		case *http2.DataFrame:
			out += string(f.Data())
			ended = f.StreamEnded()
		case *http2.RSTStreamFrame:
			return out + "reset " + f.ErrCode.String()
		}
		if ended {
			return out
		}
	}
}

// runToEnd serves until the connection has ended.
func runToEnd(s *Server) {
	for errors.Is(s.Run(), ErrIdle) {
	}
}
