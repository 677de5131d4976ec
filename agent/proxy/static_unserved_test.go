package proxy

import (
	"os"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/proxy/balance"
	"github.com/rondel-project/rondel/agent/proxy/files"
	"github.com/rondel-project/rondel/agent/proxy/route"
)

var hiding = map[string]func(*route.Route){"/": func(r *route.Route) { r.Files.Hide = route.Hide{"*.yml", "/vendor", ".*", "*.inc"} }}

// hiddenFiles returns a root with files that hiding covers, and links to them.
func hiddenFiles(t *testing.T) string {
	t.Helper()
	root, outside := t.TempDir(), t.TempDir()
	writeFiles(t, root, "/config.yml", "/vendor/a.txt", "/vendor/index.html", "/vendor/LICENSE", "/.env", "/.git/HEAD", "/db.inc")
	writeFiles(t, outside, "/shared.yml")
	noErrors(t, os.Symlink("config.yml", root+"/c.txt"), os.Symlink("vendor", root+"/lib"), os.Symlink(outside+"/shared.yml", root+"/out.txt"))
	return root
}

// The application has the same directory, and would serve these.
func TestFiles_theApplicationGetsNoRequestForAHiddenOne(t *testing.T) {
	t.Parallel()
	root := hiddenFiles(t)
	app := startApp(t, "app", echo("app"))
	apps := []balance.Info{instanceOf(app, "m2")}
	owner, open := startRig(t, setup{cfg: siteWith(root, hiding), apps: apps}), startRig(t, setup{cfg: siteWith(root, nil)})
	const withExtension, pages = `/config.yml /vendor/a.txt /vendor;x/a.txt /vendor\a.txt /.env /db.inc /c.txt /lib/a.txt `, "/vendor /vendor/LICENSE /.git/HEAD "
	for name, tc := range map[string]struct {
		*rig
		paths string
	}{
		"the agent itself": {owner, withExtension + pages + "/out.txt /lib /lib/LICENSE"},
		"both hide":        {startAsker(t, siteWith(t.TempDir(), hiding), apps, holder{Proxy: owner.Proxy}), withExtension + pages + "/out.txt"},
		"the instance belongs to the asker": {
			(&holders{agents: map[member.ID]*Proxy{"m2": owner.Proxy}}).start(t, siteWith(t.TempDir(), hiding), []balance.Info{instanceOf(app, "m0")}),
			withExtension + pages,
		},
		"only the asker hides":  {startAsker(t, siteWith(t.TempDir(), hiding), apps, holder{Proxy: open.Proxy}), withExtension + pages},
		"only the holder hides": {startAsker(t, siteWith(t.TempDir(), nil), apps, holder{Proxy: owner.Proxy}), withExtension + "/out.txt"},
	} {
		t.Run(name, func(t *testing.T) {
			for path := range strings.FieldsSeq(tc.paths) {
				for _, end := range []string{"", "/", "%2F", ";x", "/.", "//"} {
					tc.wantAll(t, map[string]string{path + end: "404"})
				}
			}
			tc.wantAll(t, map[string]string{"/openapi.yml": "200 app", "/openapi.yml/": "200 app", "/vendor/7": "200 app", "/.auth/me": "200 app"})
		})
	}
}

func TestFiles_aSilentMembersInstanceGetsNoNameThatMayBeHidden(t *testing.T) {
	t.Parallel()
	app := startApp(t, "app", echo("app"))
	c := &holders{map[member.ID]*Proxy{"m9": nil}, t.Context().Done()}
	c.start(t, siteWith(t.TempDir(), hiding), []balance.Info{instanceOf(app, "m9")}).wantAll(t, map[string]string{
		"/config.yml": "503", "/vendor/LICENSE": "503", "/c.txt": "503", "/c.txt/": "503", "/orders/7": "200 app",
	})
	c.start(t, siteWith(t.TempDir(), hiding), []balance.Info{instanceOf(app, "m0")}).wantAll(t, map[string]string{
		"/config.yml": "503", "/vendor/7": "503", "/orders/7": "200 app", // the instance may run on m9's machine
	})
	other := startApp(t, "other", echo("other"))
	root, apps := t.TempDir(), []balance.Info{instanceOf(app, "m9"), instanceOf(other, "m0")}
	c.start(t, siteWith(root, hiding), apps).wantAll(t, map[string]string{"/config.yml": "503"}) // its own machine has no files
	writeFiles(t, root, "/a.css")
	both := c.start(t, siteWith(root, hiding), apps)
	for range 2 { // whichever instance comes first
		both.wantAll(t, map[string]string{"/vendor/7": "200 other"})
	}
}

// witnesses are other agents without files, which note who was asked.
type witnesses struct {
	mu    sync.Mutex
	asked map[member.ID]int
}

func (*witnesses) IsSelf(m member.ID) bool { return m == "m0" }

func (w *witnesses) ReadFile(m member.ID, _ files.Query) (files.Part, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.asked[m]++
	return files.Part{}, files.ErrMissing
}

func TestFiles_pagesCostNoCallToEveryMember(t *testing.T) {
	t.Parallel()
	const requests = 50
	app := startApp(t, "app", echo("app"))
	visit := func(path string, at member.ID) map[member.ID]int {
		w := &witnesses{asked: map[member.ID]int{}}
		r := startRig(t, setup{cfg: siteWith(t.TempDir(), hiding), apps: []balance.Info{instanceOf(app, at)}, options: func(o *Options) { o.Peers = w }})
		r.SetMemberAddresses("m0", map[member.ID]route.MemberAddress{"m0": {Port: "80"}, "m1": {Port: "80"}, "m2": {Port: "80"}})
		for i := range requests {
			r.wantAll(t, map[string]string{strings.Replace(path, "7", strconv.Itoa(i), 1): "200 app"})
		}
		w.mu.Lock()
		defer w.mu.Unlock()
		return w.asked
	}
	if asked := visit("/vendor/7", "m0"); asked["m2"] >= requests {
		t.Errorf("with an instance on this machine: %v", asked)
	}
	if asked := visit("/vendor/7", "m1"); asked["m1"] < requests || asked["m2"] >= requests {
		t.Errorf("with an instance at m1: %v", asked)
	}
	if asked := visit("/orders/7/", "m1"); len(asked) > 0 {
		t.Errorf("for a page that no pattern covers: %v", asked)
	}
	if asked := visit("/socket.io/", "m1"); asked["m2"] == 0 || asked["m2"] >= requests {
		t.Errorf("for a page that looks like a file: %v", asked)
	}
}
