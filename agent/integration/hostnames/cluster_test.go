package hostnames

import (
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/http/fcgi"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/rondel-project/rondel/agent/agenttest"
	"github.com/rondel-project/rondel/agent/config"
	"github.com/rondel-project/rondel/agent/proxy/route"
	"github.com/rondel-project/rondel/api"
	"github.com/rondel-project/rondel/command/deploy"
	"github.com/rondel-project/rondel/command/term"
)

// serve lets run serve at each address, on a new port that all have.
func (a *app) serve(ips []netip.Addr, run func(netip.Addr, net.Listener)) {
	a.port = 0
	for _, ip := range ips {
		l, err := net.Listen("tcp", netip.AddrPortFrom(ip, uint16(a.port)).String())
		must(a.t, err)
		a.port = l.Addr().(*net.TCPAddr).Port
		a.t.Cleanup(func() { _ = l.Close() })
		go run(ip, l)
	}
	a.publish(ips...)
}

func TestFastCGI_eachAddressThroughItsAgent(t *testing.T) {
	a := newApp(t)
	ips := []netip.Addr{a.ip(1), a.ip(2), a.ip(3)}
	a.serve(ips, func(ip netip.Addr, l net.Listener) {
		_ = fcgi.Serve(l, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, ip.String()) })) // until it is closed
	})
	root := t.TempDir()
	must(t, os.WriteFile(filepath.Join(root, "index.php"), nil, 0o600))
	site := func(cfg *config.Runtime) {
		r := route.DefaultRoute("app")
		r.Files.Root = root
		cfg.Routes = []route.Route{r}
	}
	r := a.registration()
	r.Protocol, r.Checks = "fastcgi", nil
	own := agenttest.Start(t, "m1", 2, nil, configured(t, r), site)
	other := agenttest.Start(t, "m2", 2, []*agenttest.Local{own}, site)
	awaitSpread(t, own, ips...)
	awaitSpread(t, other, ips...).stay(t, "with FastCGI", own, other)
	a.publish(ips[1])
	awaitSpread(t, other, ips[1])
}

func TestMaxConnections_holdsForEachAddress(t *testing.T) {
	a := newApp(t)
	ips := []netip.Addr{a.ip(1), a.ip(2), a.ip(3)}
	var hold atomic.Bool
	var held atomic.Int32
	full := make(chan struct{})
	a.serve(ips, func(ip netip.Addr, l net.Listener) {
		var running atomic.Int32
		_ = http.Serve(l, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { // until it is closed
			defer running.Add(-1)
			if n := running.Add(1); n > 2 {
				t.Errorf("%s has %d requests", ip, n)
			}
			if hold.Load() {
				if held.Add(1) == 6 {
					close(full)
				}
				select {
				case <-full:
				case <-time.After(time.Minute):
					t.Error("the addresses never have two requests each")
				}
			}
			_, _ = io.WriteString(w, ip.String()) // the test sees it
		}))
	})
	r := a.registration()
	r.MaxConnections, r.Checks = 2, nil
	agent := agenttest.Start(t, "m1", 1, nil, configured(t, r), func(cfg *config.Runtime) {
		r := route.DefaultRoute("app")
		r.Queue.Timeout = time.Minute
		cfg.Routes = []route.Route{r}
	})
	awaitSpread(t, agent, ips...)
	hold.Store(true)
	var clients sync.WaitGroup
	for range 30 {
		clients.Go(func() {
			for range 5 {
				if got, _ := visit(agent, ""); net.ParseIP(got) == nil {
					t.Error(got)
				}
			}
		})
	}
	clients.Wait()
}

func TestDeploy_atAllAgents(t *testing.T) {
	a := newApp(t)
	ips := a.scale(1, 2, 3)
	first := agenttest.Start(t, "m1", 2, nil, configured(t, a.registration()))
	agenttest.Start(t, "m2", 2, []*agenttest.Local{first}, configured(t, a.registration()))
	healthyAtPort := func() bool {
		return len(slices.DeleteFunc(first.Frontend.Instances(), func(i api.CatalogInstance) bool { return i.Health != "passing" || i.Port != a.port })) == 6
	}
	await(t, "six healthy instances", healthyAtPort)
	all, old := awaitSpread(t, first, ips...), maps.Clone(a.replicas)
	a.port = 0
	a.start(ips...)
	var out strings.Builder
	command := deploy.New(term.Streams{Out: &out, Err: &out})
	if code := command.Run([]string{"-http-addr=" + first.API.All[0].Addr().String(), "-all", "-watch=1s", fmt.Sprint("-port=", a.port), "app"}); code != 0 {
		t.Fatalf("exit code %d: %s", code, &out)
	}
	await(t, "six new instances", healthyAtPort)
	for _, r := range old {
		must(t, r.server.Close())
	}
	all.stay(t, "after the deployment", first)
}
