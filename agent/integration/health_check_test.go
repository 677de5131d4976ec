package agent_test

import (
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/rondel-project/rondel/agent/config"
	"github.com/rondel-project/rondel/agent/httpapi"
	"github.com/rondel-project/rondel/api"
)

// An instance gets no requests before its first successful check, and none while it is
// critical. If all instances are critical, the response is 503 at once. A hundred reloads
// change no state and fail no request.
func TestHealthCheck_decidesWhoGetsRequests(t *testing.T) {
	t.Parallel()
	var status, asked, probed atomic.Int32
	status.Store(500)
	app := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		if q.URL.Path != "/health" {
			asked.Add(1)
			return
		}
		probed.Add(1)
		if q.Host != "shop.example.com" {
			w.WriteHeader(400)
			return
		}
		w.WriteHeader(int(status.Load()))
	}))
	t.Cleanup(app.Close)
	addr := app.Listener.Addr().(*net.TCPAddr)
	sorry := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(503) }))
	t.Cleanup(sorry.Close)
	s := &site{}
	s.addAgent(t, 1, func(cfg *config.Runtime) {
		cfg.Services = []api.ServiceRegistration{{
			ID: "shop", Name: "shop", Address: addr.IP.String(), Port: addr.Port, Protocol: "http1",
			Checks: []api.ServiceCheck{{
				// On a busy machine some responses are late, but not so many in a row.
				HTTP: "/health", Interval: api.Duration(time.Second), Timeout: api.Duration(950 * time.Millisecond),
				Host: "shop.example.com", Healthy: "200-399", Rise: 2, Fall: 4,
			}},
		}, {
			ID: "sorry", Name: "shop", Address: addr.IP.String(), Port: sorry.Listener.Addr().(*net.TCPAddr).Port, Protocol: "http1", Backup: true,
			Checks: []api.ServiceCheck{{TTL: api.Duration(time.Hour)}},
		}}
	})
	a := s.agents[0]
	s.awaitPorts(t)
	backup := &shop{id: "sorry", agent: a}
	backup.feels(t, "passing")
	s.await(t, "it was probed", func() bool { return probed.Load() > 1 })
	if r, _ := s.ask(t, a, "/", ""); r.status != 503 || asked.Load() != 0 {
		t.Errorf("before the first success: %d", r.status)
	}
	status.Store(204)
	s.await(t, "it gets requests", func() bool { r, _ := s.ask(t, a, "/", ""); return r.status == 200 })

	since := func() string {
		c := a.Services.Services()[0].Checks[0]
		return fmt.Sprint(c.Status, c.Since)
	}
	before := since()
	for n := range 100 {
		cfg := a.Cluster.Config()
		if err := a.Reload(cfg); err != nil {
			t.Fatal(err)
		}
		if n%10 == 0 {
			if r, _ := s.ask(t, a, "/", ""); r.status != 200 {
				t.Fatalf("after %d reloads: %d %s", n, r.status, r.body)
			}
		}
	}
	if now := since(); now != before {
		t.Errorf("%s became %s", before, now)
	}
	maintain := func(on bool) {
		t.Helper()
		if err := a.Services.SetMaintenance("shop", httpapi.Maintenance{Enable: on}); err != nil {
			t.Fatal(err)
		}
	}
	maintain(true)
	s.await(t, "it is in maintenance", func() bool { r, _ := s.ask(t, a, "/", ""); return r.status == 503 })
	status.Store(500) // like a new version that does not listen yet
	maintain(false)
	if now := since(); !strings.HasPrefix(now, "critical") {
		t.Errorf("after maintenance, before it was checked: %s", now)
	}
	if r, _ := s.ask(t, a, "/", ""); r.status != 503 {
		t.Errorf("after maintenance it gets requests before it was checked: %d", r.status)
	}
	status.Store(204)
	s.await(t, "it gets requests again", func() bool { r, _ := s.ask(t, a, "/", ""); return r.status == 200 })

	status.Store(500)
	s.await(t, "it is out", func() bool { r, _ := s.ask(t, a, "/", ""); return r.status == 503 })
	backup.feels(t, "critical")
	s.await(t, "it is the last resort", func() bool { r, _ := s.ask(t, a, "/", ""); return r.status == 200 })
	app.Close()
	began := time.Now()
	if r, _ := s.ask(t, a, "/", ""); r.status != 503 || !strings.Contains(r.body, "healthy") || time.Since(began) > 5*time.Second {
		t.Errorf("all down: %d %q after %v", r.status, r.body, time.Since(began))
	}
}
