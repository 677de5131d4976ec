package http3

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http/httptest"
	"sync"
	"testing"
	"time"

	"github.com/quic-go/qpack"
	"github.com/quic-go/quic-go"
	"github.com/quic-go/quic-go/quicvarint"

	"github.com/rondel-project/rondel/agent/internal/apptest"
	"github.com/rondel-project/rondel/agent/internal/contain/containtest"
	"github.com/rondel-project/rondel/internal/leaktest"
)

func TestMain(m *testing.M) {
	containtest.FailOnBugs()
	leaktest.Main(m)
}

// certificate is that of the standard library's test server.
var certificate = sync.OnceValue(func() []tls.Certificate {
	lender := httptest.NewTLSServer(nil)
	lender.Close()
	return lender.TLS.Certificates
})

// serve accepts one connection and returns it, with the client's end.
func serve(t testing.TB, set Settings, opt ServerOptions) (*peer, *Conn) {
	t.Helper()
	if set.Streams == 0 {
		set.Streams = 10
	}
	set.Handshake, set.Idle = time.Minute, time.Minute
	udp, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	l, err := Listen(udp, Options{
		TLS: &tls.Config{Certificates: certificate(), NextProtos: []string{Protocol}}, Settings: func() Settings { return set },
	})
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	t.Cleanup(cancel)
	own, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	tr := &quic.Transport{Conn: own}
	q, err := tr.Dial(ctx, udp.LocalAddr(), &tls.Config{InsecureSkipVerify: true, NextProtos: []string{Protocol}}, &quic.Config{MaxIdleTimeout: time.Minute})
	if err != nil {
		t.Fatal(err)
	}
	nc, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	c := nc.(*Conn)
	var all sync.WaitGroup
	opt.Head = 16 << 10
	if opt.Idle == 0 {
		opt.Idle = time.Minute
	}
	if opt.Release = func() {}; opt.Admit == nil {
		opt.Admit = func() bool { return true }
	}
	if opt.Serve == nil {
		opt.Serve = func(nc net.Conn) { all.Go(func() { apptest.Serve(nc) }) }
	}
	if opt.TooLarge == nil {
		opt.TooLarge = func(int) {}
	}
	all.Go(func() { c.Serve(opt) }) // the client sees how it ends
	t.Cleanup(func() {
		q.CloseWithError(codeNone, "")
		tr.Close()
		own.Close()
		all.Wait()
		l.Close()
	})
	return &peer{t: t, q: q, tr: tr, ctx: ctx}, c
}

// peer is the client's end of a connection. It reads and writes single frames.
type peer struct {
	t   testing.TB
	q   *quic.Conn
	tr  *quic.Transport
	ctx context.Context
}

// section encodes fields. Names and values alternate.
func section(fields ...string) []byte {
	var b bytes.Buffer
	e := qpack.NewEncoder(&b)
	for i := 0; i < len(fields); i += 2 {
		e.WriteField(qpack.HeaderField{Name: fields[i], Value: fields[i+1]})
	}
	return frame(frameHeaders, b.Bytes())
}

func frame(kind uint64, payload []byte) []byte {
	return append(appendFrame(nil, kind, len(payload)), payload...)
}

func get(path string, more ...string) []string {
	return append([]string{":method", "GET", ":scheme", "https", ":authority", "x", ":path", path}, more...)
}

// open sends frames on a new stream.
func (p *peer) open(end bool, frames ...[]byte) *quic.Stream {
	p.t.Helper()
	s, err := p.q.OpenStreamSync(p.ctx)
	if err != nil {
		p.t.Fatal(err)
	}
	s.Write(bytes.Join(frames, nil)) // the response shows whether it has worked
	if end {
		s.Close()
	}
	return s
}

// response reads a response to its end. It returns the fields and the body, or the code of the
// reset.
func (p *peer) response(s *quic.Stream) (out string) {
	s.SetReadDeadline(time.Now().Add(time.Minute))
	r := quicvarint.NewReader(s)
	for {
		kind, err := quicvarint.Read(r)
		if errors.Is(err, io.EOF) {
			return out
		}
		var n uint64
		if err == nil {
			n, err = quicvarint.Read(r)
		}
		payload := make([]byte, n)
		if err == nil {
			_, err = io.ReadFull(s, payload)
		}
		if err != nil {
			return out + ended(err)
		}
		if kind != frameHeaders {
			out += string(payload)
			continue
		}
		for next := qpack.NewDecoder().Decode(payload); ; {
			f, err := next()
			if err != nil {
				break
			}
			out += f.Name + "=" + f.Value + " "
		}
	}
}

// ended returns the code with which a stream or a connection has ended.
func ended(err error) string {
	var one *quic.StreamError
	var all *quic.ApplicationError
	switch {
	case errors.As(err, &one):
		return fmt.Sprintf("reset %#x", uint64(one.ErrorCode))
	case errors.As(err, &all):
		return fmt.Sprintf("close %#x", uint64(all.ErrorCode))
	}
	return err.Error()
}

// end waits for the end of the connection, and returns its code.
func (p *peer) end() string {
	select {
	case <-p.q.Context().Done():
		return ended(context.Cause(p.q.Context()))
	case <-p.ctx.Done():
		return "no end"
	}
}
