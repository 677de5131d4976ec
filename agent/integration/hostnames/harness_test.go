// Package hostnames tests instances whose address is a host name. Its tests replace the resolver of their process
// by a DNS server on loopback, so they have a package of their own.
package hostnames

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"log"
	"maps"
	"math/rand/v2"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/miekg/dns"

	"github.com/rondel-project/rondel/agent/agenttest"
	"github.com/rondel-project/rondel/agent/catalog"
	"github.com/rondel-project/rondel/agent/config"
	"github.com/rondel-project/rondel/agent/internal/contain/containtest"
	"github.com/rondel-project/rondel/api"
)

var apps sync.Map // by the name in a DNS question

func TestMain(m *testing.M) {
	containtest.FailOnBugs()
	udp, tcp := listenForDNS()
	for _, s := range []*dns.Server{{PacketConn: udp}, {Listener: tcp}} {
		s.Handler = dns.HandlerFunc(answer)
		go func() { log.Fatal(s.ActivateAndServe()) }()
	}
	net.DefaultResolver = &net.Resolver{PreferGo: true, Dial: func(ctx context.Context, network, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, network, map[string]net.Addr{"udp": udp.LocalAddr(), "tcp": tcp.Addr()}[network].String())
	}}
	m.Run()
}

func listenForDNS() (net.PacketConn, net.Listener) {
	udp, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		log.Fatal(err)
	}
	tcp, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		log.Fatal(err)
	}
	return udp, tcp
}

// answer returns the addresses of an app, each time in another order.
func answer(w dns.ResponseWriter, query *dns.Msg) {
	reply, q := new(dns.Msg).SetRcode(query, dns.RcodeNameError), query.Question[0]
	if found, ok := apps.Load(q.Name); ok {
		a := found.(*app)
		a.mu.Lock()
		if reply.Rcode = dns.RcodeSuccess; q.Qtype == dns.TypeA {
			reply.Rcode = a.rcode
		}
		if a.silent {
			a.mu.Unlock()
			return
		}
		order := rand.Perm(len(a.published))
		if q.Qtype == dns.TypeA {
			if a.answers++; a.rotates {
				order = []int{a.answers % len(order)}
			}
		}
		for _, n := range order {
			ip, h := a.published[n], dns.RR_Header{Name: q.Name, Rrtype: q.Qtype, Class: dns.ClassINET, Ttl: 600}
			if ip.Is4() && q.Qtype == dns.TypeA && a.rcode == dns.RcodeSuccess {
				reply.Answer = append(reply.Answer, &dns.A{Hdr: h, A: ip.AsSlice()})
			} else if ip.Is6() && q.Qtype == dns.TypeAAAA {
				reply.Answer = append(reply.Answer, &dns.AAAA{Hdr: h, AAAA: ip.AsSlice()})
			}
		}
		a.mu.Unlock()
	}
	if reply.RecursionAvailable = true; w.LocalAddr().Network() == "udp" {
		reply.Truncate(dns.MinMsgSize)
	}
	_ = w.WriteMsg(reply) // the resolver asks again
}

// app is an application whose replicas have one host name and one port.
type app struct {
	t    *testing.T
	name string
	port int
	tls  *tls.Config
	base netip.Addr

	replicas map[netip.Addr]*replica

	mu        sync.Mutex // guards the rest
	published []netip.Addr
	rcode     int  // of answers about IPv4
	answers   int  // about IPv4, so far
	rotates   bool // each answer has only the next address
	silent    bool // there are no answers
}

type replica struct {
	server  *http.Server
	broken  atomic.Bool  // it responds with 500
	checked atomic.Value // the Host of the last check
}

func newApp(t *testing.T) *app {
	t.Parallel()
	a := &app{t: t, name: fmt.Sprintf("app%x.example.com", rand.Uint64()), base: agenttest.OwnLoopback(), replicas: map[netip.Addr]*replica{}}
	apps.Store(a.name+".", a)
	return a
}

// ip returns the address of the nth replica.
func (a *app) ip(n int) netip.Addr {
	b := a.base.As4()
	b[3] = byte(n)
	return netip.AddrFrom4(b)
}

// start starts replicas, which respond with their addresses.
func (a *app) start(ips ...netip.Addr) {
	for _, ip := range ips {
		l, err := net.Listen("tcp", netip.AddrPortFrom(ip, uint16(a.port)).String())
		if err != nil {
			a.t.Fatal(err)
		}
		if a.port = l.Addr().(*net.TCPAddr).Port; a.tls != nil {
			l = tls.NewListener(l, a.tls)
		}
		r := &replica{}
		r.server = &http.Server{ErrorLog: log.New(io.Discard, "", 0), Handler: http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
			if q.UserAgent() == "rondel-check" {
				r.checked.Store(q.Host)
			}
			if r.broken.Load() {
				w.WriteHeader(http.StatusInternalServerError)
			}
			_, _ = io.WriteString(w, ip.String()) // the test sees it
		})}
		a.replicas[ip] = r
		go func() { _ = r.server.Serve(l) }() // until it is closed
		a.t.Cleanup(func() { _ = r.server.Close() })
	}
}

// locked calls f, which may use what the DNS server does.
func (a *app) locked(f func()) {
	a.mu.Lock()
	defer a.mu.Unlock()
	f()
}

func (a *app) publish(ips ...netip.Addr) {
	a.locked(func() { a.published = ips })
}

// scale starts the replicas with these numbers that do not run yet, and publishes only them.
func (a *app) scale(numbers ...int) (ips []netip.Addr) {
	for _, n := range numbers {
		if ips = append(ips, a.ip(n)); a.replicas[a.ip(n)] == nil {
			a.start(a.ip(n))
		}
	}
	a.publish(ips...)
	return ips
}

// answerWith sets the code of the answers about IPv4, and waits until a lookup has ended with it.
func (a *app) answerWith(rcode int, agent *agenttest.Local) {
	a.mu.Lock()
	a.rcode = rcode
	a.mu.Unlock()
	await(a.t, "the lookup", func() bool { return agent.Services.Services()[0].Lookup == "" == (rcode == dns.RcodeSuccess) })
}

func (a *app) registration() api.ServiceRegistration {
	check := api.ServiceCheck{HTTP: "/", Interval: api.Duration(100 * time.Millisecond)}
	return api.ServiceRegistration{ID: "app", Name: "app", Address: a.name, Port: a.port, Checks: []api.ServiceCheck{check}}
}

// configured returns a configuration with a registration.
func configured(t *testing.T, r api.ServiceRegistration) func(*config.Runtime) {
	r, err := catalog.Complete(r)
	if err != nil {
		t.Fatal(err)
	}
	return func(cfg *config.Runtime) { cfg.Services = []api.ServiceRegistration{r} }
}

func await(t *testing.T, what string, ok func() bool) {
	t.Helper()
	for end := time.Now().Add(time.Minute); !ok(); <-time.After(10 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("not in time: %s", what)
		}
	}
}

// visit returns the replica that a request reaches, or else what went wrong, and the client's cookie afterwards.
func visit(agent *agenttest.Local, cookie string) (replica, next string) {
	addrs := agent.Frontend.Addrs()
	if len(addrs) == 0 {
		return "no port", cookie
	}
	q, _ := http.NewRequest(http.MethodGet, "http://"+addrs[0], nil) // the URL is valid
	if q.Close = true; cookie != "" {
		q.Header.Set("Cookie", "RONDEL="+cookie)
	}
	resp, err := http.DefaultTransport.RoundTrip(q)
	if err != nil {
		return err.Error(), cookie
	}
	defer func() { _ = resp.Body.Close() }()
	body, err := io.ReadAll(resp.Body)
	if err != nil || resp.StatusCode != http.StatusOK {
		return fmt.Sprint(resp.Status, " ", string(body), " ", err), cookie
	}
	for _, c := range resp.Cookies() {
		cookie = c.Value
	}
	return string(body), cookie
}

// awaitsLookup reports whether an instance is still reached by its name, as after a lookup that was too slow.
func awaitsLookup(s api.Service) bool {
	_, err := netip.ParseAddr(s.Address)
	return err != nil && len(s.Addresses) == 0
}

// users are the replicas of clients, by their cookies.
type users map[string]string

// awaitSpread waits until new clients go to exactly these replicas in equal shares, and returns such clients.
func awaitSpread(t *testing.T, agent *agenttest.Local, ips ...netip.Addr) (all users) {
	t.Helper()
	want, got := map[string]int{}, map[string]int{}
	for _, ip := range ips {
		want[ip.String()] = 6
	}
	defer func() {
		if t.Failed() {
			t.Logf("new clients: %v, want %v; instances: %+v", got, want, agent.Frontend.Instances())
		}
	}()
	await(t, "equal shares", func() bool {
		if slices.ContainsFunc(agent.Services.Services(), awaitsLookup) {
			return false
		}
		all, got = users{}, map[string]int{}
		for range 6 * len(ips) {
			replica, cookie := visit(agent, "")
			all[cookie] = replica
			got[replica]++
		}
		return maps.Equal(got, want) && all[""] == ""
	})
	return all
}

// stay fails the test if a client reaches another replica than before.
func (u users) stay(t *testing.T, when string, agents ...*agenttest.Local) {
	t.Helper()
	for _, agent := range agents {
		for cookie, want := range u {
			if got, _ := visit(agent, cookie); got != want {
				t.Fatalf("%s, a user of %s reaches %s through %s", when, want, got, agent.Name)
			}
		}
	}
}

// areRejected waits until an agent knows that the host name is missing. Then these clients and new ones must get 503.
func (u users) areRejected(t *testing.T, agent *agenttest.Local) {
	t.Helper()
	await(t, "the missing name", func() bool {
		i := agent.Frontend.Instances()
		if len(i) != 1 || i[0].Health != "critical" || !strings.Contains(i[0].Reason, "does not exist") {
			return false
		}
		got, _ := visit(agent, "")
		return strings.HasPrefix(got, "503")
	})
	for cookie := range u {
		if got, _ := visit(agent, cookie); !strings.HasPrefix(got, "503") {
			t.Fatalf("a user gets %s through %s", got, agent.Name)
		}
	}
}

// ids returns those of the instances in an agent's catalog.
func ids(agent *agenttest.Local) string {
	var out []string
	for _, i := range agent.Frontend.Instances() {
		out = append(out, i.ID)
	}
	slices.Sort(out)
	return strings.Join(out, " ")
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
