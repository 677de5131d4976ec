//go:build apps

package apps

import (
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
func (g *guide) prepareWordPress() (root, database string) {
	database = "DATABASE=" + g.startMariaDB("CREATE DATABASE wordpress")

	root, content := *installed+"/wordpress/usr/share/wordpress", g.dir+"/wordpress/wp-content"
	config, err := os.ReadFile(g.testdata("wordpress/wp-config.php"))
	g.check(err)
	g.check(os.WriteFile(root+"/wp-config.php", config, 0o600)) // Debian's reads /etc
	g.check(os.MkdirAll(content+"/uploads", 0o700))
	g.check(os.Symlink(root+"/wp-content/themes", content+"/themes"))
	return root, database
}
