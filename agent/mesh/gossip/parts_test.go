package gossip

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/rondel-project/rondel/agent/auth/secret"
	"github.com/rondel-project/rondel/agent/internal/throttle"
	"github.com/rondel-project/rondel/agent/mesh/gossip/gossiptest"
	"github.com/rondel-project/rondel/agent/mesh/member"
)

type writer []byte

func (w *writer) Write(p []byte) (int, error) { *w = append(*w, p...); return len(p), nil }

func (w *writer) Read(p []byte) (int, error) {
	if len(*w) == 0 {
		return 0, io.EOF
	}
	n := copy(p, *w)
	*w = (*w)[n:]
	return n, nil
}

func mustAddr(s string) netip.AddrPort { return netip.MustParseAddrPort(s) }

func TestLibraryLog_aLineOfEachKind(t *testing.T) {
	t.Parallel()
	var out bytes.Buffer
	lib := libraryLog{hclog.New(&hclog.LoggerOptions{Output: &out, Level: hclog.Info}), &throttle.Kinds{}, func() time.Duration { return 0 }}
	for i := range 50 {
		fmt.Fprintf(lib, "[ERR] memberlist: Push/Pull with m2 failed: dial tcp 10.0.0.1:41%02d: refused\n", i)
		io.WriteString(lib, "[WARN] memberlist: Was able to connect to m3 over TCP but UDP probes failed, network may be misconfigured\n")
		io.WriteString(lib, "[INFO] memberlist: Suspect m2 has failed, no acks received\n")
	}
	if strings.Count(out.String(), "\n") != 2 || !strings.Contains(out.String(), "is udp blocked between the two: member=m3") {
		t.Error(out.String())
	}
}

func TestKindOf(t *testing.T) {
	t.Parallel()
	a := kindOf("Failed to receive: EOF from=10.0.0.1:41234 after 12 tries")
	b := kindOf("Failed to receive: EOF from=10.0.0.1:5 after 3 tries")
	c := kindOf("Failed to receive: EOF from=10.0.0.2:5 after 3 tries")
	if a != b || a == c {
		t.Fatal(a, b, c)
	}
	for _, fault := range []string{"Decrypt packet failed: no installed keys could decrypt the message", "UDP packet too short (0 bytes)"} {
		if a, b := kindOf(fault+" from=10.0.0.1:5"), kindOf(fault+" from=10.0.0.2:5"); a != b {
			t.Errorf("forged addresses make kinds: %q, %q", a, b)
		}
	}
}

// A sender that knows the secret could send data that would make the library panic.
func TestTransport_refusesEmptyMessages(t *testing.T) {
	t.Parallel()
	network := gossiptest.NewNetwork()
	start := func(name, addr string) *Gossip {
		o := testOptions(name, addr)
		o.Network = network.Transport(mustAddr(addr))
		g, err := New(o)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { g.Close() })
		return g
	}
	a, b := start("a", "10.0.0.1:8701"), start("b", "10.0.0.2:8701")
	cipher, err := aead(a.keyring.GetPrimaryKey())
	if err != nil {
		t.Fatal(err)
	}
	seal := func(version byte, text string, head []byte) []byte {
		nonce := make([]byte, 12)
		return cipher.Seal(append([]byte{version}, nonce...), nonce, []byte(text), head)
	}
	for _, c := range []struct {
		version byte
		text    string
	}{{1, ""}, {0, strings.Repeat("\x10", 16)}, {0, strings.Repeat("\xff", 16)}} {
		conn, err := b.trans.DialTimeout("10.0.0.1:8701", time.Minute)
		if err != nil {
			t.Fatal(err)
		}
		head := []byte{10, 0, 0, 0, byte(1 + 12 + len(c.text) + 16)}
		conn.Write(append(head, seal(c.version, c.text, head)...)) // fails if the other end closes before it has read everything
		if n, err := conn.Read(make([]byte, 1)); err == nil {
			t.Errorf("%d bytes in reply to %+v", n, c)
		}
		conn.Close()
		packet := append([]byte{tagMagic, tagVersion, 0, 0, 0, 0, 0, 0, 0, 0}, seal(c.version, c.text, nil)...)
		if a.trans.accepts(packet) {
			t.Errorf("a packet with %+v is taken", c)
		}
	}
	// Labels of unknown senders, which the library would log.
	if a.trans.accepts([]byte("R\x01\x00\x00\x00\x00\x00\x00\x00\x00\xf4\xfe" + strings.Repeat("x", 300))) {
		t.Error("a packet with a label is taken")
	}
}

func TestSplitAddr(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"host": "host 8701", "host:99": "host 99", "10.0.0.1": "10.0.0.1 8701", "10.0.0.1:5": "10.0.0.1 5",
		"::1": "::1 8701", "[::1]": "::1 8701", "[::1]:5": "::1 5", "a.b.c": "a.b.c 8701",
		"": "", "host:": "", "host:0": "", "host:x": "", "a:b:c": "", ":5": "", "host:70000": "",
	} {
		host, port, err := splitAddr(text, 8701)
		got := ""
		if err == nil {
			got = host + " " + itoa(port)
		}
		if got != want {
			t.Errorf("%q: %q, %v", text, got, err)
		}
	}
}

func itoa(n uint16) string {
	return netip.AddrPortFrom(netip.IPv4Unspecified(), n).String()[len("0.0.0.0:"):]
}

type names map[string][]netip.Addr

func (n names) LookupNetIP(_ context.Context, _, host string) ([]netip.Addr, error) {
	if a, ok := n[host]; ok {
		return a, nil
	}
	return nil, errors.New("no such host")
}

func testOptions(name, addr string) Options {
	return Options{
		Name: name, Meta: member.Meta{ID: member.NewID(), Boot: member.NewBoot()},
		Network: gossiptest.NewNetwork().Transport(mustAddr(addr)), Keyring: secret.NewKeyring(secret.Known()),
	}
}

func TestResolve_allAddressesExceptItsOwn(t *testing.T) {
	t.Parallel()
	o := testOptions("a", "10.0.0.1:8701")
	o.Resolver = names{"seeds": {netip.MustParseAddr("10.0.0.1"), netip.MustParseAddr("10.0.0.2"), netip.MustParseAddr("::ffff:10.0.0.3"), netip.MustParseAddr("2001:db8::1")}}
	g, err := New(o)
	if err != nil {
		t.Fatal(err)
	}
	defer g.Close()
	got, errs := resolve(t.Context(), o.Resolver, []string{"seeds", "10.0.0.2, nosuch", "[::1]:9", "fe80::1%eth0"}, g.self)
	var texts []string
	for _, a := range got {
		texts = append(texts, a.String())
	}
	if s := strings.Join(texts, " "); s != "10.0.0.2:8701 10.0.0.3:8701 [2001:db8::1]:8701 [::1]:9" {
		t.Error(s)
	}
	if len(errs) != 2 || !strings.Contains(errs[0].Error(), `join "nosuch": no such host`) || !strings.Contains(errs[1].Error(), "zone") {
		t.Error(errs)
	}
}

func TestNew_faults(t *testing.T) {
	t.Parallel()
	_, err := New(Options{Name: "a b", Profile: "moon", Bind: mustAddr("0.0.0.0:0")})
	for _, want := range []string{`node name "a b"`, "member id", "boot id", "wildcard", `profile "moon"`, "secret"} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s is not in %v", want, err)
		}
	}
}

func TestPeers_file(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	path := filepath.Join(dir, peersFile)
	for _, broken := range []string{"", "{", `{"Peers":[{"Addr":"x"}]}`, `{"Peers":[{}]}`, "\x00"} {
		if err := os.WriteFile(path, []byte(broken), 0o600); err != nil {
			t.Fatal(err)
		}
		var out bytes.Buffer
		o := testOptions("a", "10.0.0.1:8701")
		o.DataDir, o.Log = dir, hclog.New(&hclog.LoggerOptions{Output: &out})
		g, err := New(o)
		if err != nil {
			t.Fatal(err)
		}
		g.Close()
		if len(g.peers) != 0 || !strings.Contains(out.String(), path) {
			t.Errorf("%q: %s", broken, out.String())
		}
	}
	o := testOptions("a", "10.0.0.1:8701")
	o.DataDir = dir
	g, err := New(o)
	if err != nil {
		t.Fatal(err)
	}
	defer g.Close()
	g.mu.Lock()
	g.members.setPresent("b", mustAddr("10.0.0.2:8701"), member.Meta{ID: member.NewID(), Boot: member.NewBoot()}, time.Now())
	g.mu.Unlock()
	g.savePeers()
	again, err := New(o)
	if err != nil {
		t.Fatal(err)
	}
	defer again.Close()
	if p := again.peers[mustAddr("10.0.0.2:8701")]; p.Name != "b" {
		t.Errorf("%+v", again.peers)
	}
	if err := os.Remove(path); err != nil {
		t.Fatal(err)
	}
	g.savePeers()
	if _, err := os.Stat(path); err == nil {
		t.Error("the same peers were written again")
	}
}
