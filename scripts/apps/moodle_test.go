//go:build apps

package apps

import (
	"fmt"
	"net/http"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/rondel-project/rondel/internal/agents"
)

// Moodle keeps each of its caches in one hash.
func TestMoodle(t *testing.T) {
	s := newSite(t)
	s.serveMoodle()
	users := s.users(func(u *user) {
		token := u.get("/login/index.php").shows(`name="logintoken" value="(\w+)"`)
		u.post("/login/index.php", "username", strings.ToLower(u.name), "password", password, "logintoken", token).shows("logout.php")
	})
	const action = "/work.php?do="
	requireLargeHash := func(p page) {
		if size, err := strconv.Atoi(p.shows(`^\d+$`)); err != nil || size < 2e6 {
			t.Fatalf("want at least 2 MB of language strings for %s", p)
		}
	}
	requireLargeHash(users[0].post(action + "load-strings"))
	s.acrossKill(func(round int) {
		for i, u := range users {
			title := fmt.Sprint(u.name, " wrote ", round)
			u.post(action+"edit", "title", title).status(http.StatusOK)
			users[(i+1)%len(users)].get("/course/view.php?id=2").shows(title)
			requireLargeHash(u.get(action))
		}
		users[0].post(action + "purge-strings").shows("^0$")
		requireLargeHash(users[0].post(action + "load-strings"))
	})
}

// serveMoodle installs a copy, because Moodle reads its configuration from its own directory.
func (s *site) serveMoodle() {
	root := s.TempDir()
	for _, source := range []string{os.Getenv("MOODLE_DIR"), s.testdata("moodle")} {
		s.run(agents.Program{Path: "cp", Args: []string{"-rLT", source, root}})
	}
	env := []string{"DATABASE=" + s.startMariaDB("CREATE DATABASE moodle COLLATE utf8mb4_unicode_ci"), "DATA=" + s.dir, "ORIGIN=" + origin, "PASSWORD=" + password}
	php := func(args ...string) agents.Program {
		return agents.Program{Path: "php", Dir: root, Env: env, Args: append([]string{"-d", "max_input_vars=5000"}, args...)}
	}
	s.run(php("admin/cli/install_database.php", "--agree-license", "--adminpass="+password, "--adminemail=admin@example.com", "--fullname=School", "--shortname=School"))
	s.run(php(append([]string{"populate.php"}, names...)...))
	for _, m := range s.machines {
		s.copyFile(s.dir+"/muc/config.php", s.dir+"/muc/"+m.redis+".php")
		add := php("add-store.php")
		add.Env = slices.Concat(env, []string{"REDIS=" + m.redis})
		s.run(add)
	}
	s.serve(func(m *machine) agents.Program { return php("-S", m.App()) })
}
