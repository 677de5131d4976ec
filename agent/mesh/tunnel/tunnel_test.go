package tunnel_test

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"io"
	"net"
	"syscall"
	"testing"

	"github.com/rondel-project/rondel/agent/internal/contain/containtest"
	"github.com/rondel-project/rondel/agent/mesh/tunnel"
	"github.com/rondel-project/rondel/internal/leaktest"
)

func TestMain(m *testing.M) {
	containtest.FailOnBugs()
	leaktest.Main(m)
}

func listen(t *testing.T) *net.TCPListener {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	return l.(*net.TCPListener)
}

// agents returns the end of a connection whose other end serves tunnels to the instance
// "shop" at addr, and a channel with the result of serving.
func agents(t *testing.T, addr string) (*net.TCPConn, <-chan error) {
	t.Helper()
	l := listen(t)
	ended := make(chan error, 1)
	go func() {
		conn, err := l.Accept()
		if err != nil {
			ended <- err
			return
		}
		ended <- tunnel.Serve(context.Background(), conn, shopAt(addr), nil)
	}()
	conn, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	return conn.(*net.TCPConn), ended
}

func TestTunnel_carriesBytesAndTheEndOfEachSide(t *testing.T) {
	t.Parallel()
	instance := listen(t)
	conn, ended := agents(t, instance.Addr().String())
	go func() { // responds with the bytes that it has received, when the other side has closed its half
		c, err := instance.Accept()
		if err != nil {
			return
		}
		defer c.Close()
		b, _ := io.ReadAll(c)
		c.Write(b)
	}()
	if err := tunnel.Open(t.Context(), conn, "shop"); err != nil {
		t.Fatal(err)
	}
	sent := make([]byte, 100_000)
	rand.Read(sent)
	if _, err := conn.Write(sent); err != nil {
		t.Fatal(err)
	}
	conn.CloseWrite()
	got, err := io.ReadAll(conn)
	if err != nil || !bytes.Equal(got, sent) {
		t.Errorf("%d of %d bytes came back, %v", len(got), len(sent), err)
	}
	if err := <-ended; err != nil {
		t.Errorf("the tunnel ended with %v", err)
	}
}

func TestTunnel_failureOfTheInstanceIsAnError(t *testing.T) {
	t.Parallel()
	instance := listen(t)
	conn, ended := agents(t, instance.Addr().String())
	go func() {
		c, err := instance.Accept()
		if err != nil {
			return
		}
		io.ReadFull(c, make([]byte, 1))
		c.Write([]byte("half an ans"))
		c.(*net.TCPConn).SetLinger(0)
		c.Close()
	}()
	if err := tunnel.Open(t.Context(), conn, "shop"); err != nil {
		t.Fatal(err)
	}
	conn.Write([]byte("?"))
	if b, err := io.ReadAll(conn); err == nil {
		t.Errorf("the client read %q and a clean end", b)
	}
	<-ended
}

func TestOpen_saysWhyNot(t *testing.T) {
	t.Parallel()
	closed := listen(t)
	closed.Close()
	for _, c := range []struct {
		instance string
		want     error
	}{{"shop", syscall.ECONNREFUSED}, {"other", tunnel.ErrUnknown}, {string(make([]byte, 300)), tunnel.ErrUnknown}} {
		conn, ended := agents(t, closed.Addr().String())
		if err := tunnel.Open(t.Context(), conn, c.instance); !errors.Is(err, c.want) {
			t.Errorf("instance %.10q: %v, want %v", c.instance, err, c.want)
		}
		<-ended
	}
}

func FuzzServe(f *testing.F) {
	f.Add([]byte("\x04shop"))
	f.Add([]byte("\xffshort"))
	f.Fuzz(func(t *testing.T, request []byte) {
		near, far := net.Pipe()
		go func() {
			near.Write(request)
			near.Close()
		}()
		go io.Copy(io.Discard, near)
		err := tunnel.Serve(t.Context(), far, func(context.Context, string) (net.Conn, error) { return nil, tunnel.ErrUnknown }, nil)
		if err == nil {
			t.Error("a tunnel to nowhere was opened")
		}
	})
}

// shopAt connects to the only instance, which has the id "shop".
func shopAt(addr string) tunnel.Dial {
	return func(ctx context.Context, id string) (net.Conn, error) {
		if id != "shop" {
			return nil, tunnel.ErrUnknown
		}
		return new(net.Dialer).DialContext(ctx, "tcp", addr)
	}
}
