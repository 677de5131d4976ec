//go:build apps

package apps

import (
	"path/filepath"
	"slices"
	"strconv"
	"testing"

	"github.com/rondel-project/rondel/internal/agents"
)

func TestLaravel(t *testing.T) { testLaravel(t, "php") }

// The current Laravel needs a newer PHP than the machine's, which needs the libraries that were unpacked with it.
func TestLaravelCurrent(t *testing.T) {
	find := func(pattern string) string {
		paths, err := filepath.Glob(*installed + "/laravel/usr/" + pattern)
		if len(paths) == 0 {
			t.Fatalf("%s is not installed: %v", pattern, err)
		}
		return paths[0]
	}
	loader := find("lib/*/ld-linux*")
	args := []string{"--library-path", filepath.Dir(loader), find("bin/php[0-9]*"), "-n", "-d", "include_path=" + find("share/php")}
	for _, extension := range []string{"ctype", "mbstring", "igbinary", "redis"} {
		args = append(args, "-d", "extension="+find("lib/php/*/"+extension+".so"))
	}
	testLaravel(t, loader, args...)
}

func testLaravel(t *testing.T, php string, args ...string) {
	s := newUnshardedSite(t)
	s.serve(func(m *machine) agents.Program {
		return agents.Program{Path: php, Args: slices.Concat(args, []string{"-S", m.App(), s.testdata("laravel/app.php")})}
	})
	users := s.users(loginByName)
	for _, u := range users {
		u.post("/put-many").shows("true")
		u.post("/lock").shows("true")
		u.post("/add-tagged").shows("^true$")
		u.post("/put-large", "megabytes", "1").shows("^true$")
	}
	s.acrossKill(func(round int) {
		for _, u := range users {
			u.get("/many").shows("tea,milk")
			u.post("/lock").shows("false")
			u.post("/release").shows("true")
			u.post("/lock").shows("true")
			u.post("/add-tagged").shows("^false$") // also after the others have flushed their tags
			u.post("/flush-tag").shows("^true$")
			u.post("/add-tagged").shows("^true$")
			u.post("/funnel", "connection", "cache", "funnel", "reports").shows("^2$")
			u.post("/funnel", "connection", "default", "funnel", "{reports}").shows("^2$")
			u.get("/large").shows("^" + strconv.Itoa(round) + "000000$")
			u.post("/put-large", "megabytes", strconv.Itoa(round+1)).shows("^true$")
			u.useHalfOfLimit(round)
		}
	})
	users[0].post("/fill-tag").shows("^true$")
	users[0].get("/count-tagged").shows("^1500$")
	users[0].post("/flush-tag").shows("^true$")
	users[0].get("/count-tagged").shows("^0$")
	users[0].post("/flush").shows("true")
	for _, u := range users {
		u.get("/many").shows(`^","$`)
		u.post("/put-many").shows("true")
		u.get("/many").shows("tea,milk")
	}
}
