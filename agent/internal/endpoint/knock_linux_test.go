package endpoint

import (
	"errors"
	"net"
	"path/filepath"
	"syscall"
	"testing"
)

func TestKnock_leavesNothingToAccept(t *testing.T) {
	for network, addr := range map[string]string{"tcp": "127.0.0.1:0", "unix": filepath.Join(t.TempDir(), "s")} {
		l, err := net.Listen(network, addr)
		if err != nil {
			t.Fatal(err)
		}
		addr = l.Addr().String()
		knocked := Dialer{}.Knock(t.Context(), addr)
		user, err := Dialer{}.Dial(t.Context(), addr)
		if err = errors.Join(knocked, err); err != nil {
			t.Fatal(err)
		}
		_, sent := user.Write([]byte("x"))
		first, err := l.Accept()
		if err = errors.Join(sent, err); err != nil {
			t.Fatal(err)
		}
		if _, err := first.Read(make([]byte, 1)); err != nil && (network == "unix" || !errors.Is(err, syscall.ECONNRESET)) {
			t.Errorf("%s: the server has seen the knock: %v", network, err)
		}
		if err := errors.Join(first.Close(), user.Close(), l.Close()); err != nil {
			t.Fatal(err)
		}
		if err := (Dialer{}).Knock(t.Context(), addr); !errors.Is(err, syscall.ECONNREFUSED) {
			t.Errorf("%s, closed: %v", network, err)
		}
	}
}
