package agent_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"net"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondel-project/rondel/agent/agenttest"
	"github.com/rondel-project/rondel/agent/config"
	"github.com/rondel-project/rondel/agent/proxy/route"
	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/api"
)

// cookieOf returns the name of the cookie that an agent's proxy gives to a new client.
func (s *site) cookieOf(t *testing.T, a *agenttest.Local, path string) string {
	t.Helper()
	if _, cookies := s.ask(t, a, path, ""); len(cookies) == 1 {
		return cookies[0].Name
	}
	return ""
}

func writeEntry(t *testing.T, a *agenttest.Local, kind, name, options string) (api.ConfigResult, error) {
	t.Helper()
	return a.Entries.Write(t.Context(), []api.ConfigWrite{{Kind: kind, Name: name, Options: json.RawMessage(options), Delete: options == ""}}, false)
}

// An entry that is written at one agent changes all proxies. What would fail is refused, and
// the proxies stay as they are.
func TestConfiguration_reachesAllProxies(t *testing.T) {
	t.Parallel()
	s := newSite(t, 3, 2)
	if out, err := writeEntry(t, s.agents[1], "route", "api", `{"path":"/api","service":"shop"}`); err == nil || !strings.Contains(err.Error(), `all requests go to service shop now, because no route is configured, and would get 404: add a route to it`) {
		t.Errorf("a route that takes the others away: %+v, %v", out, err)
	}
	out, err := s.agents[1].Entries.Write(t.Context(), []api.ConfigWrite{
		{Kind: "route", Name: "shop", Options: json.RawMessage(`{"sticky":{"cookie":"SHOP"}}`)},
		{Kind: "route", Name: "api", Options: json.RawMessage(`{"path":"/api","service":"shop","sticky":{"cookie":"API"}}`)},
		{Kind: "route", Name: "blog", Options: json.RawMessage(`{"host":"blog.example.com"}`)},
	}, false)
	if err != nil || len(out.Entries) != 3 || !slices.Equal(out.Warnings, []string{"route blog: no instance of service blog is registered yet; until then its requests get 503"}) {
		t.Fatalf("%+v, %v", out, err)
	}
	for _, a := range s.agents {
		s.await(t, "the routes at "+a.Name, func() bool { return s.cookieOf(t, a, "/") == "SHOP" && s.cookieOf(t, a, "/api/x") == "API" })
	}
	out, err = s.agents[1].Entries.Write(t.Context(), []api.ConfigWrite{
		{Kind: "route", Name: "shop", Options: json.RawMessage(`{"sticky":{"cookie":"SHOP"}}`)},
		{Kind: "route", Name: "blog", Options: json.RawMessage(`{"host":"www.example.com"}`)},
	}, false)
	if err != nil || len(out.Entries) != 2 || !out.Entries[0].Unchanged || out.Entries[1].Unchanged {
		t.Errorf("of two entries, the first one as before: %+v, %v", out, err)
	}
	for options, want := range map[string]string{
		`{"service":"shp"}`:        "no instance of service shp is registered, and requests for other hosts, which go to service shop now, would get 503",
		`{"balance":"hsh"}`:        `route.shop.balance = "hsh": must be`,
		`{"path":"/api"}`:          "route.shop: matches the same host and path as route.api",
		`{"no_such_option":"hsh"}`: "no_such_option",
	} {
		if _, err := writeEntry(t, s.agents[2], "route", "shop", options); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", options, err, want)
		}
	}
	for _, a := range s.agents {
		if got := s.cookieOf(t, a, "/"); got != "SHOP" {
			t.Errorf("%s: after refused entries the cookie is %q", a.Name, got)
		}
	}
}

// Defaults of a service reach instances that were registered by API, which stay in service
// meanwhile. Checks that no instance passes are refused.
func TestConfiguration_ofServices(t *testing.T) {
	t.Parallel()
	s := newSite(t, 2, 2)
	if _, err := writeEntry(t, s.agents[0], "service", "shop", `{"max_connections":50}`); err != nil {
		t.Fatal(err)
	}
	limits := func(want int) {
		t.Helper()
		for _, a := range s.agents {
			s.await(t, "the limit", func() bool {
				all := a.Frontend.Instances()
				return len(all) == 2 && !slices.ContainsFunc(all, func(i api.CatalogInstance) bool { return i.MaxConnections != want || i.Health != "passing" })
			})
		}
	}
	limits(50)
	if _, err := writeEntry(t, s.agents[0], "service", "shop", ""); err != nil {
		t.Fatal(err)
	}
	limits(0)
	for _, sh := range s.shops { // without checks of their own, which would override the entry's
		if err := sh.agent.Services.Deregister(sh.id); err != nil {
			t.Fatal(err)
		}
		addr := sh.srv.Listener.Addr().(*net.TCPAddr)
		if _, err := sh.agent.Services.Register(api.ServiceRegistration{ID: sh.id, Name: "shop", Address: addr.IP.String(), Port: addr.Port}); err != nil {
			t.Fatal(err)
		}
	}
	limits(0)
	for options, reason := range map[string]string{
		`{"check":[{"tcp":":1"}]}`: "connection refused",
		`{"weight":0}`:             "its weight would be 0",
		`{"protocol":"h2c"}`:       "http2",
		`{"send_proxy":"v2"}`:      "status 400",
	} {
		if _, err := writeEntry(t, s.agents[0], "service", "shop", options); err == nil || !strings.Contains(err.Error(), "none of its instances would get requests any more") || !strings.Contains(err.Error(), reason) {
			t.Errorf("%s: %v", options, err)
		}
	}
}

type configuration struct {
	t *testing.T
	c *agenttest.Cluster
}

// put writes one entry by the HTTP API.
func (c configuration) put(member, path string, body any) agenttest.Response {
	c.t.Helper()
	method := http.MethodPut
	if body == nil {
		method = http.MethodDelete
	}
	return c.c.Member(member).Do(method, "/v1/config/"+path, body)
}

// option returns an option of an agent with its origin.
func (c configuration) option(member, name string) string {
	c.t.Helper()
	var all []api.ConfigOption
	if a := c.c.Member(member).Get("/v1/agent/config"); json.Unmarshal(a.Raw, &all) != nil {
		c.t.Fatal(a)
	}
	for _, o := range all {
		if o.Option == name {
			return o.Value + " " + o.Origin
		}
	}
	return ""
}

func (c configuration) want(name, value string, members ...string) {
	c.t.Helper()
	for _, m := range members {
		if got := c.option(m, name); got != value {
			c.t.Errorf("%s: %s is %s, want %s", m, name, got, value)
		}
	}
}

func options(text string) map[string]any { return map[string]any{"Options": json.RawMessage(text)} }

// The death of the leader does not affect the other members. An agent that restarts alone
// uses the entries that it had.
func TestConfiguration_withoutALeader(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := configuration{t, agenttest.NewCluster(t, 3, agenttest.OnDisk(t.TempDir()))}
		if a := c.put("m2", "route/shop", options(`{"host":"shop.example.com"}`)); !a.OK() {
			t.Fatal(a)
		}
		time.Sleep(time.Second)
		const value = `"shop.example.com" cluster entry route shop`
		c.want("route.shop.host", value, "m1", "m2", "m3")
		leader := c.c.Leader()
		c.c.Crash(leader)
		var others []string
		for _, m := range c.c.Names() {
			if m != leader {
				others = append(others, m)
			}
		}
		c.want("route.shop.host", value, others...)
		time.Sleep(20 * time.Second)
		if a := c.put(others[0], "session/global", options(`{"ttl":"1h"}`)); !a.OK() {
			t.Fatal(a)
		}
		time.Sleep(2 * time.Second) // until the table is on disk
		for _, m := range others {
			c.c.Crash(m)
		}
		c.c.Restart(others[0], true)
		time.Sleep(2 * time.Second)
		c.want("route.shop.host", value, others[0])
		c.want("session.ttl", `"1h" cluster entry session global`, others[0])
		if a := c.put(others[0], "session/global", options(`{"ttl":"2h"}`)); a.OK() {
			t.Errorf("without a quorum: %v", a)
		}
		c.want("session.ttl", `"1h" cluster entry session global`, others[0])
	})
}

// On each machine, files take precedence over entries. An entry that conflicts with the
// files of a member is refused.
func TestConfiguration_ofFiles(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		own := route.DefaultRoute("shop")
		own.Path = "/own"
		c := configuration{t, agenttest.NewCluster(t, 2, agenttest.Configure(func(name string, cfg *config.Runtime) {
			if name == "m2" {
				cfg.Routes, cfg.Origins = []route.Route{own}, maps.Clone(cfg.Origins)
				cfg.Origins["route.shop"], cfg.Origins["route.shop.path"] = config.Origin{Source: "a.hcl", Line: 1}, config.Origin{Source: "a.hcl", Line: 2}
			}
		}))}
		if a := c.put("m1", "route/shop", options(`{"path":"/all","host":"shop.example.com"}`)); !a.OK() {
			t.Fatal(a)
		}
		time.Sleep(time.Second)
		c.want("route.shop.path", `"/all" cluster entry route shop`, "m1")
		c.want("route.shop.path", `"/own" a.hcl:2`, "m2")
		c.want("route.shop.host", `"shop.example.com" cluster entry route shop`, "m1", "m2")
		a := c.put("m1", "route/other", options(`{"path":"/own","host":"shop.example.com"}`))
		if a.Status != http.StatusConflict || !strings.Contains(a.Error, "m2: ") || !strings.Contains(a.Error, "matches the same host and path as route.shop") {
			t.Errorf("an entry that does not fit m2's files: %v", a)
		}
		c.want("route.other.path", "", "m1", "m2")
	})
}

func TestConfiguration_versions(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := configuration{t, agenttest.NewCluster(t, 2, agenttest.Configure(func(_ string, cfg *config.Runtime) {
			cfg.Join.Entries = []config.Entry{{Kind: "session", Name: "global", Options: json.RawMessage(`{"ttl":"2h"}`)}}
		}))}
		time.Sleep(time.Second)
		c.want("session.ttl", `"2h" cluster entry session global`, "m1", "m2")
		body := options(`{"path":"/a"}`)
		body["Version"] = 7
		if a := c.put("m1", "route/shop", body); a.Status != http.StatusPreconditionFailed {
			t.Errorf("a version of nothing: %v", a)
		}
		var versions []uint64
		for n := range 3 {
			body["Version"] = uint64(0)
			if n > 0 {
				body["Version"] = versions[n-1]
			}
			body["Options"] = json.RawMessage(fmt.Sprintf(`{"path":"/%d"}`, n))
			var out api.ConfigResult
			if a := c.put("m1", "route/shop", body); !a.OK() || json.Unmarshal(a.Raw, &out) != nil || len(out.Entries) != 1 {
				t.Fatal(a)
			}
			versions = append(versions, out.Entries[0].Version)
		}
		body["Version"], body["Options"] = versions[0], json.RawMessage(`{"path":"/late"}`)
		if a := c.put("m2", "route/shop", body); a.Status != http.StatusPreconditionFailed || a.Code != api.CodeVersionMismatch {
			t.Errorf("an old version: %v", a)
		}
		if a := c.put("m2", "route/shop?version="+fmt.Sprint(versions[1]), nil); a.Status != http.StatusPreconditionFailed {
			t.Errorf("deleting an old version: %v", a)
		}
		c.want("route.shop.path", `"/2" cluster entry route shop`, "m1")
		if a := c.put("m2", "route/shop", nil); !a.OK() {
			t.Error(a)
		}
		if a := c.put("m2", "route/shop", nil); a.Status != http.StatusNotFound {
			t.Errorf("deleted twice: %v", a)
		}
		var all []api.ConfigEntry
		if a := c.c.Member("m1").Get("/v1/config/route/shop/versions"); json.Unmarshal(a.Raw, &all) != nil || len(all) != 4 || !all[0].Deleted || string(all[3].Options) != `{"path":"/0"}` {
			t.Errorf("versions: %v", a)
		}
		if a := c.put("m1", "route/shop?dry", options(`{"path":"/dry"}`)); !a.OK() || !strings.Contains(string(a.Raw), `{"Option":"route.shop.path","Before":"","After":"\"/dry\"","Nodes":["m1","m2"]}`) {
			t.Errorf("dry run: %v", a)
		}
		c.want("route.shop.path", "", "m1", "m2")
	})
}

// Each running member has to check a change, also if that takes long. A member that is down
// does not.
func TestConfiguration_isCheckedByAllWhoRun(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := configuration{t, agenttest.NewCluster(t, 3)}
		leader := c.c.Leader()
		other := c.c.Other(leader).Name
		c.c.Slow(other, 1500*time.Millisecond)
		if a := c.put(leader, "route/shop", options(`{"host":"a.example.com"}`)); !a.OK() || strings.Contains(string(a.Raw), "does not respond") {
			t.Errorf("with a slow member: %v", a)
		}
		c.c.Heal()
		c.c.CutLink(leader, other)
		if a := c.put(leader, "route/shop", options(`{"host":"b.example.com"}`)); a.Status != http.StatusConflict || !strings.Contains(a.Error, other+": runs, but has not checked the change in time: try again") {
			t.Errorf("with a member that does not respond: %v", a)
		}
		c.want("route.shop.host", `"a.example.com" cluster entry route shop`, leader)
		c.c.Heal()
		c.c.Crash(other)
		if a := c.put(leader, "route/shop", options(`{"host":"c.example.com"}`)); !a.OK() || !strings.Contains(string(a.Raw), other+": does not respond; it applies the change when it is back") {
			t.Errorf("with a member that is down: %v", a)
		}
	})
}

// An entry that an agent cannot read has no effect there, also after a restart. It is
// listed, and can be replaced.
func TestConfiguration_withAnUnreadableEntry(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := configuration{t, agenttest.NewCluster(t, 1, agenttest.OnDisk(t.TempDir()))}
		for _, name := range []string{"shop", "blog"} {
			if a := c.put("m1", "route/"+name, options(`{"host":"`+name+`.example.com"}`)); !a.OK() {
				t.Fatal(a)
			}
		}
		for _, broken := range []string{`{"host":`, `{"option_of_a_later_version":1}`} {
			m := c.c.Member("m1")
			if err := m.Cluster.PutEntries(t.Context(), m.Sessions.View().Table.Entries.Changed, []ring.Entry{{Kind: "route", Name: "shop", Options: broken}}); err != nil {
				t.Fatal(err)
			}
			time.Sleep(2 * time.Second)
			for range 2 {
				c.want("route.shop.host", `"shop.example.com" cluster entry route shop`, "m1")
				c.want("route.blog.host", `"blog.example.com" cluster entry route blog`, "m1")
				var all []api.ConfigEntry
				if a := c.c.Member("m1").Get("/v1/config"); json.Unmarshal(a.Raw, &all) != nil || len(all) != 2 {
					t.Errorf("the list with %s: %v", broken, a)
				}
				c.c.Restart("m1", true)
				time.Sleep(10 * time.Second)
			}
		}
		if a := c.put("m1", "route/shop", options(`{"host":"new.example.com"}`)); !a.OK() {
			t.Error(a)
		}
		c.want("route.shop.host", `"new.example.com" cluster entry route shop`, "m1")
	})
}

func TestConfiguration_namesAMaxMemoryThatDoesNotFit(t *testing.T) {
	t.Parallel()
	a := newSite(t, 1, 1).agents[0]
	a.Status.ReadConfig = func() (changed, needsRestart, warnings []string, err error) { return nil, nil, nil, nil }
	for size, want := range map[string]bool{"1000GiB": true, "16MiB": false} {
		written, err := writeEntry(t, a, "session", "global", `{"max_memory":"`+size+`"}`)
		if err != nil {
			t.Fatal(err)
		}
		reloaded, err := a.Status.Reload(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		client, err := api.NewClient(api.Config{Address: "unix://" + a.API.Socket})
		if err != nil {
			t.Fatal(err)
		}
		diagnosis, err := client.Agent().Doctor(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		for who, said := range map[string]any{"config write": written.Warnings, "reload": reloaded.Warnings, "doctor": diagnosis} {
			if text := fmt.Sprint(said); (strings.Contains(text, "session.max_memory") && strings.Contains(text, "or less")) != want {
				t.Errorf("%s with %s: %s", who, size, text)
			}
		}
	}
}
