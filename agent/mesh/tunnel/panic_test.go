package tunnel_test

import (
	"errors"
	"io"
	"net"
	"testing"

	"github.com/rondel-project/rondel/agent/internal/contain"
	"github.com/rondel-project/rondel/agent/internal/contain/containtest"
	"github.com/rondel-project/rondel/agent/mesh/tunnel"
)

// touchy is a connection that panics when it receives a "!".
type touchy struct{ net.Conn }

func (c touchy) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if n > 0 && p[0] == '!' {
		panic("injected")
	}
	return n, err
}

func TestServe_panicClosesOneTunnel(t *testing.T) {
	t.Parallel()
	containtest.Expect(t, contain.Proxy)
	addr := listen(t).Addr().String()
	for name, want := range map[string]error{"!": contain.ErrPanic, "shop": nil} {
		in, out := net.Pipe()
		go func() {
			if tunnel.Open(t.Context(), out, name) == nil {
				_, _ = io.WriteString(out, "!") // Serve returns only if this arrives
			}
		}()
		if err := tunnel.Serve(t.Context(), touchy{in}, shopAt(addr), nil); !errors.Is(err, want) {
			t.Errorf("%s: %v, want %v", name, err, want)
		}
	}
}
