//go:build apps

package apps

import (
	"testing"

	"github.com/rondel-project/rondel/internal/agents"
)

func TestLaravel(t *testing.T) {
	s := newSite(t)
	s.serve(func(m *machine) agents.Program {
		return agents.Program{Path: "php", Args: []string{"-S", m.App(), s.testdata("laravel/app.php")}}
	})
	users := s.users(loginByName)
	for _, u := range users {
		u.post("/put-many").shows("true")
		u.post("/lock").shows("true")
	}
	s.acrossKill(func(round int) {
		for _, u := range users {
			u.get("/many").shows("tea,milk")
			u.post("/lock").shows("false")
			u.post("/release").shows("true")
			u.post("/lock").shows("true")
			u.post("/add-tagged").shows("true")
			u.post("/add-tagged").shows("false")
			u.post("/flush-tag").shows("true")
			u.useHalfOfLimit(round)
		}
	})
	users[0].post("/flush").shows("true")
	for _, u := range users {
		u.get("/many").shows(`^","$`)
		u.post("/put-many").shows("true")
		u.get("/many").shows("tea,milk")
	}
}
