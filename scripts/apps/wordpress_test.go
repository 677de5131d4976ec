//go:build apps

package apps

import (
	"os"
	"testing"

	"github.com/rondel-project/rondel/agent/backend/sqltest"
)

func TestWordPress(t *testing.T) {
	g := newGuide(t, "wordpress")
	database, err := sqltest.Start("mysql", sqltest.Unsafe("mysql"))
	g.check(err)
	t.Cleanup(database.Close)
	g.check(database.Exec("CREATE DATABASE wordpress"))

	root, content := *installed+"/wordpress/usr/share/wordpress", g.dir+"/wordpress/wp-content"
	config, err := os.ReadFile(g.testdata("wordpress/wp-config.php"))
	g.check(err)
	g.check(os.WriteFile(root+"/wp-config.php", config, 0o600)) // Debian's reads /etc
	g.check(os.MkdirAll(content+"/uploads", 0o700))
	g.check(os.Symlink(root+"/wp-content/themes", content+"/themes"))

	g.servePHP("DATABASE=" + database.Socket())
	g.browse()
	g.hides("/wp-content/uploads/upload.php")
}
