package agent_test

import (
	"fmt"
	"net"
	"net/http"
	"net/http/httputil"
	"net/netip"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/hashicorp/go-hclog"

	"github.com/rondel-project/rondel/agent/agenttest"
	"github.com/rondel-project/rondel/agent/catalog"
	"github.com/rondel-project/rondel/agent/config"
	"github.com/rondel-project/rondel/agent/internal/option"
	"github.com/rondel-project/rondel/agent/proxy/route"
	"github.com/rondel-project/rondel/api"
)

// instanceAt returns an instance without checks, which gets requests at once.
func instanceAt(id, addr string) api.ServiceRegistration {
	at := netip.MustParseAddrPort(addr)
	return api.ServiceRegistration{ID: id, Name: id, Address: at.Addr().String(), Port: int(at.Port()), Checks: []api.ServiceCheck{}}
}

func registerAt(t *testing.T, a *agenttest.Local, r api.ServiceRegistration) {
	t.Helper()
	if _, err := a.Services.Register(r); err != nil {
		t.Fatal(err)
	}
}

// awaitStatus waits until the proxy of an agent responds with a status, and a body with the text.
func (s *site) awaitStatus(t *testing.T, a *agenttest.Local, path string, status int, text string) {
	t.Helper()
	s.await(t, fmt.Sprintf("%d for %s at %s", status, path, a.Name), func() bool {
		r, _ := s.ask(t, a, path, "")
		return r.status == status && strings.Contains(r.body, text)
	})
}

// awaitUnreached sends requests until the proxy of an agent has tried the instances. None may reach one.
func (s *site) awaitUnreached(t *testing.T, a *agenttest.Local, path string, ids ...string) {
	t.Helper()
	s.await(t, a.Name+" has tried all instances", func() bool {
		if r, _ := s.ask(t, a, path, ""); r.status != http.StatusServiceUnavailable && !strings.Contains(r.body, "no route") {
			t.Fatalf("%s: %d %s", a.Name, r.status, r.body)
		}
		untried := func(i api.CatalogInstance) bool { return i.Failures == 0 || !slices.Contains(ids, i.ID) }
		return len(slices.DeleteFunc(a.Frontend.Instances(), untried)) == len(ids)
	})
}

func TestOwnPorts_areNoInstances(t *testing.T) {
	t.Parallel()
	s := newSite(t, 1, 1, func(c *config.Runtime) { c.Redis.Address = c.Network.HTTP })
	a := s.agents[0]
	self := a.Cluster.Gossip.Self()
	cfg := a.Cluster.Config()
	cfg.Proxy.HTTP = netip.MustParseAddrPort("0.0.0.0:0")
	if err := a.Reload(cfg); err != nil {
		t.Fatal(err)
	}
	_, port, _ := net.SplitHostPort(proxyOf(a))
	for _, addr := range []string{
		a.API.All[0].Addr().String(), self.Gossip().String(), self.RPC().String(), a.Status.Self().Stats["redis"]["address"], "127.3.4.5:" + port,
	} {
		r := instanceAt("shop", addr)
		r.Address = "::ffff:" + r.Address
		_, registered := a.Services.Register(r)
		_, deployed := a.Services.Deploy(t.Context(), s.shops[0].id, api.Deployment{Address: r.Address, Port: r.Port}, true)
		r = instanceAt("shop", s.shops[0].srv.Listener.Addr().String())
		r.Checks = []api.ServiceCheck{{HTTP: "http://" + addr + "/v1/agent/members"}}
		_, checked := a.Services.Register(r)
		for _, err := range []error{registered, deployed, checked} {
			if !strings.Contains(fmt.Sprint(err), "belongs to the agent itself") {
				t.Errorf("%s: %v", addr, err)
			}
		}
	}
}

func TestOwnPorts_workForTheInstanceOfTheConfiguration(t *testing.T) {
	t.Parallel()
	s := &site{}
	s.addAgent(t, 1)
	s.awaitPorts(t)
	a := s.agents[0]
	// An earlier release has accepted and stored this one.
	if err := a.Services.Local.Register(instanceAt("old", a.API.All[0].Addr().String())); err != nil {
		t.Fatal(err)
	}
	ui := instanceAt("ui", a.API.All[0].Addr().String())
	ui.Checks = nil // the default one
	ui, err := catalog.Complete(ui)
	cfg := a.Cluster.Config()
	cfg.Services, cfg.Routes = []api.ServiceRegistration{ui}, []route.Route{route.DefaultRoute("ui"), route.DefaultRoute("old")}
	cfg.Routes[1].Path, cfg.Routes[1].StripPrefix = "/old", true
	if err != nil || a.Reload(cfg) != nil {
		t.Fatal("the configuration is rejected", err)
	}
	s.awaitStatus(t, a, "/v1/agent/members", 200, a.Name)
	s.awaitUnreached(t, a, "/old/v1/agent/members", "old")
}

func TestOwnSockets_behindALaterLink(t *testing.T) {
	t.Parallel()
	dir, s := socketDir(t), &site{}
	at := func(name string) string { return filepath.Join(dir, name) }
	s.addAgent(t, 1, func(c *config.Runtime) { c.API.Socket, c.Redis.Socket = at("api.sock"), at("redis.sock") })
	s.addAgent(t, 0, func(c *config.Runtime) { c.API.Socket = at("other.sock") })
	s.awaitPorts(t)
	var warned ownWarning
	s.agents[0].Log.RegisterSink(&warned)
	services := s.agents[0].Services
	for _, target := range []string{"api.sock", "redis.sock", "other.sock"} {
		registerAt(t, s.agents[0], api.ServiceRegistration{ID: target, Name: "shop", Socket: at("to-" + target), Checks: []api.ServiceCheck{}})
		registerAt(t, s.agents[0], api.ServiceRegistration{
			ID: "checked-" + target, Name: "shop", Socket: at("to-" + target), Checks: []api.ServiceCheck{{HTTP: "/v1/agent/self", Interval: 1e8}},
		})
		if err := os.Symlink(target, at("to-"+target)); err != nil {
			t.Fatal(err)
		}
	}
	s.await(t, "all checks are rejected", func() bool {
		return !slices.ContainsFunc(services.Services(), func(i api.Service) bool {
			return len(i.Checks) > 0 && !strings.Contains(i.Checks[0].Output, "belongs to the agent itself")
		})
	})
	for _, a := range s.agents { // the second one uses the relay
		s.awaitUnreached(t, a, "/v1/operator/tokens", "api.sock", "redis.sock", "other.sock")
	}
	if !warned.Load() {
		t.Error("the log does not say why instances without checks get no requests")
	}
}

// ownWarning notes whether a log has warned of an instance that is the agent.
type ownWarning struct{ atomic.Bool }

func (w *ownWarning) Accept(_ string, level hclog.Level, msg string, pairs ...any) {
	if level == hclog.Warn && strings.Contains(msg, "gets no requests") && strings.Contains(fmt.Sprint(pairs...), "belongs to the agent itself") {
		w.Store(true)
	}
}

func TestLoop_endsWhileAnApplicationMayCallItsSite(t *testing.T) {
	t.Parallel()
	s := &site{}
	for _, expect := range []int{1, 0} {
		s.addAgent(t, expect, func(c *config.Runtime) {
			r := route.DefaultRoute("shop")
			r.Headers.Request, r.Retry.On = option.Map{"Via": ""}, []string{"idempotent", "508"}
			c.Routes = []route.Route{r}
		})
	}
	s.awaitPorts(t)
	var passes atomic.Int32
	back := listenAlone(t, &httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) {
		r.SetURL(&url.URL{Scheme: "http", Host: proxyOf(s.agents[passes.Add(1)%2])})
		r.Out.Close = true
		r.Out.Header.Set("Via", strings.Join(append(r.In.Header["Via"], "1.1 other"), ", "))
		r.Out.URL.Path = strings.Replace(r.In.URL.Path, "/again", "", 1)
	}})
	app := listenAlone(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/page" {
			back.Config.Handler.ServeHTTP(w, r)
		}
	}))
	for i, a := range s.agents {
		r := instanceAt("shop", app.Listener.Addr().String())
		r.ID = fmt.Sprint("shop", i)
		registerAt(t, a, r)
	}
	for _, a := range s.agents {
		s.await(t, "both instances", func() bool { return len(a.Frontend.Instances()) == 2 })
		s.awaitStatus(t, a, "/again/again/again/page", 200, "")
	}
	passes.Store(0)
	if r, _ := s.ask(t, s.agents[0], "/", ""); r.status != http.StatusLoopDetected || passes.Load() != 10 {
		t.Errorf("after %d passes: %d %s", passes.Load(), r.status, r.body)
	}
}

func TestOwnPorts_ofOtherMembersAreNoInstances(t *testing.T) {
	t.Parallel()
	s := &site{}
	s.addAgent(t, 1)
	s.addAgent(t, 0)
	s.awaitPorts(t)
	a, other := s.agents[0], s.agents[1]
	s.await(t, "the other member", func() bool { return len(a.Services.Members()) == 1 })
	self, otherAPI := other.Cluster.Gossip.Self(), other.API.All[0].Addr().String()
	for _, addr := range []string{otherAPI, self.Gossip().String(), self.RPC().String()} {
		if _, err := a.Services.Register(instanceAt("shop", addr)); !strings.Contains(fmt.Sprint(err), "another member") {
			t.Errorf("%s: %v", addr, err)
		}
	}
	// An earlier release has accepted and stored this one.
	if err := a.Services.Local.Register(instanceAt("shop", otherAPI)); err != nil {
		t.Fatal(err)
	}
	for _, a := range s.agents { // the second one would get its own API through the relay
		s.awaitUnreached(t, a, "/v1/agent/members", "shop")
	}
}
