package proxy

import (
	"bufio"
	"bytes"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/rondel-project/rondel/agent/protocol/proxyproto"
	"github.com/rondel-project/rondel/agent/proxy/balance"
	"github.com/rondel-project/rondel/agent/proxy/listener"
	"github.com/rondel-project/rondel/agent/proxy/route"
)

var everybody = []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8"), netip.MustParsePrefix("::1/128")}

// headers responds with the request's fields as JSON.
func headers(nc net.Conn) {
	r := bufio.NewReader(nc)
	for {
		q, err := http.ReadRequest(r)
		if err != nil {
			return
		}
		b, _ := json.Marshal(q.Header)
		fmt.Fprintf(nc, "HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n%s", len(b), b)
	}
}

func configWith(change func(*route.Config)) route.Config {
	cfg := route.Default()
	cfg.Routes = []route.Route{route.DefaultRoute("shop")}
	cfg = longerTimeouts(cfg)
	change(&cfg)
	return cfg
}

// ask writes the bytes and returns the fields that the instance received; nil if the
// connection was closed.
func ask(t *testing.T, r *rig, text string) http.Header {
	t.Helper()
	nc, br := r.send(t, text)
	defer nc.Close()
	return answerOf(t, br)
}

func answerOf(t *testing.T, br *bufio.Reader) http.Header {
	t.Helper()
	resp, err := http.ReadResponse(br, nil)
	if err != nil {
		return nil
	}
	if resp.StatusCode != 200 {
		return http.Header{"Status": {resp.Status}}
	}
	var seen http.Header
	if err := json.NewDecoder(resp.Body).Decode(&seen); err != nil {
		t.Fatal(err)
	}
	return seen
}

const getRequest = "GET / HTTP/1.1\r\nHost: x\r\n\r\n"

func v2Header(h proxyproto.Header) string { return string(proxyproto.V2.Append(nil, h)) }

func ends4() proxyproto.Header {
	return proxyproto.Header{Source: netip.MustParseAddrPort("192.0.2.9:4711"), Destination: netip.MustParseAddrPort("198.51.100.2:443")}
}

func TestProxyProtocol_theHeaderNamesTheClient(t *testing.T) {
	t.Parallel()
	a := startApp(t, "a1", headers)
	r := startRig(t, setup{apps: []balance.Info{instanceOf(a, "m1")}, cfg: configWith(func(c *route.Config) {
		c.ProxyProtocol, c.ProxyProtocolFrom = route.ProxyProtocolRequired, everybody
	})})
	for name, tc := range map[string]struct{ header, xff, forwarded string }{
		"v1 TCP4":    {"PROXY TCP4 192.0.2.9 198.51.100.2 4711 443\r\n", "192.0.2.9", `for="192.0.2.9:4711";`},
		"v1 TCP6":    {"PROXY TCP6 2001:db8::9 2001:db8::1 4711 443\r\n", "2001:db8::9", `for="[2001:db8::9]:4711";`},
		"v1 mapped":  {"PROXY TCP6 ::ffff:192.0.2.9 ::1 4711 443\r\n", "192.0.2.9", `for="192.0.2.9:4711";`},
		"v1 UNKNOWN": {"PROXY UNKNOWN\r\n", "127.0.0.1", `for="127.0.0.1:`},
		"v2 TCP4":    {v2Header(ends4()), "192.0.2.9", `for="192.0.2.9:4711";`},
		"v2 LOCAL":   {v2Header(proxyproto.Header{Local: true}), "127.0.0.1", `for="127.0.0.1:`},
		"v2 UNSPEC":  {v2Header(proxyproto.Header{}), "127.0.0.1", `for="127.0.0.1:`},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			seen := ask(t, r, tc.header+getRequest)
			if got := seen.Get("X-Forwarded-For"); got != tc.xff {
				t.Errorf("X-Forwarded-For %q, want %q", got, tc.xff)
			}
			if got := seen.Get("Forwarded"); !strings.HasPrefix(got, tc.forwarded) {
				t.Errorf("Forwarded %q, want %q", got, tc.forwarded)
			}
		})
	}
}

// The address in the PROXY header decides whether client_ip_header is read, not that of the balancer.
func TestProxyProtocol_withClientIPHeader(t *testing.T) {
	t.Parallel()
	a := startApp(t, "a1", headers)
	r := startRig(t, setup{apps: []balance.Info{instanceOf(a, "m1")}, cfg: configWith(func(c *route.Config) {
		c.ProxyProtocol, c.ProxyProtocolFrom, c.ClientIPHeader = route.ProxyProtocolRequired, everybody, "CF-Connecting-IP"
		c.TrustedProxies = []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8"), netip.MustParsePrefix("192.0.2.9/32")}
	})})
	for source, want := range map[string]string{"192.0.2.9": "203.0.113.7", "192.0.2.10": "192.0.2.10"} {
		seen := ask(t, r, "PROXY TCP4 "+source+" 198.51.100.2 4711 443\r\nGET / HTTP/1.1\r\nHost: x\r\nCF-Connecting-IP: 203.0.113.7\r\n\r\n")
		if seen.Get("X-Real-IP") != want || seen.Get("CF-Connecting-IP") != want {
			t.Errorf("from %s: want %s in %v", source, want, seen)
		}
	}
}

// The header arrives in pieces, directly followed by a request, on a connection with
// several requests.
func TestProxyProtocol_inPieces(t *testing.T) {
	t.Parallel()
	a := startApp(t, "a1", headers)
	r := startRig(t, setup{apps: []balance.Info{instanceOf(a, "m1")}, cfg: configWith(func(c *route.Config) {
		c.ProxyProtocol, c.ProxyProtocolFrom = route.ProxyProtocolRequired, everybody
	})})
	for _, h := range []string{"PROXY TCP4 192.0.2.9 198.51.100.2 4711 443\r\n", v2Header(ends4())} {
		nc, br := r.send(t, "")
		for _, piece := range []string{h[:1], h[1:13], h[13 : len(h)-1], h[len(h)-1:] + getRequest[:5], getRequest[5:]} {
			io.WriteString(nc, piece)
		}
		for range 3 {
			if got := answerOf(t, br).Get("X-Forwarded-For"); got != "192.0.2.9" {
				t.Fatalf("X-Forwarded-For %q", got)
			}
			io.WriteString(nc, getRequest)
		}
	}
}

// Headers are accepted only from the configured peers, and may be required from them.
func TestClientAddress_onlyListedPeersSayWhoTheyAre(t *testing.T) {
	t.Parallel()
	a := startApp(t, "a1", headers)
	otherNetwork := []netip.Prefix{netip.MustParsePrefix("10.0.0.0/8")}
	line := "PROXY TCP4 192.0.2.9 198.51.100.2 4711 443\r\n"
	for name, tc := range map[string]struct {
		mode route.ProxyProtocol
		from []netip.Prefix
		text string
		want string // X-Forwarded-For, "closed", or a status
	}{
		"off, with one":                   {route.ProxyProtocolOff, everybody, line + getRequest, "400 Bad Request"},
		"off, with version 2":             {route.ProxyProtocolOff, everybody, v2Header(ends4()) + getRequest, "400 Bad Request"},
		"required and sent":               {route.ProxyProtocolRequired, everybody, line + getRequest, "192.0.2.9"},
		"required and missing":            {route.ProxyProtocolRequired, everybody, getRequest, "closed"},
		"required, sent by somebody else": {route.ProxyProtocolRequired, otherNetwork, line + getRequest, "closed"},
		"required, a client":              {route.ProxyProtocolRequired, otherNetwork, getRequest, "closed"},
		"required and malformed":          {route.ProxyProtocolRequired, everybody, "PROXY TCP4 192.0.2.9 198.51.100.2 4711\r\n" + getRequest, "closed"},
		"listed and sent":                 {route.ProxyProtocolListed, everybody, line + getRequest, "192.0.2.9"},
		"listed and missing":              {route.ProxyProtocolListed, everybody, getRequest, "closed"},
		"listed, sent by somebody else":   {route.ProxyProtocolListed, otherNetwork, line + getRequest, "400 Bad Request"},
		"listed, a client":                {route.ProxyProtocolListed, otherNetwork, getRequest, "127.0.0.1"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := startRig(t, setup{apps: []balance.Info{instanceOf(a, "m1")}, cfg: configWith(func(c *route.Config) {
				c.ProxyProtocol, c.ProxyProtocolFrom = tc.mode, tc.from
			})})
			seen := ask(t, r, tc.text)
			got := "closed"
			if seen != nil {
				got = seen.Get("X-Forwarded-For") + seen.Get("Status")
			}
			if got != tc.want {
				t.Errorf("got %q, want %q", got, tc.want)
			}
		})
	}
}

// The header's address is the client's address everywhere: for trusted proxies and for
// hashing.
func TestClientAddress_theHeadersAddressCountsEverywhere(t *testing.T) {
	t.Parallel()
	a, b, c := startApp(t, "a1", echo("a1")), startApp(t, "b1", echo("b1")), startApp(t, "c1", echo("c1"))
	r := startRig(t, setup{apps: []balance.Info{instanceOf(a, "m1"), instanceOf(b, "m2"), instanceOf(c, "m3")}, cfg: configWith(func(c *route.Config) {
		c.ProxyProtocol, c.ProxyProtocolFrom = route.ProxyProtocolRequired, everybody
		c.TrustedProxies = []netip.Prefix{netip.MustParsePrefix("192.0.2.0/24")}
		c.Routes[0].Balance, c.Routes[0].HashOn, c.Routes[0].HashBalance = route.Hash, route.HashKey{From: route.HashClientIP}, 0
	})})
	to := func(source, spoofed string) string {
		t.Helper()
		nc, br := r.send(t, "PROXY TCP4 "+source+" 198.51.100.2 4711 443\r\nGET / HTTP/1.1\r\nHost: x\r\nX-Forwarded-For: "+spoofed+"\r\n\r\n")
		defer nc.Close()
		_, body := read(t, br, "GET")
		return body[:2]
	}
	untrusted, trusted, bySource := map[string]bool{}, map[string]bool{}, map[string]bool{}
	for n := range 50 {
		untrusted[to("203.0.113.7", fmt.Sprintf("198.18.0.%d", n))] = true
		trusted[to("192.0.2.1", fmt.Sprintf("198.18.0.%d", n))] = true
		bySource[to(fmt.Sprintf("203.0.113.%d", n), "198.18.0.1")] = true
	}
	if len(untrusted) != 1 {
		t.Errorf("an untrusted peer chooses its instance: %v", untrusted)
	}
	if len(trusted) != 3 || len(bySource) != 3 {
		t.Errorf("50 clients came to %v behind a trusted proxy, to %v directly", trusted, bySource)
	}
}

// A connection without any data is closed after a timeout, and does not block others.
func TestProxyProtocol_silence(t *testing.T) {
	t.Parallel()
	a := startApp(t, "a1", headers)
	lender := httptest.NewTLSServer(nil)
	lender.Close()
	p, err := New(Options{Loops: newLoops(t, 0), Config: configWith(func(c *route.Config) {
		c.ProxyProtocol, c.ProxyProtocolFrom = route.ProxyProtocolRequired, everybody
		c.Timeouts.Handshake = 3 * time.Second // the connection that sends data has this timeout too
	}), Sessions: newSessions()})
	if err != nil {
		t.Fatal(err)
	}
	p.SetInstances([]balance.Info{instanceOf(a, "m1")})
	r := serveRigOn(t, p, &listener.TLS{Listener: listen(t), Config: &tls.Config{Certificates: lender.TLS.Certificates}})
	var silent []*bufio.Reader
	for _, start := range []string{"", "PROXY TCP4 1", v2Header(ends4())[:14], "PROXY UNKNOWN\r\n", "PROXY UNKNOWN\r\n\x16\x03\x01"} {
		_, br := r.send(t, start)
		silent = append(silent, br)
	}
	nc, _ := r.send(t, "PROXY TCP4 192.0.2.9 198.51.100.2 4711 443\r\n")
	tc := tls.Client(nc, &tls.Config{InsecureSkipVerify: true})
	io.WriteString(tc, getRequest)
	seen := answerOf(t, bufio.NewReader(tc))
	if seen.Get("X-Forwarded-For") != "192.0.2.9" || seen.Get("X-Forwarded-Proto") != "https" {
		t.Errorf("the instance saw %v", seen)
	}
	for n, br := range silent {
		if b, err := io.ReadAll(br); len(b) > 0 && n != 4 || errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("%d: %q, %v", n, b, err)
		}
	}
	eventually(t, "none is left", func() bool {
		st := p.server.Status()
		return st.Goroutines+len(st.Clients) == 1
	})
}

// A stop does not wait for connections without a header.
func TestProxyProtocol_stopWhileOpening(t *testing.T) {
	t.Parallel()
	p, err := New(Options{Loops: newLoops(t, 0), Config: configWith(func(c *route.Config) {
		c.ProxyProtocol, c.ProxyProtocolFrom = route.ProxyProtocolRequired, everybody
		c.Timeouts.Handshake, c.Timeouts.Drain = time.Hour, time.Hour
	})})
	if err != nil {
		t.Fatal(err)
	}
	r := serveRigOn(t, p, listen(t))
	_, br := r.send(t, "PROXY TCP4 1")
	eventually(t, "it is there", func() bool {
		return p.server.Status().Goroutines == 1
	})
	if err := r.stop(); err != nil {
		t.Error(err)
	}
	if b, _ := io.ReadAll(br); len(b) > 0 { // closed or, with unread bytes, reset
		t.Errorf("%q", b)
	}
}

func TestProxyProtocol_plainHTTPOnTheTLSPort(t *testing.T) {
	t.Parallel()
	lender := httptest.NewTLSServer(nil)
	lender.Close()
	p, err := New(Options{Loops: newLoops(t, 0), Config: configWith(func(*route.Config) {})})
	if err != nil {
		t.Fatal(err)
	}
	r := serveRigOn(t, p, &listener.TLS{Listener: listen(t), Config: &tls.Config{Certificates: lender.TLS.Certificates}})
	_, br := r.send(t, getRequest)
	resp, body := read(t, br, "GET")
	if resp.StatusCode != 400 || !strings.Contains(body, "HTTPS") {
		t.Errorf("%d %q", resp.StatusCode, body)
	}
	_, br = r.send(t, "SSH-2.0-x\r\n\r\n\r\n")
	if b, _ := io.ReadAll(br); bytes.Contains(b, []byte("HTTP")) {
		t.Errorf("%q", b)
	}
}

func listen(t testing.TB) net.Listener {
	t.Helper()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	return ln
}

// A reload changes whether headers are required while a connection waits for its header.
// The next connection follows the new rule, also in event loops.
func TestProxyProtocol_theRuleMayChangeBetweenConnections(t *testing.T) {
	t.Parallel()
	a := startApp(t, "a1", headers)
	with := func(rule route.ProxyProtocol) route.Config {
		return configWith(func(c *route.Config) { c.ProxyProtocol, c.ProxyProtocolFrom = rule, everybody })
	}
	r := startRig(t, setup{apps: []balance.Info{instanceOf(a, "m1")}, cfg: with(route.ProxyProtocolOff)})
	const header = "PROXY TCP4 192.0.2.9 198.51.100.2 4711 443\r\n"
	for range 2 {
		for _, tc := range []struct {
			rule         route.ProxyProtocol
			header, want string
		}{{route.ProxyProtocolOff, "", "127.0.0.1"}, {route.ProxyProtocolRequired, header, "192.0.2.9"}} {
			if err := r.Reload(with(tc.rule)); err != nil {
				t.Fatal(err)
			}
			for i := range 3 {
				if got := ask(t, r, tc.header+getRequest).Get("X-Forwarded-For"); got != tc.want {
					t.Errorf("rule %s, connection %d: X-Forwarded-For %q, want %q", tc.rule, i, got, tc.want)
				}
			}
		}
	}
}
