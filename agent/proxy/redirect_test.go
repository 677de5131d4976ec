package proxy

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/proxy/affinity"
	"github.com/rondel-project/rondel/agent/proxy/balance"
	"github.com/rondel-project/rondel/agent/proxy/route"
)

// addresses are three agents, each with one instance and its own host name. A common name
// leads to any of them.
type addresses struct {
	rigs []*rig
	list []balance.Info
}

const shopName = "shop.example.com"

func newAddresses(t *testing.T, change func(*route.Route)) *addresses {
	s := &addresses{}
	sess := newSessions()
	cfg := route.Default()
	rt := route.DefaultRoute("shop")
	rt.Host, rt.Mode = shopName, route.ModeRedirect
	if change != nil {
		change(&rt)
	}
	cfg.Routes = []route.Route{rt}
	places := map[member.ID]route.MemberAddress{}
	for n := range 3 {
		m := member.ID(fmt.Sprintf("m%d", n+1))
		s.list = append(s.list, instanceOf(startApp(t, fmt.Sprintf("a%d", n+1), echo(fmt.Sprintf("a%d", n+1))), m))
		r := startRig(t, setup{cfg: cfg, sess: sess, position: n})
		s.rigs = append(s.rigs, r)
		host, port, err := net.SplitHostPort(r.addr)
		if err != nil {
			t.Fatal(err)
		}
		places[m] = route.MemberAddress{Name: string(m), IP: host, Port: port}
	}
	for n, r := range s.rigs {
		r.SetMemberAddresses(member.ID(fmt.Sprintf("m%d", n+1)), places)
		if err := r.SetTokenKeys([][]byte{[]byte(strings.Repeat("k", 32))}); err != nil {
			t.Fatal(err)
		}
	}
	s.setInstances(s.list)
	return s
}

// setInstances updates the list of instances at all agents.
func (s *addresses) setInstances(list []balance.Info) {
	for n := range s.rigs {
		s.tellOne(n, list)
	}
}

func (s *addresses) tellOne(n int, list []balance.Info) {
	own := append([]balance.Info(nil), list...)
	for i := range own {
		own[i].Local = own[i].Member == member.ID(fmt.Sprintf("m%d", n+1))
	}
	s.rigs[n].SetInstances(own)
}

// browser stores cookies by host, and follows redirects.
type browser struct {
	s      *addresses
	jar    map[string]string
	refuse bool // stores no cookies
	hops   []*http.Response
	seen   []string // the redirects that it followed
}

func (s *addresses) browser() *browser { return &browser{s: s, jar: map[string]string{}} }

// open sends a request to a host and returns the final response. The n-th agent receives it
// if the host is the shop's name.
func (b *browser) open(t *testing.T, n int, host, method, target, body string) string {
	t.Helper()
	b.hops, b.seen = nil, nil
	for range 12 {
		resp, text := b.once(t, n, host, method, target, body)
		if resp.StatusCode != 307 {
			if resp.StatusCode != 200 {
				t.Fatalf("%s %s%s: %d %s", method, host, target, resp.StatusCode, text)
			}
			return text
		}
		b.hops = append(b.hops, resp)
		location := resp.Header.Get("Location")
		b.seen = append(b.seen, location)
		rest, ok := strings.CutPrefix(location, "http://")
		if !ok {
			t.Fatalf("sent to %q", location)
		}
		at := strings.IndexAny(rest, "/?")
		host, target = rest[:at], rest[at:]
		if resp.Header.Get("Cache-Control") != "no-store" || resp.Header.Get("Referrer-Policy") != "no-referrer" {
			t.Errorf("on the way to %q: %v", location, resp.Header)
		}
	}
	t.Fatalf("it is sent on and on: %q", b.seen)
	return ""
}

func (b *browser) once(t *testing.T, n int, host, method, target, body string) (*http.Response, string) {
	t.Helper()
	addr := host
	if host == shopName {
		addr = b.s.rigs[n].addr
	}
	nc, err := net.Dial("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	defer nc.Close()
	nc.SetDeadline(time.Now().Add(eventTimeout))
	head := method + " " + target + " HTTP/1.1\r\nHost: " + host + "\r\n"
	if c := b.jar[host]; c != "" {
		head += "Cookie: " + c + "\r\n"
	}
	if body != "" {
		head += fmt.Sprintf("Content-Length: %d\r\n", len(body))
	}
	io.WriteString(nc, head+"\r\n"+body)
	resp, text := read(t, bufio.NewReader(nc), method)
	if set := resp.Header.Values("Set-Cookie"); len(set) > 1 {
		t.Errorf("several cookies: %q", set)
	} else if len(set) == 1 && !b.refuse {
		b.jar[host], _, _ = strings.Cut(set[0], ";")
	}
	return resp, text
}

func sessionOf(cookie string) string {
	id, _, _ := strings.Cut(strings.TrimPrefix(cookie, "RONDEL="), ".")
	return id
}

func TestRedirect_carriesTheSessionAndEveryByte(t *testing.T) {
	t.Parallel()
	s := newAddresses(t, nil)
	apps := map[string]bool{}
	for n, target := range []string{"/", "/x?", "/a//b%2F?c=d&e;f=%zz", "/?&", "//evil.example.com/x", "/a&b", "/x?_rondelx=1&a", "/?q=\xe4|^"} {
		method, body := "GET", ""
		if n%2 == 1 {
			method, body = "POST", strings.Repeat("x", 3000*n)
		}
		b := s.browser()
		text := b.open(t, n%3, shopName, method, target, body)
		part := strings.Fields(text)
		name, session := part[0], part[len(part)-2]
		apps[name] = true
		if len(b.hops) != 2 {
			t.Fatalf("%q: sent to %q", target, b.seen)
		}
		base := "http://" + s.rigs[name[1]-'1'].addr
		if !strings.HasPrefix(b.seen[0], base+target) || !strings.Contains(b.seen[0][len(base+target):], affinity.TokenParam+"=") || b.seen[1] != base+target {
			t.Errorf("%q: sent to %q", target, b.seen)
		}
		if part[len(part)-1] != fmt.Sprint(len(body)) {
			t.Errorf("%q: body of %d arrived as %q", target, len(body), text)
		}
		if at := base[len("http://"):]; sessionOf(b.jar[shopName]) != session || b.jar[at] != b.jar[shopName] || session == "" {
			t.Errorf("%q: the shop got %q, cookies %q", target, session, b.jar)
		}
		// From now on the client's requests bypass the load balancer, whose agent keeps its
		// state.
		if again := b.open(t, 0, base[len("http://"):], method, target, body); again != text || len(b.hops) != 0 {
			t.Errorf("%q: %q, after %q and %q", target, again, text, b.seen)
		}
		if again := b.open(t, (n+1)%3, shopName, method, target, body); again != text || b.hops[0].Header.Get("Set-Cookie")+b.hops[1].Header.Get("Set-Cookie") != "" {
			t.Errorf("%q: %q, after %q", target, again, text)
		}
	}
	if len(apps) != 3 {
		t.Errorf("only %v got clients", apps)
	}
}

// A token is valid once, at one address, on one route, and for a short time. Otherwise the
// client is redirected to the address without the token.
func TestRedirect_tokenIsGoodOnceAndThereAlone(t *testing.T) {
	t.Parallel()
	s := newAddresses(t, nil)
	b := s.browser()
	fresh := func() (host, target string) {
		resp, _ := s.browser().once(t, 0, shopName, "GET", "/a?b", "")
		host, target, _ = strings.Cut(strings.TrimPrefix(resp.Header.Get("Location"), "http://"), "/")
		return host, "/" + target
	}
	refused := func(what, host, target string) {
		t.Helper()
		resp, text := b.once(t, 0, host, "GET", target, "")
		if resp.StatusCode != 307 || resp.Header.Get("Location") != "http://"+host+"/a?b" || resp.Header.Get("Set-Cookie") != "" || strings.Contains(text, "token") {
			t.Errorf("%s: %d %v %q", what, resp.StatusCode, resp.Header, text)
		}
	}
	host, target := fresh()
	other := s.rigs[0].addr
	if other == host {
		other = s.rigs[1].addr
	}
	refused("at another member", other, target)
	for n := 1; n <= 6; n++ {
		refused("a changed byte", host, flip(target, len(target)-n*9))
	}
	refused("cut short", host, target[:len(target)-4])
	refused("nothing", host, "/a?b&_rondel=")
	refused("several", host, "/a?b&_rondel=x&_rondel=y")
	refused("very long", host, "/a?b&_rondel="+strings.Repeat("A", 5000))
	if resp, _ := b.once(t, 0, host, "GET", target, ""); resp.Header.Get("Set-Cookie") == "" {
		t.Fatal("the good one is not taken")
	}
	b.jar = map[string]string{}
	for range 3 {
		refused("used before", host, target)
	}
	// The target of a redirect does not depend on the Host field.
	_, target = fresh()
	nc, br := s.rigs[0].send(t, "GET "+target+" HTTP/1.1\r\nHost: evil.example.com\r\n\r\n")
	if resp, _ := read(t, br, "GET"); resp.StatusCode != 404 || resp.Header.Get("Set-Cookie") != "" {
		t.Errorf("%d %v", resp.StatusCode, resp.Header)
	}
	nc.Close()
	// At the shop's name the token is invalid, and no application gets it.
	resp, _ := s.browser().once(t, 1, shopName, "GET", target, "")
	if at := resp.Header.Get("Location"); strings.Count(at, affinity.TokenParam) != 1 || !strings.Contains(at, "/a?b&"+affinity.TokenParam) || strings.HasSuffix(at, target) {
		t.Errorf("sent to %q", at)
	}
}

// A token is valid only for the client for which it was issued, and not if that client
// already has a session at the new address. So nobody can give their session to others with
// a link.
func TestRedirect_tokenIsForItsClient(t *testing.T) {
	t.Parallel()
	s := newAddresses(t, nil)
	for _, r := range s.rigs {
		cfg := r.snap.Load().cfg
		cfg.TrustedProxies = []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")} // so that clients can have addresses
		if err := r.Reload(cfg); err != nil {
			t.Fatal(err)
		}
	}
	const one = "User-Agent: one\r\nX-Forwarded-For: 192.0.2.1\r\n"
	ask := func(r *rig, host, target, fields string) *http.Response {
		nc, br := r.send(t, "GET "+target+" HTTP/1.1\r\nHost: "+host+"\r\n"+fields+"\r\n")
		defer nc.Close()
		resp, _ := read(t, br, "GET")
		return resp
	}
	arrive := func(fields string) (session string, set []string) {
		t.Helper()
		sent := ask(s.rigs[0], shopName, "/a", one)
		host, target, _ := strings.Cut(strings.TrimPrefix(sent.Header.Get("Location"), "http://"), "/")
		for _, r := range s.rigs {
			if r.addr == host {
				if thief := ask(r, host, "/"+target, strings.Replace(fields, "User-Agent: ", "User-Agent: not ", 1)); thief.Header.Get("Set-Cookie") != "" {
					t.Errorf("%q: a thief got %v", fields, thief.Header)
				}
				resp := ask(r, host, "/"+target, fields)
				if resp.Header.Get("Location") != "http://"+host+"/a" {
					t.Errorf("%q: %v", fields, resp.Header)
				}
				return sessionOf(sent.Header.Get("Set-Cookie")), resp.Header.Values("Set-Cookie")
			}
		}
		t.Fatalf("sent to %q", host)
		return "", nil
	}
	living, _ := s.rigs[0].sess.Mint("m1")
	ended, _ := s.rigs[0].sess.Mint("m1")
	s.rigs[0].sess.set(func() { s.rigs[0].sess.dead[ended] = true })
	for fields, taken := range map[string]bool{
		one:                                   true,
		strings.Replace(one, "one", "two", 1): false,
		one + "Accept-Language: de\r\n":       false,
		strings.Replace(one, "192.0.2.1", "192.0.2.2", 1):   false,
		strings.Replace(one, "192.0.2.1", "2001:db8::1", 1): true,  // the client sends both
		strings.Replace(one, "192.0.2.1", "10.0.0.1", 1):    true,  // as seen from a private network
		one + "Cookie: RONDEL=" + living + "\r\n":           false, // for any client
		one + "Cookie: RONDEL=" + ended + "\r\n":            true,
		one + "Cookie: RONDEL=v9~1~2~x.AAAAAAAAAAA\r\n":     false, // the session may exist
	} {
		session, set := arrive(fields)
		if (len(set) == 1 && sessionOf(set[0]) == session) != taken || !taken && len(set) > 0 {
			t.Errorf("%q: taken is to be %v, cookies %q", fields, taken, set)
		}
	}
}

// Clients without cookies, and members that disagree about instances, do not cause endless
// redirects: each request is served in the end.
func TestRedirect_noLoops(t *testing.T) {
	t.Parallel()
	s := newAddresses(t, nil)
	b := s.browser()
	b.refuse = true
	for n := range 6 {
		b.open(t, n%3, shopName, "GET", "/", "")
		if len(b.hops) != 2 {
			t.Errorf("sent to %q", b.seen)
		}
		b.open(t, 0, s.rigs[n%3].addr, "GET", "/", "")
		if len(b.hops) != 0 {
			t.Errorf("sent to %q", b.seen)
		}
	}
	// Each agent sees only its own instance as failed.
	b = s.browser()
	b.open(t, 0, shopName, "GET", "/", "")
	for n := range s.rigs {
		list := append([]balance.Info(nil), s.list...)
		list[n].Health = balance.Critical
		s.tellOne(n, list)
	}
	for n := range 9 {
		b.open(t, n%3, shopName, "GET", "/", "")
		b.open(t, 0, s.rigs[n%3].addr, "GET", "/", "")
	}
	// No agent has an instance: the response is an error, not a redirect.
	s.setInstances(nil)
	if resp, _ := b.once(t, 0, shopName, "GET", "/", ""); resp.StatusCode != 503 {
		t.Error(resp.StatusCode)
	}
	if resp, _ := b.once(t, 0, s.rigs[1].addr, "GET", "/", ""); resp.StatusCode != 503 {
		t.Error(resp.StatusCode)
	}
}

func TestRedirect_toWhereTheSessionIsNow(t *testing.T) {
	t.Parallel()
	s := newAddresses(t, nil)
	b := s.browser()
	text := b.open(t, 0, shopName, "GET", "/", "")
	session := strings.Fields(text)[2]
	first := int(text[1] - '1')
	// The member dies: a client that returns to the shop's name is redirected to another
	// one.
	rest := append(append([]balance.Info(nil), s.list[:first]...), s.list[first+1:]...)
	s.setInstances(rest)
	next := b.open(t, (first+1)%3, shopName, "GET", "/", "")
	if next[:2] == text[:2] || strings.Fields(next)[2] != session || len(b.hops) != 2 {
		t.Fatalf("%q, after %q and %q", next, text, b.seen)
	}
	// Another client requests the address of a member without an instance. It is redirected
	// with its session.
	b.jar[s.rigs[first].addr] = b.jar[shopName]
	if again := b.open(t, 0, s.rigs[first].addr, "GET", "/", ""); again != next || len(b.hops) != 0 {
		t.Errorf("sent away where it came to just now: %q, after %q and %q", again, next, b.seen)
	}
	b = s.browser()
	next = b.open(t, (first+1)%3, shopName, "GET", "/", "")
	b.jar = map[string]string{s.rigs[first].addr: b.jar[shopName]}
	if again := b.open(t, 0, s.rigs[first].addr, "GET", "/", ""); again != next || len(b.hops) != 2 {
		t.Errorf("%q, after %q and %q", again, next, b.seen)
	}
	// A client without a session is not redirected there: the member forwards its request.
	if resp, body := s.browser().once(t, 0, s.rigs[first].addr, "GET", "/", ""); resp.StatusCode != 200 || body[:2] == text[:2] {
		t.Errorf("%d %q", resp.StatusCode, body)
	}
}

func TestRedirect_requestsThatAreForwardedInstead(t *testing.T) {
	t.Parallel()
	s := newAddresses(t, nil)
	for what, head := range map[string]string{
		"an upgrade":  "GET /s HTTP/1.1\r\nHost: " + shopName + "\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n",
		"OPTIONS *":   "OPTIONS * HTTP/1.1\r\nHost: " + shopName + "\r\n\r\n",
		"an odd id":   "GET / HTTP/1.1\r\nHost: " + shopName + "\r\nCookie: RONDEL=v9~1~2~x.AAAAAAAAAAA\r\n\r\n",
		"its own":     "GET / HTTP/1.1\r\nHost: " + s.rigs[0].addr + "\r\n\r\n",
		"its own, 80": "GET / HTTP/1.0\r\nHost: " + s.rigs[0].addr + "\r\n\r\n",
	} {
		nc, br := s.rigs[0].send(t, head)
		if resp, _ := read(t, br, "GET"); resp.StatusCode != 200 {
			t.Errorf("%s: %d %v", what, resp.StatusCode, resp.Header)
		}
		nc.Close()
	}
	// If a member's proxy is unreachable, this proxy forwards the requests.
	for n, r := range s.rigs {
		r.SetMemberAddresses(member.ID(fmt.Sprintf("m%d", n+1)), map[member.ID]route.MemberAddress{"m1": {IP: "127.0.0.1", Port: "1"}})
	}
	sent, passed := 0, 0
	for range 9 {
		if resp, _ := s.browser().once(t, 1, shopName, "GET", "/", ""); resp.StatusCode == 307 {
			sent++
		} else {
			passed++
		}
	}
	if sent != 3 || passed != 6 {
		t.Errorf("%d are sent on, %d passed", sent, passed)
	}
}
