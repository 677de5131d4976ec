package proxy

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/rondel-project/rondel/agent/proxy/balance"
	"github.com/rondel-project/rondel/agent/proxy/route"
	"github.com/rondel-project/rondel/agent/telemetry/accesslog"
)

// streamClient is a client that uses HTTP/2 or HTTP/3.
type streamClient struct {
	t    testing.TB
	c    *http.Client
	base string
}

// startStreams runs a proxy, and returns a client of this version too.
func startStreams(t testing.TB, v version, cfg route.Config, apps []balance.Info) (*rig, *streamClient) {
	cfg.H2C = true
	r := v.start(t, setup{cfg: cfg, apps: apps})
	return r, &streamClient{t, v.client(t), v.scheme + "://" + r.addr}
}

// get sends a request with one more header field. It returns the app's name, and the cookie if
// the response sets one.
func (s *streamClient) get(path, field, value string) (name, cookie string) {
	s.t.Helper()
	q := h2Request(s.t, "GET", s.base+path, nil)
	if value != "" {
		q.Header.Set(field, value)
	}
	resp, body := h2Do(s.t, s.c, q)
	if resp.StatusCode != 200 {
		return resp.Status, ""
	}
	if all := resp.Cookies(); len(all) == 1 {
		cookie = all[0].Name + "=" + all[0].Value
	} else if len(all) > 1 {
		s.t.Errorf("several cookies: %v", all)
	}
	name, _, _ = strings.Cut(body, " ")
	return name, cookie
}

func (s *streamClient) spread(n int) string {
	s.t.Helper()
	count := map[string]int{}
	for range n {
		name, _ := s.get("/", "", "")
		count[name]++
	}
	return fmt.Sprint(count)
}

func TestCookieValue_overStreams(t *testing.T) {
	t.Parallel()
	overStreams(t, func(t *testing.T, v version) {
		_, c := startStreams(t, v, h2cConfig(), threeApps(t))
		name, cookie := c.get("/", "", "")
		for range 5 {
			if got, next := c.get("/", "Cookie", cookie); got != name || next != "" {
				t.Errorf("a client of %s got %s and %q", name, got, next)
			}
		}
		if _, next := c.get("/", "Cookie", flip(cookie, len(cookie)-3)); sessionOf(next) != sessionOf(cookie) {
			t.Errorf("for a forged instance: %q after %q", next, cookie)
		}
		if _, next := c.get("/", "Cookie", "RONDEL=x"+cookie[len("RONDEL="):]); next == "" || sessionOf(next) == sessionOf(cookie) {
			t.Errorf("for a forged id: %q after %q", next, cookie)
		}
	})
}

func TestStickyCookie_severalServicesOverStreams(t *testing.T) {
	t.Parallel()
	overStreams(t, func(t *testing.T, v version) {
		cfg := route.Default()
		_, list := fourApps(t)
		for n, service := range []string{"s1", "s2"} {
			rt := route.DefaultRoute(service)
			rt.Path, rt.Sticky.Cookie = "/"+service, service
			cfg.Routes = append(cfg.Routes, rt)
			list[2*n].Service, list[2*n+1].Service = service, service
		}
		_, c := startStreams(t, v, cfg, list)
		first, one := c.get("/s1", "", "")
		second, two := c.get("/s2", "Cookie", one)
		for range 5 {
			for path, want := range map[string]string{"/s1": first, "/s2": second} {
				if got, next := c.get(path, "Cookie", one+"; "+two); got != want || next != "" {
					t.Errorf("%s: %s instead of %s, cookie %q", path, got, want, next)
				}
			}
		}
	})
}

func TestWeights_overStreams(t *testing.T) {
	t.Parallel()
	overStreams(t, func(t *testing.T, v version) {
		list := threeApps(t)
		r, c := startStreams(t, v, routeConfig(func(r *route.Route) { r.Balance = route.WeightedRoundRobin }), weighted(list, 5, 1, 1))
		if got := c.spread(70); got != "map[a1:50 a2:10 a3:10]" {
			t.Errorf("5:1:1 gave %s", got)
		}
		r.SetInstances(weighted(list, 1, 0, 1))
		if got := c.spread(20); got != "map[a1:10 a3:10]" {
			t.Errorf("1:0:1 gave %s", got)
		}
	})
}

// The version of HTTP does not change the instance of a key.
func TestHash_overStreams(t *testing.T) {
	t.Parallel()
	overStreams(t, func(t *testing.T, v version) {
		list := threeApps(t)
		_, c := startStreams(t, v, hashConfig(route.HashHeader, "X-User"), list)
		k := startRig(t, setup{cfg: hashConfig(route.HashHeader, "X-User"), apps: list}).keepClient(t)
		for n := range 30 {
			user := fmt.Sprint("u", n)
			if got, _ := c.get("/", "X-User", user); got != k.who("/", "X-User: "+user+"\r\n") {
				t.Errorf("%s went to %s", user, got)
			}
		}
		if got := c.spread(30); got != "map[a1:10 a2:10 a3:10]" {
			t.Errorf("without a key: %s", got)
		}
	})
}

// A draining instance keeps its clients. They leave it when its health check fails.
func TestDrain_overStreams(t *testing.T) {
	t.Parallel()
	overStreams(t, func(t *testing.T, v version) {
		list := threeApps(t)
		r, c := startStreams(t, v, h2cConfig(), list)
		name, cookie := "", ""
		for name != "a1" {
			name, cookie = c.get("/", "", "")
		}
		list[0].Draining = true
		r.SetInstances(list)
		if got := c.spread(20); got != "map[a2:10 a3:10]" {
			t.Errorf("new clients: %s", got)
		}
		if got, next := c.get("/", "Cookie", cookie); got != "a1" || next != "" {
			t.Errorf("its client got %s and %q", got, next)
		}
		list[0].Health = balance.Critical
		r.SetInstances(list)
		if got, next := c.get("/", "Cookie", cookie); got == "a1" || sessionOf(next) != sessionOf(cookie) {
			t.Errorf("after a failed check its client got %s and %q", got, next)
		}
		list[1].Health, list[2].Health = balance.Critical, balance.Critical
		r.SetInstances(list)
		if got, _ := c.get("/", "Cookie", cookie); !strings.HasPrefix(got, "503") {
			t.Errorf("without a healthy instance: %s", got)
		}
	})
}

func TestAccessLog_overStreams(t *testing.T) {
	t.Parallel()
	overStreams(t, func(t *testing.T, v version) {
		log, next := openAccessLog(t, accesslog.Config{})
		r := v.start(t, setup{cfg: h2cConfig(), apps: []balance.Info{instanceOf(startApp(t, "a1", echo("a1")), "m1")}, access: log})
		resp, _ := h2Do(t, v.client(t), h2Request(t, "POST", v.scheme+"://"+r.addr+"/x", strings.NewReader("abc")))
		l := next()
		if l.Protocol != resp.Proto || l.Scheme != v.scheme || l.Client != "127.0.0.1" || l.Method != "POST" || l.Target != "/x" || l.Host != r.addr ||
			l.Status != 200 || l.End != "done" || l.Service != "shop" || l.Tries != 1 || l.ID != resp.Header.Get("Rondel-Request-Id") {
			t.Errorf("%+v", l)
		}
	})
}
