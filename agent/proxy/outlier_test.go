package proxy

import (
	"fmt"
	"io"
	"net"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/rondel-project/rondel/agent/proxy/balance"
	"github.com/rondel-project/rondel/agent/proxy/route"
	"github.com/rondel-project/rondel/internal/logtest"
)

// logText collects the proxy's log.
type logText struct{ logtest.Buffer }

func (l *logText) count(text string) int { return strings.Count(l.String(), text) }

// startEjectingRig is a rig with a log, in which each request comes from another client.
func startEjectingRig(t *testing.T, cfg route.Config, apps ...balance.Info) (*rig, *logText) {
	t.Helper()
	cfg.TrustedProxies = []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}
	l := &logText{}
	sess := newSessions()
	p, err := New(Options{Loops: newLoops(t, 0), Config: longerTimeouts(cfg), Sessions: sess, TagKey: []byte("secret"), Log: hclog.New(&hclog.LoggerOptions{Level: hclog.Info, Output: l})})
	if err != nil {
		t.Fatal(err)
	}
	p.SetInstances(apps)
	r := serveRig(t, p)
	r.sess, r.clients = sess, &atomic.Int32{}
	return r, l
}

func (r *rig) counters(id string) balance.Counters {
	for _, c := range r.Counters() {
		if c.ID == id {
			return c
		}
	}
	return balance.Counters{}
}

// switchableApp is an app that behaves like echo until a test changes that.
type switchableApp struct {
	*app
	how atomic.Pointer[string] // nil: like echo; "": break the connection; else the response
}

func startSwitched(t testing.TB, name string) *switchableApp {
	s := &switchableApp{}
	good := echo(name)
	s.app = startApp(t, name, func(nc net.Conn) {
		how := s.how.Load()
		if how == nil {
			good(nc)
			return
		}
		buf := make([]byte, 4<<10)
		if _, err := nc.Read(buf); err == nil && *how != "" {
			io.WriteString(nc, *how)
		}
	})
	return s
}

// respond changes the response, and closes open connections.
func (s *switchableApp) respond(how string) {
	s.how.Store(&how)
	s.endAll()
}

func (s *switchableApp) endAll() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for c := range s.open {
		c.Close()
	}
}

func (s *switchableApp) recover() {
	s.how.Store(nil)
	s.endAll()
}

// endEjection ends an instance's ejection.
func (r *rig) endEjection(t *testing.T, id string) {
	t.Helper()
	r.mu.Lock()
	defer r.mu.Unlock()
	for k, b := range r.backends {
		if k.ID == id {
			b.EndEjection()
		}
	}
}

// An instance that breaks one connection after another is ejected, with one line in the
// log. Its clients move once, and later it gets requests again.
func TestOutlier_brokenAnswers(t *testing.T) {
	t.Parallel()
	bad, good := startSwitched(t, "bad"), startApp(t, "good", echo("good"))
	cfg := routeConfig(func(r *route.Route) {
		r.Outlier = route.Outlier{Failures: 3, EjectFor: time.Hour, MaxEject: time.Hour, MaxPercent: 50}
	})
	r, log := startEjectingRig(t, cfg, instanceOf(bad.app, "m1"), instanceOf(good, "m2"))
	cookies := map[string]string{}
	for len(cookies) < 2 {
		name, cookie, _ := r.get(t, "")
		cookies[name] = cookie
	}
	// A response may be counted a moment after the client has it.
	eventually(t, "all ended", func() bool { return r.Totals().InFlight == 0 })
	bad.respond("")
	tries := 0
	for ; r.counters("bad").Ejected.IsZero(); tries++ {
		if tries == 3 {
			t.Fatal("not ejected after 3 failures")
		}
		if name, _, set := r.get(t, cookies["bad"]); name != "good" || !set {
			t.Fatalf("%s answered, cookie set %v", name, set)
		}
	}
	if tries != 3 || log.count("instance ejected") != 1 || log.count("the instance closed the connection") != 1 {
		t.Errorf("%d tries; log:\n%s", tries, log.String())
	}
	_, seen := bad.conns()
	name, next, set := r.get(t, cookies["bad"])
	if name != "good" || !set {
		t.Errorf("a client of the ejected one got %s, cookie set %v", name, set)
	}
	if name, _, set := r.get(t, next); name != "good" || set {
		t.Errorf("bound anew to %s, cookie set again %v", name, set)
	}
	for range 10 {
		if name, _, _ := r.get(t, ""); name != "good" {
			t.Errorf("a new client got %s", name)
		}
	}
	if _, now := bad.conns(); now != seen {
		t.Errorf("%d more connections to the ejected one", now-seen)
	}
	bad.recover()
	r.endEjection(t, "bad")
	eventually(t, "the ejected one gets new clients again", func() bool {
		name, _, _ := r.get(t, "")
		return name == "bad"
	})
	eventually(t, "its return is in the log", func() bool { return log.count("gets traffic again") == 1 })
	if log.count("instance ejected") != 1 {
		t.Error("ejected again")
	}
}

// These responses count as failures, and these do not.
func TestOutlier_whatCounts(t *testing.T) {
	t.Parallel()
	half := "HTTP/1.1 200 OK\r\nContent-Length: 10\r\n\r\nhalf"
	for name, tc := range map[string]struct {
		how   string
		eject bool
	}{
		"broken":                  {"", true},
		"nonsense":                {"nonsense\r\n\r\n", true},
		"half an answer":          {half, true},
		"a status that counts":    {"HTTP/1.1 500 Oh\r\nContent-Length: 0\r\n\r\n", true},
		"a status that does not":  {"HTTP/1.1 502 Oh\r\nContent-Length: 0\r\n\r\n", false},
		"an answer":               {"HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n", false},
		"an answer to the end":    {"HTTP/1.1 200 OK\r\nConnection: close\r\n\r\nall", false},
		"no such page":            {"HTTP/1.1 404 No\r\nContent-Length: 0\r\n\r\n", false},
		"head of an answer alone": {"HTTP/1.1 200 OK\r\nContent-", true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			bad, good := startSwitched(t, "bad"), startApp(t, "good", echo("good"))
			bad.respond(tc.how)
			r, _ := startEjectingRig(t, routeConfig(func(r *route.Route) {
				r.Outlier = route.Outlier{Failures: 4, Statuses: []int{500, 503}, EjectFor: time.Minute, MaxEject: time.Minute, MaxPercent: 50}
			}), instanceOf(bad.app, "m1"), instanceOf(good, "m2"))
			for range 10 {
				nc, _ := r.send(t, "GET / HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n")
				io.Copy(io.Discard, nc)
			}
			eventually(t, "all ended", func() bool { return r.Totals().InFlight == 0 })
			if got := !r.counters("bad").Ejected.IsZero(); got != tc.eject {
				t.Errorf("ejected %v: %+v", got, r.counters("bad"))
			}
		})
	}
}

// A client that disconnects does not count as a failure.
func TestOutlier_clientsHangUp(t *testing.T) {
	t.Parallel()
	slow := startApp(t, "slow", func(nc net.Conn) { io.Copy(io.Discard, nc) })
	other := startApp(t, "other", func(nc net.Conn) { io.Copy(io.Discard, nc) })
	r, _ := startEjectingRig(t, routeConfig(func(r *route.Route) {
		r.Outlier = route.Outlier{Failures: 1, EjectFor: time.Minute, MaxEject: time.Minute, MaxPercent: 50}
	}), instanceOf(slow, "m1"), instanceOf(other, "m2"))
	for range 10 {
		nc, _ := r.send(t, "GET / HTTP/1.1\r\nHost: x\r\n\r\n")
		eventually(t, "the request is there", func() bool { return r.Totals().InFlight == 1 })
		nc.Close()
		eventually(t, "the request is over", func() bool { return r.Totals().InFlight == 0 })
	}
	for _, id := range []string{"slow", "other"} {
		if c := r.counters(id); c.Failures != 0 || !c.Ejected.IsZero() {
			t.Errorf("%+v", c)
		}
	}
}

// If the requests of a single client fail, from any address of its network, the instance is
// not ejected. With failures of a third client, it is.
func TestOutlier_neverForASingleClient(t *testing.T) {
	t.Parallel()
	bad, good := startSwitched(t, "bad"), startApp(t, "good", echo("good"))
	bad.respond("")
	r, _ := startEjectingRig(t, routeConfig(func(rt *route.Route) {
		rt.Outlier = route.Outlier{Failures: 3, EjectFor: time.Hour, MaxEject: time.Hour, MaxPercent: 50}
	}),
		instanceOf(bad.app, "m1"), instanceOf(good, "m2"))
	r.clients = nil
	failures := func(client string) {
		t.Helper()
		for before := r.counters("bad").Failures; r.counters("bad").Failures < before+10; {
			nc, br := r.send(t, "GET / HTTP/1.1\r\nHost: x\r\nX-Forwarded-For: "+client+"\r\n\r\n")
			read(t, br, "GET")
			nc.Close()
			if !r.counters("bad").Ejected.IsZero() {
				return
			}
		}
	}
	for n, client := range []string{"2001:db8::1", "2001:db8::2", "2001:db8:0:0:1::3", "192.0.2.1", "192.0.2.2"} {
		failures(client)
		if c := r.counters("bad"); c.Ejected.IsZero() != (n < 4) {
			t.Errorf("after %d failures, the last ones of %s: ejected %v", c.Failures, client, !c.Ejected.IsZero())
		}
	}
}

// Refused connections count as failures. The last remaining instance is never ejected.
func TestOutlier_neverTheLast(t *testing.T) {
	t.Parallel()
	cfg := routeConfig(func(r *route.Route) {
		r.Outlier = route.Outlier{Failures: 2, EjectFor: time.Minute, MaxEject: time.Minute, MaxPercent: 100}
	})
	r, log := startEjectingRig(t, cfg, refusingInstance(t, "a"), refusingInstance(t, "b"))
	for range 20 {
		if resp, _ := r.request(t, "/", ""); resp.StatusCode != 503 && resp.StatusCode != 502 {
			t.Fatal(resp.Status)
		}
	}
	if n := log.count("instance ejected"); n != 1 {
		t.Errorf("%d of two ejected", n)
	}
}

// After a reload, a successful response still writes no memory that other goroutines read.
func TestOutlier_off(t *testing.T) {
	t.Parallel()
	bad, good := startSwitched(t, "bad"), startApp(t, "good", echo("good"))
	bad.respond("")
	r, log := startEjectingRig(t, routeConfig(func(r *route.Route) { r.Outlier.Failures = 0 }), instanceOf(bad.app, "m1"), instanceOf(good, "m2"))
	for n := range 20 {
		if name, _, _ := r.get(t, ""); name != "good" {
			t.Fatalf("%d: %s", n, name)
		}
	}
	if c := r.counters("bad"); log.count("ejected") != 0 || c.Failures < 5 || !c.Ejected.IsZero() {
		t.Error(fmt.Sprintf("%+v", c), log.String())
	}
}
