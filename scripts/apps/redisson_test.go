//go:build apps

package apps

import (
	"strconv"
	"testing"

	"github.com/rondel-project/rondel/internal/agents"
)

// Redisson's scripts use several keys with one hash tag, and publish.
func TestRedisson(t *testing.T) {
	s := newSite(t)
	s.serve(func(*machine) agents.Program {
		return agents.Program{Path: "java", Args: []string{"-XX:TieredStopAtLevel=1", "-cp", *installed + "/redisson/*", s.testdata("redisson/App.java")}}
	})
	users, count := s.users(loginByName), 0
	s.acrossKill(func(round int) {
		for _, u := range users {
			count += 4
			u.post("/count-under-lock").shows("^" + strconv.Itoa(count) + "$")
			u.useHalfOfLimit(round)
		}
	})
}
