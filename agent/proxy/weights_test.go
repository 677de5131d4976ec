package proxy

import (
	"bufio"
	"fmt"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/rondel-project/rondel/agent/proxy/balance"
	"github.com/rondel-project/rondel/agent/proxy/route"
)

// keptClient is one client connection. It sends requests without a cookie, unless a test sets
// one.
type keptClient struct {
	t  testing.TB
	nc net.Conn
	br *bufio.Reader
}

func (r *rig) keepClient(t testing.TB) *keptClient {
	nc, br := r.send(t, "")
	nc.SetDeadline(time.Now().Add(5 * time.Minute)) // for all requests
	return &keptClient{t, nc, br}
}

func (k *keptClient) ask(target, fields string) (*http.Response, string) {
	k.t.Helper()
	fmt.Fprintf(k.nc, "GET %s HTTP/1.1\r\nHost: x\r\n%s\r\n", target, fields)
	return read(k.t, k.br, "GET")
}

// who returns the name of the app that responds.
func (k *keptClient) who(target, fields string) string {
	k.t.Helper()
	resp, body := k.ask(target, fields)
	if resp.StatusCode != 200 {
		k.t.Fatalf("%s: %s %s", target, resp.Status, body)
	}
	name, _, _ := strings.Cut(body, " ")
	return name
}

func (k *keptClient) spread(n int) map[string]int {
	k.t.Helper()
	count := map[string]int{}
	for range n {
		count[k.who("/", "")]++
	}
	return count
}

func weighted(list []balance.Info, weights ...int) []balance.Info {
	out := append([]balance.Info(nil), list[:len(weights)]...)
	for n, w := range weights {
		out[n].Weight = w
	}
	return out
}

func near(got, want, n int) bool { return 100*max(got-want, want-got) <= 2*n }

// Weights 5:1:1, 1:0:1 and 0:0:0, with round robin and random choice.
func TestWeights_weightsOverRequests(t *testing.T) {
	t.Parallel()
	_, list := fourApps(t)
	r := startRig(t, setup{cfg: routeConfig(func(r *route.Route) { r.Balance = route.WeightedRoundRobin }), apps: weighted(list, 5, 1, 1)})
	k := r.keepClient(t)
	count := k.spread(1400)
	if count["a1"] != 1000 || count["a2"] != 200 || count["a3"] != 200 {
		t.Errorf("5:1:1 gave %v", count)
	}
	r.SetInstances(weighted(list, 1, 0, 1))
	if count = k.spread(400); count["a1"] != 200 || count["a2"] != 0 {
		t.Errorf("1:0:1 gave %v", count)
	}
	r.SetInstances(weighted(list, 0, 0, 0))
	resp, body := k.ask("/", "")
	if resp.StatusCode != 503 || resp.Header.Get("Retry-After") == "" || !strings.Contains(body, "weight 0") {
		t.Errorf("0:0:0 gave %s %q", resp.Status, body)
	}
}

// An instance that was down returns with its previous weight.
func TestWeights_weightSurvivesDownAndUp(t *testing.T) {
	t.Parallel()
	apps, list := fourApps(t)
	list = weighted(list, 50, 1)
	r := startRig(t, setup{cfg: routeConfig(func(r *route.Route) { r.Balance = route.WeightedRoundRobin }), apps: list})
	k := r.keepClient(t)
	if count := k.spread(510); count["a1"] != 500 {
		t.Errorf("50:1 gave %v", count)
	}
	for range 3 {
		list[0].Health = balance.Critical
		r.SetInstances(list)
		if count := k.spread(20); count["a2"] != 20 {
			t.Errorf("with the heavy one down: %v", count)
		}
		list[0].Health = balance.Passing
		r.SetInstances(list)
		if count := k.spread(510); !near(count["a1"], 500, 510) {
			t.Errorf("50:1 after it was down gave %v", count)
		}
	}
	// The same if only traffic shows the failure, not a check.
	apps[0].kill()
	for range 5 {
		k.who("/", "")
	}
	back := startApp(t, "a1", echo("a1"))
	list[0].Addr = back.addr()
	r.SetInstances(list)
	if count := k.spread(510); !near(count["a1"], 500, 510) {
		t.Errorf("50:1 at a new address gave %v", count)
	}
}

// A changed weight applies at once. Clients with a cookie stay, also if the weight is 0.
func TestWeights_weightChangeMovesNoClient(t *testing.T) {
	t.Parallel()
	_, list := fourApps(t)
	list = weighted(list, 1, 1, 1)
	for _, how := range []route.Balance{route.RoundRobin, route.WeightedRoundRobin, route.Random, route.LeastLoad, route.Hash} {
		r := startRig(t, setup{cfg: routeConfig(func(r *route.Route) { balanceBy(r, how, route.HashPath, "") }), apps: list})
		k := r.keepClient(t)
		jars := map[string]string{}
		for n := range 60 {
			resp, body := k.ask(fmt.Sprint("/", n), "")
			cookie, _, _ := strings.Cut(resp.Header.Get("Set-Cookie"), ";")
			name, _, _ := strings.Cut(body, " ")
			jars[cookie] = name
		}
		for _, weights := range [][]int{{9, 1, 1}, {0, 1, 1}, {0, 0, 0}, {1, 1, 1}} {
			r.SetInstances(weighted(list, weights...))
			for cookie, name := range jars {
				resp, body := k.ask("/", "Cookie: "+cookie+"\r\n")
				if !strings.HasPrefix(body, name+" ") || len(resp.Header["Set-Cookie"]) > 0 {
					t.Fatalf("%s: with %v a client of %s got %q, cookies %v", how, weights, name, body, resp.Header["Set-Cookie"])
				}
			}
			if weights[0] == 0 && weights[1] > 0 {
				for n := range 40 {
					if got := k.who(fmt.Sprint("/", n), ""); got == "a1" {
						t.Fatalf("%s: a new client came to the one with weight 0", how)
					}
				}
			}
		}
	}
}

// After a restart, an agent's round does not always begin at the same instance.
func TestWeights_roundsBeginAtDifferentInstances(t *testing.T) {
	t.Parallel()
	_, list := fourApps(t)
	for _, how := range []route.Balance{route.RoundRobin, route.WeightedRoundRobin, route.Random, route.LeastLoad} {
		first := map[string]int{}
		for start := range uint64(30) {
			p, err := New(Options{Loops: newLoops(t, 0), Config: routeConfig(func(r *route.Route) { r.Balance = how }), Start: start * 0x9e3779b97f4a7c15})
			if err != nil {
				t.Fatal(err)
			}
			p.SetInstances(list)
			r := serveRig(t, p)
			first[r.keepClient(t).who("/", "")]++
			p.Close()
		}
		if len(first) < 3 {
			t.Errorf("%s: 30 restarts began at %v", how, first)
		}
	}
}

// Slow start only applies to new clients. Clients with a cookie return to their instance at
// once.
func TestWeights_slowStartIsForNewClients(t *testing.T) {
	t.Parallel()
	_, list := fourApps(t)
	list = list[:2]
	list[0].SlowStart = time.Hour
	r := startRig(t, setup{apps: list})
	cookie := ""
	for name := ""; name != "a1"; {
		name, cookie, _ = r.get(t, "")
	}
	list[0].Health = balance.Critical
	r.SetInstances(list)
	list[0].Health = balance.Passing
	r.SetInstances(list)
	k := r.keepClient(t)
	for range 50 {
		if got := k.who("/", "Cookie: "+cookie+"\r\n"); got != "a1" {
			t.Fatalf("a bound client got %s", got)
		}
	}
	if count := k.spread(200); count["a1"] > 30 {
		t.Errorf("the one that has just come up got %d of 200 new clients", count["a1"])
	}
}
