package http3

import (
	"bytes"
	"context"
	"io"
	"testing"
	"time"

	"github.com/quic-go/qpack"
	"github.com/quic-go/quic-go"
	"golang.org/x/time/rate"

	"github.com/rondel-project/rondel/agent/protocol/http1"
)

// given is a stream on which the client has sent everything already.
type given struct {
	io.Reader
	io.Writer
	ctx context.Context
	end context.CancelFunc
}

func (g *given) Close() error                     { g.end(); return nil }
func (g *given) CancelRead(quic.StreamErrorCode)  {}
func (g *given) CancelWrite(quic.StreamErrorCode) { g.end() }
func (g *given) ReleaseStreamCredit()             {}
func (g *given) SetReadDeadline(time.Time) error  { return nil }
func (g *given) SetWriteDeadline(time.Time) error { return nil }
func (g *given) Context() context.Context         { return g.ctx }

// Whatever a client sends on a stream, nothing blocks, and a request that results can be
// parsed as HTTP/1.1 in exactly one way.
func FuzzStream(f *testing.F) {
	f.Add(section(get("/a?b", "cookie", "c", "te", "trailers")...))
	f.Add(append(section(get("/", "content-length", "3")...), frame(frameData, []byte("abc"))...))
	f.Add(append(append(section(get("/")...), frame(frameData, []byte("abc"))...), section("x", "y")...))
	f.Add(append(section(":method", "CONNECT", ":protocol", "websocket", ":scheme", "https", ":path", "/", ":authority", "x"), frame(frameData, []byte("abc"))...))
	f.Fuzz(func(t *testing.T, in []byte) {
		var out bytes.Buffer
		ctx, cancel := context.WithCancel(context.Background())
		defer cancel()
		c := &Conn{qpack: qpack.NewDecoder(), spare: rate.NewLimiter(budgetRate, budgetBurst), streams: 1, opt: ServerOptions{Head: 4 << 10, TooLarge: func(int) {}}, closeWith: func(quic.ApplicationErrorCode, string) error { return nil }}
		c.done.L, c.timer = &c.mu, time.AfterFunc(time.Hour, func() {})
		defer c.timer.Stop()
		nc := newStream(c, &given{bytes.NewReader(in), &out, ctx, cancel})
		defer nc.Close()
		r := http1.NewConn(nc, 512)
		head, err := r.ReadHead(http1.Limits{Head: 8 << 10})
		if err != nil {
			return
		}
		var q http1.Request
		if err := q.Parse(head); err != nil {
			return
		}
		var body http1.Body
		for body.Begin(q.Framing, q.Length, false, nil); !body.Done(); {
			if _, _, err := body.Next(r, nil); err != nil {
				return
			}
		}
		if r.Buffered() > 0 && q.Protocol == nil {
			t.Errorf("%q is left of a request", r.Peek())
		}
		if _, err := io.WriteString(nc, "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nhi\r\n0\r\nX: y\r\n\r\n"); err != nil && q.Protocol == nil {
			t.Error(err)
		}
	})
}
