package access

import (
	"net/http"
	"testing"

	"github.com/rondel-project/rondel/internal/releasetest"
)

// Only the agent beside PHP sees that a link leads to a hidden script, whichever of the two is upgraded first.
func TestLastRelease_hiddenScriptInAMixedCluster(t *testing.T) {
	s := &site{tree: newTree(), services: standardServices}
	s.tree.links["/www/media"] = "/shared"
	for _, name := range []string{"/www/index.php", "/shared/open.php", "/shared/private/x.php"} {
		s.tree.files[name] = true
	}
	files := block("files", `root = "$SITE/www"`, `links = ["$SITE/shared"]`, `hide = ["/private"]`)
	s.routes = []*route{parseRoute(t, block(`route "php"`, files, `fastcgi { scripts = ["/index.php", "/**/*.php"] }`))}
	before, now := releasetest.Binary(t, lastRelease), program()
	for _, binaries := range [][]string{{before, now}, {now, before}, {now, now}} {
		p := startMixedProxy(t, startBackends(t), binaries...)
		p.backends.install(t, s)
		p.load(s)
		for path, want := range map[string]int{"/media/open.php": http.StatusOK, "/media/private/x.php": http.StatusNotFound} {
			if got := p.send(request{method: "GET", host: siteHost, path: path, network: outside}); got.status != want {
				t.Errorf("%v: %s gets %v", binaries, path, got)
			}
		}
		p.cluster.Close()
	}
}
