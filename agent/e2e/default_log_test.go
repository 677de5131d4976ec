package e2e

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
)

// hasLogged fails unless the agent's log of sessions contains a text.
func (n *node) hasLogged(text string) error {
	files, _ := filepath.Glob(filepath.Join(n.dataDir(), "sessions", "log-*", "*.wal"))
	for _, file := range files {
		if content, _ := os.ReadFile(file); bytes.Contains(content, []byte(text)) {
			return nil
		}
	}
	return errors.New("it has not")
}

func TestDefaults_keepLoginsWhenAllAreKilled(t *testing.T) {
	t.Parallel()
	for _, size := range []int{1, 3} {
		t.Run(fmt.Sprint(size), func(t *testing.T) {
			t.Parallel()
			c := unstarted(t, size).startAll(t)
			c[0].insist(t, "SET", "logout", "1")
			c[0].insist(t, "DEL", "logout")
			for _, user := range []string{"first-user", "second-user"} {
				c[0].insist(t, "SET", "login", user)
				until(t, soon, "the write is logged", func(context.Context) error { return c[0].hasLogged(user) })
				c.killAll(t)
				c.startAll(t)
				c[size-1].wantKeys(t, fmt.Sprintf("[%q <nil>]", user), "login", "logout")
			}
		})
	}
}
