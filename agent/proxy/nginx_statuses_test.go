package proxy

import (
	"testing"

	"github.com/rondel-project/rondel/agent/proxy/route"
)

func TestNginxStatuses_replace503AndKeepTheErrorPage(t *testing.T) {
	t.Parallel()
	root := t.TempDir()
	writeFiles(t, root, "/down.html")
	for isOn, want := range map[bool]map[string]string{
		false: {"/app": "503 file /down.html", "/staff": "503 file /down.html", "/closed": "503 file /down.html"},
		true:  {"/app": "502 file /down.html", "/staff": "500 file /down.html", "/closed": "503 file /down.html"},
	} {
		cfg := siteWith(root, map[string]func(*route.Route){
			"/app":    func(*route.Route) {},
			"/staff":  func(r *route.Route) { r.BasicAuth.File = root + "/missing" },
			"/closed": func(r *route.Route) { r.Respond.Status = 503 },
		})
		cfg.NginxStatuses = isOn
		for i := range cfg.Routes {
			cfg.Routes[i].ErrorPage = root + "/down.html"
		}
		startRig(t, setup{cfg: cfg}).wantAll(t, want)
	}
}
