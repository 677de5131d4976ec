package proxy

import (
	"net/http"
	"strings"
	"testing"

	"github.com/rondel-project/rondel/agent/proxy/balance"
	"github.com/rondel-project/rondel/agent/proxy/route"
)

func TestSameSite_cookieOnlyIfTheApplicationAsks(t *testing.T) {
	t.Parallel()
	eachPath(t, func(t *testing.T, v version, loops int) {
		app := startH2App(t, false, func(w http.ResponseWriter, q *http.Request) {
			switch id := q.Header.Get("Rondel-Session"); {
			case id == "", q.Header.Get("Cookie") != "":
				t.Errorf("the instance got %v, want a session id and none of the proxy's cookies", q.Header)
			case q.URL.Path == "/asks":
				w.Header().Set("Rondel-Session", id)
			case q.URL.Path == "/issues":
				w.Header().Set("Set-Cookie", "SID=new")
			case q.URL.Path != "/":
				w.Header().Set("Rondel-Session", q.URL.Path[1:])
			}
		})
		cfg := h2cConfig()
		cfg.Routes[0].Sticky.Learn, cfg.Routes[0].Sticky.SameSite = "SID", "Strict"
		r := v.start(t, setup{cfg: cfg, loops: loops, apps: []balance.Info{app.instance("a1", "http1")}})
		c := v.client(t)
		for path, want := range map[string]bool{"/": false, "/drop": false, "/invalid": false, "/asks": true, "/issues": true} {
			q := h2Request(t, "POST", v.scheme+"://"+r.addr+path, nil)
			q.Header = http.Header{"Sec-Fetch-Site": {"cross-site"}, "Cookie": {"RONDEL-set=1.1"}}
			resp, _ := h2Do(t, c, q)
			if set := strings.Join(resp.Header["Set-Cookie"], "|"); strings.Contains(set, "RONDEL") != want {
				t.Errorf("%s sets %q", path, set)
			}
		}
		if n := r.counters("a1").NewSessions; n != 2 {
			t.Errorf("%d new sessions, want 2", n)
		}
	})
}

func TestSameSite_markerExpiresWithTheCookie(t *testing.T) {
	t.Parallel()
	a := startApp(t, "a1", raw(nil, "HTTP/1.1 204 No Content\r\nRondel-Session: drop\r\n\r\n"))
	r := startRig(t, setup{cfg: routeConfig(func(rt *route.Route) { rt.Sticky.SameSite = "Strict" }), apps: []balance.Info{instanceOf(a, "m1")}})
	resp, _ := r.request(t, "/", "RONDEL=x; RONDEL-set=1.1")
	if all := resp.Cookies(); len(all) != 2 || all[1].Name != "RONDEL-set" || all[1].MaxAge >= 0 {
		t.Errorf("cookies %v, want both deleted", all)
	}
}

// A redirect would carry a new session to the member's own address, and replace the cookie there.
func TestSameSite_isNotRedirected(t *testing.T) {
	t.Parallel()
	_, br := newAddresses(t, nil).rigs[0].send(t, "POST / HTTP/1.1\r\nHost: "+shopName+"\r\nOrigin: null\r\n\r\n")
	if resp, _ := read(t, br, "POST"); resp.StatusCode != 200 || len(resp.Cookies()) > 0 {
		t.Errorf("%s with %v", resp.Status, resp.Header)
	}
}
