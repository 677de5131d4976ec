package endpoint

import (
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"syscall"
	"testing"

	"github.com/rondel-project/rondel/agent/internal/netloop"
)

func must(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

func listen(t *testing.T, network, addr string) net.Addr {
	t.Helper()
	l, err := net.Listen(network, addr)
	must(t, err)
	t.Cleanup(func() { _ = l.Close() })
	return l.Addr()
}

// rejects fails the test unless all ways to an address end with ErrOwn.
func rejects(t *testing.T, d Dialer, addr string) {
	t.Helper()
	if _, err := d.Dial(t.Context(), addr); !errors.Is(err, ErrOwn) {
		t.Errorf("dial %s: %v", addr, err)
	}
	if err := d.Vet(t.Context(), addr); !errors.Is(err, ErrOwn) {
		t.Errorf("vet %s: %v", addr, err)
	}
	if _, ok := d.Connect(addr); ok {
		t.Errorf("an event loop connects to %s", addr)
	}
}

func accepts(t *testing.T, d Dialer, addr string) {
	t.Helper()
	nc, err := d.Dial(t.Context(), addr)
	must(t, err, d.Vet(t.Context(), addr))
	must(t, nc.Close())
	if fd, ok := d.Connect(addr); ok {
		netloop.Close(fd)
	} else if runtime.GOOS == "linux" && IsSocket(addr) {
		t.Errorf("an event loop does not connect to %s", addr)
	}
}

func TestDialer_ownPortUnderAnyName(t *testing.T) {
	t.Parallel()
	one, all, own := listen(t, "tcp", "127.0.0.1:0"), listen(t, "tcp", ":0"), &Own{}
	own.Set("api", one)
	own.Set("proxy", all)
	d, port := Dialer{Own: own, Instance: "shop"}, one.(*net.TCPAddr).Port
	for _, host := range []string{"127.0.0.1", "0.0.0.0", "", "[::ffff:127.0.0.1]", "[::ffff:7f00:1]", "[::ffff:0.0.0.0]"} {
		rejects(t, d, fmt.Sprint(host, ":", port))
	}
	for _, host := range []string{"127.8.9.10", "localhost", "LocalHost", "[::ffff:127.0.0.2]"} {
		rejects(t, d, fmt.Sprint(host, ":0", all.(*net.TCPAddr).Port))
	}
	accepts(t, d, listen(t, "tcp", fmt.Sprint("127.8.9.10:", port)).String())

	own.SetNamed([]Named{{Instance: "shop", Addr: one.String()}})
	accepts(t, d, one.String())
	rejects(t, Dialer{Own: own, Instance: "blog"}, one.String())
	rejects(t, Dialer{Own: own, Instance: "shop", ForCheck: true}, one.String())

	own.Set("proxy")
	accepts(t, d, fmt.Sprint("127.0.0.1:", all.(*net.TCPAddr).Port))
}

func TestDialer_ownSocketUnderAnyName(t *testing.T) {
	t.Parallel()
	dir, err := os.MkdirTemp("", "rondel") // short enough for sockets
	must(t, err)
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	at, own := func(name string) string { return filepath.Join(dir, name) }, &Own{}
	own.Set("api", listen(t, "unix", at("api.sock"))) // as a service manager binds it
	own.SetNamed([]Named{{Instance: "shop", Addr: at("link")}})
	d := Dialer{Own: own, Instance: "shop"}
	must(t, d.Vet(t.Context(), at("link")))
	if _, err := d.Dial(t.Context(), at("link")); !errors.Is(err, syscall.ECONNREFUSED) {
		t.Errorf("before the link exists: %v", err)
	}
	must(t, os.Symlink("api.sock", at("link")), os.Symlink(".", at("dir")), os.Link(at("api.sock"), at("hard")))
	for _, name := range []string{"api.sock", "link", "dir/link", "hard"} {
		rejects(t, d, at(name))
	}
	listen(t, "unix", at("s"))
	must(t, os.Symlink("s", at("current")))
	accepts(t, d, at("current"))
	if !Same(t.Context(), at("current"), at("s")) || Same(t.Context(), at("link"), at("s")) {
		t.Error("Same does not follow the links")
	}
}
