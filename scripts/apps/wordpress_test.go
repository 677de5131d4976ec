//go:build apps

package apps

import (
	"fmt"
	"os"
	"testing"

	"github.com/rondel-project/rondel/agent/store/backend/sqltest"
	"github.com/rondel-project/rondel/internal/agents"
)

func TestWordPress(t *testing.T) {
	g := newGuide(t, "wordpress")
	_, database := g.prepareWordPress()
	g.servePHP(database)
	g.browse()
	g.hides("/wp-content/uploads/upload.php")
}

func TestWordPressNetwork(t *testing.T) {
	g := newUnpackedGuide(t, "network", "wordpress", "network")
	root, database := g.prepareWordPress()
	for _, network := range []string{"", "yes"} {
		g.run(agents.Program{Path: "php", Dir: root, Args: []string{g.testdata("wordpress/network.php")}, Env: []string{
			database, "NETWORK=" + network, "DATA=" + g.dir, "ORIGIN=" + g.origin, "PASSWORD=" + password,
		}})
	}
	g.servePHP(database, "NETWORK=yes")
	g.browse()
}

func TestWordPressCache(t *testing.T) {
	s := newUnshardedSite(t)
	root, database := s.prepareWordPress()
	content := s.dir + "/wordpress/wp-content"
	s.check(os.CopyFS(content+"/plugins/redis-cache", os.DirFS(os.Getenv("REDIS_CACHE_DIR"))))
	s.check(os.Symlink(s.testdata("wordpress/mu-plugins"), content+"/mu-plugins"))
	env := []string{database, "DATA=" + s.dir, "ORIGIN=" + origin, "PASSWORD=" + password}
	s.run(agents.Program{Path: "php", Dir: root, Env: env, Args: append([]string{s.testdata("wordpress/install.php")}, names...)})
	s.copyFile(content+"/plugins/redis-cache/includes/object-cache.php", content+"/object-cache.php")
	s.serve(func(m *machine) agents.Program {
		return agents.Program{Path: "php", Dir: root, Env: env, Args: []string{"-S", m.App()}}
	})
	const action = "/wp-admin/admin-ajax.php?action=cache&do="
	users := s.users(func(u *user) {
		u.post("/wp-login.php", "log", u.name, "pwd", password).shows("Howdy, <[^>]*>" + u.name)
		u.post(action + "add").shows("^true$")
		u.post(action+"update-option", "size", "1").shows("^true$")
	})
	sizes := []string{"1", "1200000", "2400000"}
	s.acrossKill(func(round int) {
		for _, u := range users {
			u.post(action + "add").shows("^false$") // also after the others have flushed their groups
			u.post(action + "flush-group").shows("^true$")
			u.post(action + "add").shows("^true$")
			u.get(action + "cached-option").shows("^" + sizes[round-1] + "$")
			u.post(action+"update-option", "size", sizes[round]).shows("^true$")
			u.get(action + "cached-option").shows("^" + sizes[round] + "$")
			title := fmt.Sprint(u.name, " wrote ", round)
			u.post(action+"edit", "title", title).shows("^1$")
			u.get("/").shows(title)
		}
	})
	users[0].post(action + "flush").shows("^true$")
	for _, u := range users {
		u.post(action + "add").shows("^true$")
	}
}

// startMariaDB starts a server, runs statements, and returns its socket.
func (s *site) startMariaDB(statements ...string) string {
	database, err := sqltest.Start("mysql", sqltest.Unsafe("mysql"))
	s.check(err)
	s.Cleanup(database.Close)
	for _, statement := range statements {
		s.check(database.Exec(statement))
	}
	return database.Socket()
}

// prepareWordPress returns its directory, and the variable that names its database.
func (s *site) prepareWordPress() (root, database string) {
	database = "DATABASE=" + s.startMariaDB("CREATE DATABASE wordpress")

	root, content := *installed+"/wordpress/usr/share/wordpress", s.dir+"/wordpress/wp-content"
	s.copyFile(s.testdata("wordpress/wp-config.php"), root+"/wp-config.php") // Debian's reads /etc
	s.check(os.MkdirAll(content+"/uploads", 0o700))
	s.check(os.Symlink(root+"/wp-content/themes", content+"/themes"))
	return root, database
}
