package api

import (
	"encoding/base64"
	"encoding/binary"
	"errors"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"
)

// Somebody else's program may listen where an agent was, and ask for a token. It
// is sent what the user gave for it, and nothing that the client found by itself.
func TestClient_anotherProgramAtTheAgentsPort(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "s")
	socket, err := net.Listen("unix", path)
	if err != nil {
		t.Fatal(err)
	}
	seen := make(chan *http.Request, 2)
	stranger := func(w http.ResponseWriter, r *http.Request) {
		seen <- r
		w.Header().Set("X-Rondel-Socket", path)
		w.WriteHeader(http.StatusUnauthorized)
	}
	port, there := httptest.NewServer(http.HandlerFunc(stranger)), httptest.NewUnstartedServer(http.HandlerFunc(stranger))
	defer port.Close()
	there.Listener.Close()
	there.Listener = socket
	there.Start()
	defer there.Close()
	operators := base64.RawURLEncoding.EncodeToString(append(make([]byte, 8), 4)) // an id and the role
	for token, want := range map[string]int{"": 2, "mine": 1, operators: 2} {
		c, err := NewClient(Config{Address: port.URL, Token: token})
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		c.trusts = func(netip.AddrPort) bool { return false } // another user listens
		if _, err := c.Agent().Reload(t.Context()); !HasStatus(err, http.StatusUnauthorized) {
			t.Errorf("with the token %q: %v", token, err)
		}
		if len(seen) != want {
			t.Errorf("with the token %q there were %d requests, want %d", token, len(seen), want)
		}
		if token == operators {
			token = "" // not sent
		}
		for range len(seen) {
			if r := <-seen; r.Header.Get("X-Rondel-Token") != token || r.Header.Get("Authorization") != "" {
				t.Errorf("a stranger was sent %v", r.Header)
			}
		}
		if _, err := c.Operator().InstallSecret(t.Context(), "secret"); err == nil || len(seen) > 0 {
			t.Errorf("with the token %q a stranger was sent a secret: %v", token, err)
		}
	}
}

func TestClient_aSilentSocketIsNoLackOfAToken(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "s")
	socket, err := net.Listen("unix", path) // it never accepts
	if err != nil {
		t.Fatal(err)
	}
	defer socket.Close()
	port := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("X-Rondel-Socket", path)
		w.WriteHeader(http.StatusUnauthorized)
	}))
	defer port.Close()
	c, err := NewClient(Config{Address: port.URL, Timeout: 200 * time.Millisecond})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if _, err := c.Agent().Reload(t.Context()); !errors.Is(err, errNoResponse) {
		t.Errorf("got %v, want %v", err, errNoResponse)
	}
}

// A program of the client's own user may see what the user sends.
func TestIsOwnListener(t *testing.T) {
	t.Parallel()
	if _, err := os.Stat("/proc/net/tcp"); err != nil {
		return // only Linux shows the owner of a listener
	}
	for _, address := range []string{"127.0.0.1:0", "[::1]:0", "0.0.0.0:0"} {
		l, err := net.Listen("tcp", address)
		if err != nil {
			t.Logf("%s: %v", address, err)
			continue
		}
		at := l.Addr().(*net.TCPAddr).AddrPort()
		if at = netip.AddrPortFrom(at.Addr().Unmap(), at.Port()); !isOwnListener(at) {
			t.Errorf("the listener at %s is somebody else's", at)
		}
		l.Close()
		if isOwnListener(at) {
			t.Errorf("%s is trusted without a listener", at)
		}
	}
}

func TestListeners(t *testing.T) {
	t.Parallel()
	if binary.NativeEndian.Uint16([]byte{1, 0}) != 1 {
		return // the text is from a little-endian machine
	}
	table := `  sl  local_address rem_address   st tx_queue rx_queue tr tm->when retrnsmt   uid  timeout inode
   0: 0100007F:21FC 00000000:0000 0A 00000000:00000000 00:00000000 00000000  1000        0 1001 1 0 100 0 0 10 0
   1: 0B00007F:21FC 00000000:0000 0A 00000000:00000000 00:00000000 00000000   999        0 1002 1 0 100 0 0 10 0
   2: 0100007F:21FC 0100007F:D431 01 00000000:00000000 00:00000000 00000000     0        0 1003 1 0 100 0 0 10 0
  sl  local_address                         remote_address                        st tx_queue rx_queue tr tm->when retrnsmt   uid  timeout inode
   0: 00000000000000000000000000000000:21FD 00000000000000000000000000000000:0000 0A 00000000:00000000 00:00000000 00000000    33        0 1004 1 0 100 0 0 10 0
   1: 00000000000000000000000001000000:21FC 00000000000000000000000000000000:0000 0A 00000000:00000000 00:00000000 00000000     7        0 1005 1 0 100 0 0 10 0
`
	for at, want := range map[string][]int{
		"127.0.0.1:8700":  {1000}, // not the connection's, which nobody may have accepted yet
		"127.0.0.11:8700": {999},
		"127.0.0.12:8700": nil,
		"127.0.0.1:8701":  {33},
		"[::1]:8700":      {7},
	} {
		if got := listeners(table, netip.MustParseAddrPort(at)); !slices.Equal(got, want) {
			t.Errorf("users that listen at %s: %v, want %v", at, got, want)
		}
	}
}
