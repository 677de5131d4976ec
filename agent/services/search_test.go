package services

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/miekg/dns"

	"github.com/rondel-project/rondel/agent/catalog"
	"github.com/rondel-project/rondel/agent/internal/endpoint"
	"github.com/rondel-project/rondel/internal/needtest"
)

// zone has the answers of a name server by "NAME TYPE": an address, a response code, or "silent". All else does not exist.
type zone map[string]string

// serveDNS gives the process a name server and a search list until the test ends, so the test cannot be parallel.
func serveDNS(t *testing.T) *atomic.Pointer[zone] {
	conn, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var answers atomic.Pointer[zone]
	server := &dns.Server{PacketConn: conn, Handler: dns.HandlerFunc(func(w dns.ResponseWriter, query *dns.Msg) {
		question := query.Question[0].Name + " " + dns.TypeToString[query.Question[0].Qtype]
		text, reply := (*answers.Load())[question], new(dns.Msg).SetRcode(query, dns.RcodeNameError)
		if code, ok := dns.StringToRcode[text]; ok {
			reply.Rcode = code
		} else if text == "silent" {
			return
		} else if text != "" {
			record, _ := dns.NewRR(question + " " + text) // the test sees a wrong one
			reply.Rcode, reply.Answer = dns.RcodeSuccess, []dns.RR{record}
		}
		reply.RecursionAvailable = true
		_ = w.WriteMsg(reply) // the resolver asks again
	})}
	go func() { _ = server.ActivateAndServe() }() // until conn is closed
	resolver, file := net.DefaultResolver, resolvConf
	t.Cleanup(func() { net.DefaultResolver, resolvConf, _ = resolver, file, conn.Close() })
	net.DefaultResolver = &net.Resolver{PreferGo: true, Dial: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "udp", conn.LocalAddr().String())
	}}
	resolvConf = filepath.Join(t.TempDir(), "resolv.conf")
	if err := os.WriteFile(resolvConf, []byte("search prod.test corp.test\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	return &answers
}

func TestSearch_takesAllAddressesFromOneName(t *testing.T) {
	answers := serveDNS(t)
	other, err := net.Listen("tcp", "[::1]:0") // the application is down, and only this host accepts connections
	if err != nil {
		needtest.Missing(t, "IPv6 on loopback", "sysctl net.ipv6.conf.lo.disable_ipv6=0")
	}
	defer func() { _ = other.Close() }()
	const prod4, prod6, corp4, corp6 = "app.prod.test. A", "app.prod.test. AAAA", "app.corp.test. A", "app.corp.test. AAAA"
	type step struct {
		answers zone
		want    string
	}
	up := step{zone{prod4: "127.0.0.1"}, "[127.0.0.1]"}
	for name, steps := range map[string][]step{
		"IPv6 of a later name":       {{zone{prod4: "127.0.0.1", corp6: "::1"}, "[127.0.0.1]"}},
		"IPv4 of a later name":       {{zone{prod6: "::1", corp4: "127.0.0.2"}, "[::1]"}},
		"IPv6 of the same name":      {{zone{prod4: "127.0.0.1", prod6: "::1"}, "[::1]"}},
		"the name goes and returns":  {up, {zone{corp4: "127.0.0.2", corp6: "::1"}, "absent"}, up},
		"an earlier name appears":    {{zone{corp4: "127.0.0.2"}, "[127.0.0.2]"}, up},
		"the name fails":             {up, {zone{prod4: "SERVFAIL"}, "failed"}, {zone{prod4: "REFUSED", corp4: "127.0.0.2"}, "failed"}},
		"the first lookup fails":     {{zone{prod4: "SERVFAIL"}, "failed"}, {zone{}, "absent"}},
		"an earlier name fails":      {{zone{prod4: "SERVFAIL", corp4: "127.0.0.2"}, "[127.0.0.2]"}, {zone{prod4: "SERVFAIL"}, "absent"}},
		"a later name fails":         {up, {zone{"app. A": "SERVFAIL"}, "absent"}},
		"no answer about IPv6":       {up, {zone{prod6: "silent"}, "absent"}},
		"IPv6 fails while it's used": {{zone{prod6: "::1"}, "[::1]"}, {zone{prod6: "SERVFAIL"}, "failed"}},
	} {
		s, l, uses6 := &Services{Options: Options{Own: new(endpoint.Own)}}, &lookup{}, false
		for n, step := range steps {
			answers.Store(&step.answers)
			ips, err := s.search(t.Context(), catalog.Host{Name: "app", Port: int(netip.MustParseAddrPort(other.Addr().String()).Port())}, l, uses6)
			got := fmt.Sprint(ips)
			if uses6 = strings.Contains(got, ":"); isAbsent(err) {
				got = "absent"
			} else if err != nil {
				got = "failed"
			}
			if got != step.want {
				t.Errorf("%s, step %d: %s (%v), want %s", name, n+1, got, err, step.want)
			}
		}
	}
}

func TestSearchList(t *testing.T) {
	serveDNS(t)
	for _, c := range []struct{ conf, name, want string }{
		{"search a b", "localhost", "[localhost]"},
		{"search a b", "app", "[app.a. app.b. app.]"},
		{"search a b", "app.test", "[app.test. app.test.a. app.test.b.]"},
		{"search\ta.\noptions edns0 ndots:5\n", "app.test", "[app.test.a. app.test.]"},
		{"search a\noptions ndots:0", "app", "[app. app.a.]"},
		{"search a\ndomain b\n# search c\n", "app", "[app.b. app.]"},
		{"search .", "app", "[app.]"},
	} {
		if err := os.WriteFile(resolvConf, []byte(c.conf), 0o600); err != nil {
			t.Fatal(err)
		}
		if got := fmt.Sprint(searchList(t.Context(), c.name)); got != c.want {
			t.Errorf("%s with %q: %s, want %s", c.name, c.conf, got, c.want)
		}
	}
}
