package agent_test

import (
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondel-project/rondel/agent/agenttest"
	"github.com/rondel-project/rondel/agent/config"
	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/api"
)

// socketDir returns a directory whose path is short enough for unix sockets.
func socketDir(t *testing.T) string {
	t.Helper()
	dir, err := os.MkdirTemp("", "rondel")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	return dir
}

func TestSocket_isCheckedAndReachedByAllAgents(t *testing.T) {
	t.Parallel()
	dir, s := socketDir(t), &site{}
	path, own := filepath.Join(dir, "shop.sock"), filepath.Join(dir, "api.sock")
	s.addAgent(t, 1, func(c *config.Runtime) { c.API.Socket = own })
	s.addAgent(t, 0)
	s.awaitPorts(t)
	services := s.agents[0].Services

	if _, err := services.Register(api.ServiceRegistration{Name: "shop", Socket: dir + "/./api.sock"}); !strings.Contains(fmt.Sprint(err), "the agent itself") {
		t.Errorf("registering the API's socket: %v", err)
	}
	if _, err := services.Register(api.ServiceRegistration{Name: "shop", Socket: path}); err != nil {
		t.Fatal(err)
	}
	output := func() string { return services.Services()[0].Checks[0].Output }
	s.await(t, "the default check misses the socket", func() bool { return strings.Contains(output(), "no application listens on "+path) })

	l, err := net.Listen("unix", path)
	if err != nil {
		t.Fatal(err)
	}
	srv := &httptest.Server{Listener: l, Config: &http.Server{Handler: &shop{name: "unix"}}}
	srv.Start()
	t.Cleanup(srv.Close)
	if _, err := services.Register(api.ServiceRegistration{Name: "shop", Socket: path, Checks: []api.ServiceCheck{{HTTP: "/"}}}); err != nil {
		t.Fatal(err)
	}
	for _, a := range s.agents {
		s.await(t, a.Name+" reaches the socket", func() bool {
			r, _ := s.ask(t, a, "/", "")
			return r.shop == "unix"
		})
		if got := a.Frontend.Instances(); len(got) != 1 || got[0].Socket != path {
			t.Errorf("%s lists %+v", a.Name, got)
		}
	}
}

func TestSocket_waitsForTheLastUpgrade(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		c := agenttest.NewCluster(t, 3, agenttest.OnDisk(dir), agenttest.Protocol(member.Protocol2))
		r := api.ServiceRegistration{Name: "shop", Socket: "/nowhere/shop.sock", Checks: []api.ServiceCheck{}}
		c.SetProtocol(member.NewestProtocol)
		upgrade := func(name string, services ...api.ServiceRegistration) {
			c.Stop(name)
			c.Restart(name, true, func(cfg *config.Runtime) { cfg.Services = services })
			c.WaitHealthy(time.Minute)
		}
		upgrade("m1", r)
		upgrade("m2")
		if _, err := c.Member("m2").Services.Register(r); !strings.Contains(fmt.Sprint(err), "all agents to be upgraded") {
			t.Errorf("registering: %v", err)
		}
		if here, there := c.Member("m1").Frontend.Instances(), c.Member("m3").Frontend.Instances(); len(here) != 1 || len(there) != 0 {
			t.Errorf("its own agent knows %v, an older one %v", here, there)
		}
		upgrade("m3")
		c.Await("the instance at m3", time.Minute, func() bool { return len(c.Member("m3").Frontend.Instances()) == 1 })
	})
}
