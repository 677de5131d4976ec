//go:build apps

package apps

import (
	"net/http"
	"testing"

	"github.com/rondel-project/rondel/internal/agents"
)

// The scripts of python-redis-lock use two keys without a hash tag, and KEYS.
func TestPythonRedisLock(t *testing.T) {
	s := newUnshardedSite(t)
	s.serve(func(*machine) agents.Program {
		return agents.Program{Path: "python3", Args: []string{"-S", s.testdata("flask/lock.py")}, Env: []string{"PYTHONPATH=" + *installed + "/python-redis-lock"}}
	})
	owner, other := "/first", "/second"
	users := s.users(func(u *user) {
		u.post("/login", "name", u.name).shows(u.name)
		u.post(owner + "/acquire").shows("True")
	})
	s.acrossKill(func(int) {
		for _, u := range users {
			u.post(other + "/acquire").shows("False")
			u.post(other + "/release").shows("False")
			u.post(owner + "/release").shows("True")
			u.post(other + "/acquire").shows("True")
		}
		owner, other = other, owner
	})
	users[0].post("/reset-all").status(http.StatusOK)
	for _, u := range users {
		u.post(other + "/acquire").shows("True")
	}
}
