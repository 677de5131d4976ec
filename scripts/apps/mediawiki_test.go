//go:build apps

package apps

import (
	"fmt"
	"testing"

	"github.com/rondel-project/rondel/internal/agents"
)

func (s *site) installMediaWiki() (root string) {
	root = *installed + "/mediawiki/usr/share/mediawiki"
	s.run(agents.Program{Path: "php", Dir: root, Env: []string{"MW_CONFIG_FILE=" + s.dir + "/LocalSettings.php"}, Args: []string{
		"maintenance/install.php", "--dbtype=sqlite", "--dbpath=" + s.dir, "--confpath=" + s.dir,
		"--server=http://" + s.machines[0].App(), "--scriptpath=", "--pass=" + password, "Wiki", "Admin",
	}})
	return root
}

func TestMediaWikiFPM(t *testing.T) {
	g := newGuide(t, "mediawiki")
	g.installMediaWiki()
	g.servePHP("MW_CONFIG_FILE=" + g.testdata("mediawiki/fpm.php"))
	g.browse()
	g.hides("/images/upload.php")
	g.hides("/images/deleted/photo.png")
}

func TestMediaWiki(t *testing.T) {
	s := newSite(t)
	root := s.installMediaWiki()
	s.serve(func(m *machine) agents.Program {
		return agents.Program{Path: "php", Dir: root, Args: []string{"-q", "-S", m.App()}, Env: []string{"MW_CONFIG_FILE=" + s.testdata("mediawiki/settings.php"), "DATA=" + s.dir}}
	})
	const action = "/api.php?format=json&action="
	token := func(u *user, kind string) string {
		return u.get(action + "query&meta=tokens&type=" + kind).shows(`token":"(\w+\+\\)`)
	}
	users := s.users(func(u *user) {
		u.post(action+"createaccount", "username", u.name, "password", password, "retype", password, "createreturnurl", origin, "createtoken", token(u, "createaccount")).shows("PASS")
		u.post(action+"clientlogin", "username", u.name, "password", password, "loginreturnurl", origin, "logintoken", token(u, "login")).shows("PASS")
	})
	s.acrossKill(func(round int) {
		for i, u := range users {
			text := fmt.Sprint(u.name, " wrote ", round)
			u.post(action+"edit", "title", "News", "text", text, "assertuser", u.name, "token", token(u, "csrf")).shows("Success")
			users[(i+1)%len(users)].get(action + "parse&page=News").shows(text)
		}
	})
}
