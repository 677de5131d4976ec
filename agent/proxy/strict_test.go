package proxy

import (
	"strings"
	"testing"
	"time"

	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/proxy/balance"
	"github.com/rondel-project/rondel/agent/proxy/route"
)

func TestStrict_neverAnInstanceWithoutTheSession(t *testing.T) {
	t.Parallel()
	// Slot 1 is owned by m1; its copies are on m2 and m3; m4 has none.
	apps := map[string]*app{}
	instances := func(names ...string) (list []balance.Info) {
		for _, name := range names {
			if apps[name] == nil {
				apps[name] = startApp(t, name, echo(name))
			}
			list = append(list, instanceOf(apps[name], member.ID("m"+name[1:2])))
		}
		return list
	}
	for _, strict := range []bool{true, false} {
		sess := newSessions()
		sess.successors = []member.ID{"m2", "m3"}
		cfg := route.Default()
		rt := route.DefaultRoute("shop")
		rt.Sticky.Strict = strict
		cfg.Routes = []route.Route{rt}
		r := startRig(t, setup{cfg: cfg, sess: sess, apps: instances("a1")})
		name, cookie, _ := r.get(t, "")
		if name != "a1" {
			t.Fatal(name)
		}
		for _, step := range []struct {
			there []string
			want  string         // "": no response
			back  balance.Health // of the first instance
		}{
			{[]string{"a1", "b1", "a2", "a4"}, "a1", balance.Passing},
			{[]string{"a1", "b1", "a2", "a4"}, "b1", balance.Critical}, // the other instance of the owner
			{[]string{"a1", "a3", "a4"}, "a3", balance.Critical},       // on a member with a copy
			{[]string{"a1", "a4"}, "", balance.Critical},
			{[]string{"a1", "a4"}, "a1", balance.Passing},
			{[]string{"a4"}, "", balance.Passing},
		} {
			list := instances(step.there...)
			list[0].Health = step.back
			r.SetInstances(list)
			resp, body := r.request(t, "/", cookie)
			got, _, _ := strings.Cut(body, " ")
			switch {
			case step.want != "" && got != step.want:
				t.Errorf("strict %v, with %v: %d from %q, want %s", strict, step.there, resp.StatusCode, body, step.want)
			case step.want == "" && strict && (resp.StatusCode != 503 || !strings.Contains(body, "strict") || resp.Header.Get("Retry-After") == "" || resp.Header.Get("Set-Cookie") != ""):
				t.Errorf("with %v: %d, %q, %v", step.there, resp.StatusCode, body, resp.Header)
			case step.want == "" && !strict && got != "a4":
				t.Errorf("with %v: %q", step.there, body)
			}
			if step.want == "" {
				if fresh, _, set := r.get(t, ""); fresh != "a4" || !set {
					t.Errorf("strict %v: a new client gets %q", strict, fresh)
				}
			}
		}
	}
}

// In strict mode, clients wait for their instance after a refused connection, as after a
// failed check. Other clients go to another instance.
func TestStrict_instanceThatRefuses(t *testing.T) {
	t.Parallel()
	a, b := startApp(t, "a1", echo("a1")), startApp(t, "b4", echo("b4"))
	cfg := route.Default()
	rt := route.DefaultRoute("shop")
	rt.Sticky.Strict = true
	cfg.Routes = []route.Route{rt}
	r := startRig(t, setup{cfg: cfg, apps: []balance.Info{instanceOf(a, "m1"), instanceOf(b, "m4")}})
	var cookie string
	for range 2 {
		if name, c, _ := r.get(t, ""); name == "a1" {
			cookie = c
		}
	}
	a.kill()
	for range 3 {
		if resp, body := r.request(t, "/", cookie); resp.StatusCode != 503 || !strings.Contains(body, "strict") {
			t.Errorf("%d %q", resp.StatusCode, body)
		}
		if name, _, _ := r.get(t, ""); name != "b4" {
			t.Error(name)
		}
	}
	// An id that cannot be read now may belong to a session.
	odd := strings.Replace(cookie, "=v1~", "=v9~", 1)
	if resp, body := r.request(t, "/", odd); resp.StatusCode != 503 || !strings.Contains(body, "strict") {
		t.Errorf("%d %q", resp.StatusCode, body)
	}
	// An id that the cluster never issued has no session.
	if resp, body := r.request(t, "/", "RONDEL=nonsense."+cookie[len(cookie)-tagLen:]); resp.StatusCode != 200 {
		t.Errorf("%d %q", resp.StatusCode, body)
	}
}

// A client in strict mode waits for the instance that has its session, and for no other.
func TestStrict_waitsForItsOwn(t *testing.T) {
	t.Parallel()
	gate := make(chan string, 1)
	a := startApp(t, "a1", raw(gate, "HTTP/1.1 200 OK\r\nContent-Length: 3\r\n\r\na1 "))
	b := startApp(t, "b4", echo("b4"))
	list := []balance.Info{instanceOf(a, "m1"), instanceOf(b, "m4")}
	list[0].MaxConnections = 1
	cfg := route.Default()
	rt := route.DefaultRoute("shop")
	rt.Sticky.Strict = true
	rt.Queue = route.Queue{Length: 4, Timeout: 30 * time.Millisecond}
	cfg.Routes = []route.Route{rt}
	r := startRig(t, setup{cfg: cfg, apps: list})
	var cookie string
	for range 2 {
		if name, c, _ := r.get(t, ""); name == "a1" {
			cookie = c
			<-gate
		}
	}
	eventually(t, "both are over", func() bool { return r.Totals().InFlight == 0 })
	gate <- "" // the next request waits
	_, first := r.send(t, "GET / HTTP/1.1\r\nHost: x\r\nCookie: "+cookie+"\r\n\r\n")
	eventually(t, "one is under way", func() bool { return r.Totals().InFlight == 1 })
	if resp, body := r.request(t, "/", cookie); resp.StatusCode != 503 || strings.HasPrefix(body, "b4") {
		t.Errorf("%d %q", resp.StatusCode, body)
	}
	<-gate
	<-gate
	if resp, _ := read(t, first, "GET"); resp.StatusCode != 200 {
		t.Error(resp.StatusCode)
	}
}
