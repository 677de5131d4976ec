package services

import (
	"bytes"
	"context"
	"io"
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/rondel-project/rondel/agent/catalog"
	"github.com/rondel-project/rondel/agent/catalog/check"
	"github.com/rondel-project/rondel/agent/config"
	"github.com/rondel-project/rondel/agent/httpapi"
	"github.com/rondel-project/rondel/agent/internal/watch"
	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/proxy/route"
	"github.com/rondel-project/rondel/agent/proxy/spool"
	"github.com/rondel-project/rondel/api"
)

func TestServices_checksOfInstancesThatWantAHeader(t *testing.T) {
	t.Parallel()
	s := &Services{Options: Options{Address: "127.0.0.1"}}
	for version, want := range map[string]string{"": "", "v1": "PROXY UNKNOWN\r\n", "v2": "\r\n\r\n\x00\r\nQUIT\n\x20\x00\x00\x00"} {
		if at := s.target(api.ServiceRegistration{Port: 8080, SendProxy: version}); at.Preface != want || at.Addr != "127.0.0.1:8080" {
			t.Errorf("%q: probes of %s begin with %q", version, at.Addr, at.Preface)
		}
	}
}

// newServices returns the services of an agent without other members.
func newServices(t *testing.T, log io.Writer, cfg config.Runtime) *Services {
	t.Helper()
	o := Options{
		Self: member.NewID(), Address: "127.0.0.1", Config: &watch.Value[*config.Runtime]{}, Catalog: catalog.New(), Others: nobody{}, Own: cfg.NewOwn(),
		Spool: &spool.Store{Dir: t.TempDir()}, Log: hclog.New(&hclog.LoggerOptions{Level: hclog.Warn, Output: log}),
	}
	o.Config.Set(&cfg)
	s, err := New(o)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

type nobody struct{}

func (nobody) SetLocal(string, []byte) {}
func (nobody) DeleteLocal(string)      {}

// A warning says why an instance gets no requests when no route leads to its service.
func TestServices_withoutARoute(t *testing.T) {
	t.Parallel()
	var log bytes.Buffer
	s := newServices(t, &log, config.Runtime{Routes: []route.Route{{Service: "shop"}}, Proxy: config.Proxy{HTTP: netip.MustParseAddrPort("127.0.0.1:8780")}})
	for _, name := range []string{"shop", "blog"} {
		out, err := s.Register(api.ServiceRegistration{Name: name, Port: 8080})
		if err != nil || strings.Contains(out.Warning, "no route leads to service blog") != (name == "blog") {
			t.Fatalf("%s: %+v, %v", name, out, err)
		}
	}
	if text := log.String(); strings.Count(text, "\n") != 1 || !strings.Contains(text, "no route leads to its service: instance=blog:8080 service=blog") {
		t.Errorf("the log says %q", text)
	}
}

// A heartbeat for one check, with the id that the API shows, does not change the others.
func TestServices_heartBeatOfOneCheck(t *testing.T) {
	t.Parallel()
	s := newServices(t, t.Output(), config.Runtime{})
	ttl := api.ServiceCheck{TTL: api.Duration(time.Hour)}
	if _, err := s.Register(api.ServiceRegistration{ID: "shop:8080", Name: "shop", Port: 8080, Checks: []api.ServiceCheck{ttl, ttl, ttl}}); err != nil {
		t.Fatal(err)
	}
	for id, want := range map[string]bool{s.Services()[0].Checks[1].ID: true, "shop:8080": true, "service:shop:8080:4": false, "service:shop": false} {
		if err := s.Report(id, httpapi.HeartBeat{Status: "passing"}); (err == nil) != want {
			t.Errorf("%s: %v", id, err)
		}
	}
	if c := s.checks.States("shop:8080"); c[0].Status != check.Passing || c[1].Status != check.Passing || c[2].Status != check.Critical {
		t.Errorf("%+v", c)
	}
}

// An instance that does not listen is critical although no check is configured. The reason
// is logged once.
func TestServices_instanceThatIsNotThere(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var log bytes.Buffer
		s := newServices(t, &log, config.Runtime{Services: []api.ServiceRegistration{
			{ID: "shop", Name: "shop", Port: 1}, {ID: "unchecked", Name: "shop", Port: 1, Checks: []api.ServiceCheck{}},
		}})
		if err := s.Start(); err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithCancel(t.Context())
		done := make(chan error)
		go func() { done <- s.checks.Run(ctx) }()
		time.Sleep(time.Minute)
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
		if list := s.Instances(); list[0].Health != catalog.Critical || list[1].Health != catalog.Passing {
			t.Errorf("%+v", list)
		}
		if text := log.String(); strings.Count(text, "\n") != 1 || !strings.Contains(text, "check=service:shop status=critical") || !strings.Contains(text, "no application listens on 127.0.0.1:1") {
			t.Errorf("the log says %q", text)
		}
	})
}
