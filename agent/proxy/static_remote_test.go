package proxy

import (
	"fmt"
	"testing"
	"time"

	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/proxy/balance"
	"github.com/rondel-project/rondel/agent/proxy/files"
	"github.com/rondel-project/rondel/agent/proxy/route"
)

// holders is the other agents of "m0". One that is nil does not reply until thawed is closed.
type holders struct {
	agents map[member.ID]*Proxy
	thawed <-chan struct{}
}

func (*holders) IsSelf(m member.ID) bool { return m == "m0" }

func (c *holders) ReadFile(m member.ID, q files.Query) (files.Part, error) {
	if c.agents[m] == nil {
		<-c.thawed
		return files.Part{}, files.ErrMissing
	}
	return c.agents[m].ReadFile(q)
}

func (c *holders) start(t *testing.T, cfg route.Config, apps []balance.Info) *rig {
	t.Helper()
	r := startRig(t, setup{cfg: cfg, apps: apps, options: func(o *Options) {
		if o.Peers = c; c.thawed != nil {
			o.Patience = time.Millisecond
		}
	}})
	members := map[member.ID]route.MemberAddress{"m0": {Port: "80"}}
	for m := range c.agents {
		members[m] = route.MemberAddress{Port: "80"}
	}
	r.SetMemberAddresses("m0", members)
	return r
}

func TestFiles_comeFromAnyMemberThatHasThem(t *testing.T) {
	t.Parallel()
	c, want := &holders{agents: map[member.ID]*Proxy{}}, map[string]string{"/none.js": "404"}
	for i := 1; i < 8; i++ {
		root, name := t.TempDir(), fmt.Sprintf("/assets/app-%d.js", i)
		writeFiles(t, root, name)
		c.agents[member.ID(fmt.Sprint("m", i))], want[name] = startRig(t, setup{cfg: siteWith(root, nil)}).Proxy, "200 file "+name
	}
	c.start(t, siteWith(t.TempDir(), nil), nil).wantAll(t, want)

	r := c.start(t, siteWith(t.TempDir(), nil), []balance.Info{instanceOf(startApp(t, "app", echo("app")), "m1")})
	_, cookie, _ := r.get(t, "")
	r.wantAll(t, map[string]string{"/assets/app-7.js|Cookie: " + cookie: "200 file", "/none.js|Cookie: " + cookie: "200 app"})
}

func TestFiles_aSilentMemberCausesNoCacheable404(t *testing.T) {
	t.Parallel()
	frozen := func() *holders { return &holders{map[member.ID]*Proxy{"m9": nil}, t.Context().Done()} }
	frozen().start(t, siteWith(t.TempDir(), nil), nil).wantAll(t, map[string]string{"/a.js": "503"})

	r := frozen().start(t, siteWith(t.TempDir(), nil), newWebSite(t).apps)
	r.wantAll(t, map[string]string{"/api/items.json": "200 app"})
	if resp, _ := r.request(t, "/a.js?Status=404", ""); resp.StatusCode != 404 || resp.Header.Get("Cache-Control") != "no-store" {
		t.Errorf("got %d with %v", resp.StatusCode, resp.Header)
	}
}
