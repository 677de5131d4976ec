package agent_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/rondel-project/rondel/agent/agenttest"
	"github.com/rondel-project/rondel/agent/config"
	"github.com/rondel-project/rondel/api"
)

func TestFiles_comeFromTheAgentBesideTheClientsInstance(t *testing.T) {
	t.Parallel()
	const routes = `route "app" {
  sticky { follow = "instance" }
  files {
    root           = "%[1]s"
    accel_redirect = { "/private" = "%[1]s" }
  }
}
route "static" {
  path         = "/static/"
  strip_prefix = true
  files { root = "%[1]s" }
}
`
	s, large := &site{}, func(name string) string { return strings.Repeat(name+"-12", 70_000) }
	for i, name := range []string{"m1", "m2", "m3"} { // m1 has neither an instance nor new.js
		dir := t.TempDir()
		text := fmt.Sprintf(routes, dir)
		writeSiteFile(t, dir+"/export.csv", strings.Repeat(name, i+1))
		if i > 0 {
			text += fmt.Sprintf("service %q {\nname = \"app\"\nport = 1\n}", name)
			writeSiteFile(t, dir+"/new.js", large(name))
		}
		s.addAgent(t, max(0, 1-i), standInSite(t, text))
	}
	s.awaitPorts(t)
	// Calls between agents have a timeout, which a busy machine may exceed.
	want := func(request, prefix string) {
		t.Helper()
		s.await(t, request, func() bool {
			resp, body := visitSite(t, s.agents[0], request)
			return resp.StatusCode < 300 && strings.HasPrefix(body, prefix)
		})
	}
	for _, name := range []string{"m2", "m3"} {
		cookie := ""
		s.await(t, "a client of "+name, func() bool {
			resp, body := visitSite(t, s.agents[0], "/")
			if cookies := resp.Cookies(); body == name+" /" && len(cookies) == 2 {
				cookie = " | Cookie: RONDEL=" + cookies[1].Value
			}
			return cookie != ""
		})
		want("/new.js"+cookie, large(name))
		want("/static/new.js | Range: bytes=200001-"+cookie, large(name)[200001:])
		want("/export.csv"+cookie, "m1")
		want("/none.js"+cookie, name+" /none.js")
		want("/get?send=/private/export.csv"+cookie, name+name)
	}
	want("/static/new.js | Range: bytes=2-4", "-12") // without a cookie

	entry := api.ConfigWrite{Kind: "route", Name: "hidden", Options: []byte(`{"path": ["/a", "/export.csv"], "respond": {"status": 410}, "headers": {"response": {"A": "b"}}}`)}
	s.await(t, "the entry is written", func() bool {
		_, err := s.agents[0].Entries.Write(t.Context(), []api.ConfigWrite{entry}, false)
		return err == nil
	})
	for _, a := range s.agents {
		s.await(t, a.Name+" applies the entry", func() bool {
			resp, _ := visitSite(t, a, "/export.csv")
			return resp.StatusCode == http.StatusGone && resp.Header.Get("A") == "b"
		})
	}
}

func TestEntries_oneHostOrPathIsStoredAsText(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := agenttest.NewCluster(t, 1)
		route := api.ConfigWrite{Kind: "route", Name: "a", Options: []byte(`{"host": ["a.test"], "path": "/a,b"}`)}
		if _, err := c.Member("m1").Entries.Write(t.Context(), []api.ConfigWrite{route}, false); err != nil {
			t.Fatal(err)
		}
		if got := string(c.Member("m1").Entries.Entries("route")[0].Options); got != `{"host":"a.test","path":"/a,b"}` {
			t.Errorf("stored as %s", got)
		}
	})
}

func TestEntries_cannotPublishTheDataDirectory(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		m := agenttest.NewCluster(t, 1, agenttest.OnDisk(dir)).Member("m1")
		write := func(root string) (api.ConfigResult, error) {
			return m.Entries.Write(t.Context(), []api.ConfigWrite{{Kind: "route", Name: "a", Options: fmt.Appendf(nil, `{"files": {"root": %q}}`, root)}}, false)
		}
		data := m.Entries.Config.Get().Node.DataDir
		if _, err := write(data + "/raft"); !strings.Contains(fmt.Sprint(err), "route.a.files.root: leads to data_dir") {
			t.Errorf("a root in data_dir: %v", err)
		}
		if out, err := write(data + "/.."); err != nil || !strings.Contains(fmt.Sprint(out.Warnings), "never served") {
			t.Errorf("a root above data_dir: %v, warnings %q", err, out.Warnings)
		}
	})
}

func TestFiles_dataDirIsNeitherServedNorRun(t *testing.T) {
	t.Parallel()
	const routes = `route "app" {
  files { root = "%[1]s" }
}
route "script" {
  path    = "/script"
  service = "app"
  files { root = "%[1]s" }
  fastcgi { params = { SCRIPT_FILENAME = "%[2]s/data/a.txt" } }
}
`
	s, dir := &site{}, t.TempDir()
	writeSiteFile(t, dir+"/a.txt", "public")
	service := fmt.Sprintf("service \"app\" {\nsocket = \"%s/s\"\nprotocol = \"fastcgi\"\n}", t.TempDir())
	s.addAgent(t, 1, standInSite(t, fmt.Sprintf(routes, t.TempDir(), dir)))
	s.addAgent(t, 0, standInSite(t, fmt.Sprintf(routes, dir, dir)+service), func(c *config.Runtime) { c.Dev, c.Node.DataDir = false, dir+"/data" })
	s.awaitPorts(t)
	writeSiteFile(t, dir+"/data/a.txt", "private")
	for _, a := range s.agents {
		s.await(t, a.Name+" serves the site", func() bool {
			_, body := visitSite(t, a, "/a.txt")
			return body == "public"
		})
		if resp, body := visitSite(t, a, "/data/a.txt"); resp.StatusCode != http.StatusOK || !strings.Contains(body, "index.php") {
			t.Errorf("%s: the application should respond, got %d %q", a.Name, resp.StatusCode, body)
		}
		if resp, body := visitSite(t, a, "/script"); resp.StatusCode != http.StatusNotFound {
			t.Errorf("%s: the script gives %d %q", a.Name, resp.StatusCode, body)
		}
	}
}

func TestEntries_rateLimitHoldsForTheCluster(t *testing.T) {
	t.Parallel()
	s := newSite(t, 3, 1)
	entry := api.ConfigWrite{Kind: "route", Name: "shop", Options: []byte(`{"rewrite": "/new/{rest}", "headers": {"response": {"Limited": "yes"}},
		"rate_limit": {"requests": 20, "per": "24h", "cluster": true}}`)}
	s.await(t, "the entry is written", func() bool {
		_, err := s.agents[0].Entries.Write(t.Context(), []api.ConfigWrite{entry}, false)
		return err == nil
	})
	passed := 0
	for i := range 60 {
		s.await(t, "the entry applies", func() bool {
			r, _ := s.ask(t, s.agents[i%3], "/", "")
			if r.status == http.StatusOK && r.header.Get("Limited") != "" {
				passed++
			}
			return r.header.Get("Limited") != ""
		})
	}
	if passed < 20 || passed >= 40 { // on a busy machine, an agent may give up on a call and count by itself
		t.Errorf("%d requests pass a limit of 20", passed)
	}
}

func TestRoutes_patternsAndConditionsReloadAndWorkAsEntries(t *testing.T) {
	t.Parallel()
	const route = `route "old" {
  order   = -1
  pattern = "^/%s/([a-z]{2})$"
  respond {
    body     = "$${moved}\n"
    location = "/new?id={1}"
    status   = 302
  }
  when {
    method = ["GET"]
    query  = { "v" = "~^[0-9]+$" }
  }
}
`
	s := &site{}
	for i := range 2 {
		s.addAgent(t, 1-i, standInSite(t, `service "app" { port = 1 }`+"\n"+`route "app" {}`))
	}
	s.awaitPorts(t)
	redirects := func(a *agenttest.Local, target string) bool {
		resp, body := visitSite(t, a, target)
		return resp.Header.Get("Location") == "/new?id=ab&v=1" && body == "${moved}\n"
	}
	entries, err := config.ParseEntries("a.hcl", fmt.Appendf(nil, route, "entry"))
	if err != nil {
		t.Fatal(err)
	}
	if text, _ := entries[0].HCL(); text != fmt.Sprintf(route, "entry") {
		t.Errorf("the entry reads %s", text)
	}
	s.await(t, "the entry is written", func() bool {
		_, err := s.agents[0].Entries.Write(t.Context(), []api.ConfigWrite{{Kind: "route", Name: "old", Options: entries[0].Options}}, false)
		return err == nil
	})
	for _, a := range s.agents {
		s.await(t, a.Name+" applies the entry", func() bool { return redirects(a, "/entry/ab?v=1") })
	}
	next := s.agents[1].Cluster.Config()
	standInSite(t, fmt.Sprintf(route, "file"))(&next)
	if err := s.agents[1].Reload(next); err != nil {
		t.Fatal(err)
	}
	if a := s.agents[1]; !redirects(a, "/file/ab?v=1") || redirects(a, "/entry/ab?v=1") {
		t.Error("the reloaded pattern does not replace the entry's")
	}
}
