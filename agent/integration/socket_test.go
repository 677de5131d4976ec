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

	"github.com/rondel-project/rondel/agent/config"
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
