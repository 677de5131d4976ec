//go:build apps

package apps

import (
	"net/http"
	"testing"

	"github.com/rondel-project/rondel/internal/agents"
)

func TestExpress(t *testing.T) {
	s := newSite(t)
	s.serve(s.node)
	testRateLimit(s)
}

func TestFlask(t *testing.T) {
	for _, strategy := range []string{"fixed-window", "moving-window", "sliding-window-counter"} {
		t.Run(strategy, func(t *testing.T) {
			s := newSite(t)
			s.serve(func(*machine) agents.Program {
				return agents.Program{Path: "python3", Args: []string{"-S", s.testdata("flask/app.py"), strategy}, Env: []string{"PYTHONPATH=" + *installed + "/flask"}}
			})
			testRateLimit(s)
		})
	}
}

func (s *site) node(*machine) agents.Program {
	return agents.Program{Path: "node", Args: []string{s.testdata("node/app.cjs")}, Env: []string{"NODE_PATH=" + *installed + "/node/node_modules"}}
}

func loginByName(u *user) {
	u.post("/limited").status(http.StatusUnauthorized)
	u.post("/login", "name", u.name).shows(u.name)
}

// testRateLimit checks that each user gets exactly ten requests, half of them after the kill.
func testRateLimit(s *site) {
	users := s.users(loginByName)
	s.acrossKill(func(round int) {
		for _, u := range users {
			u.useHalfOfLimit(round)
		}
	})
}

func (u *user) useHalfOfLimit(round int) {
	for range 5 {
		u.post("/limited").shows(u.name)
	}
	if round == 2 {
		u.post("/limited").status(http.StatusTooManyRequests)
	}
}
