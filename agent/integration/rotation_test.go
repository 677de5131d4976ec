package agent_test

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondel-project/rondel/agent/agenttest"
	"github.com/rondel-project/rondel/agent/auth/secret"
	"github.com/rondel-project/rondel/agent/config"
)

// The secret of a cluster changes while clients write. No write fails, and agents that
// restart with their old configuration use the new secret.
func TestKeyring_rotationUnderLoad(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	old, next := secret.New(), secret.New()
	synctest.Test(t, func(t *testing.T) {
		c := agenttest.NewCluster(t, 3, agenttest.OnDisk(dir), agenttest.Configure(func(_ string, cfg *config.Runtime) {
			cfg.Join.Secrets = []secret.Secret{old}
		}))
		m1 := c.Member("m1")
		stop, ended := make(chan struct{}), make(chan int)
		go func() {
			n := 0
			defer func() { ended <- n }()
			created := m1.Create(agenttest.Attrs{"n": 0}, "")
			for {
				select {
				case <-stop:
					return
				case <-time.After(10 * time.Millisecond):
				}
				if a := c.Member([]string{"m1", "m2", "m3"}[n%3]).Incr(created.ID, "n", 1); !a.OK() {
					t.Errorf("write %d: %s", n, a)
				}
				n++
			}
		}()
		order := func(method, path string, body any, want int) {
			t.Helper()
			if a := m1.Do(method, "/v1/operator/keyring"+path, body); a.Status != want {
				t.Errorf("%s %s: %s", method, path, a)
			}
			time.Sleep(3 * time.Second)
		}
		order(http.MethodPut, "/"+next.ID(), nil, http.StatusConflict) // no member has it yet
		order(http.MethodPost, "", map[string]string{"Secret": "password"}, http.StatusBadRequest)
		order(http.MethodPost, "", map[string]string{"Secret": next.Text()}, http.StatusOK)
		order(http.MethodDelete, "/"+old.ID(), nil, http.StatusConflict) // all use it
		order(http.MethodPut, "/"+next.ID(), nil, http.StatusOK)
		order(http.MethodDelete, "/"+old.ID(), nil, http.StatusOK)
		time.Sleep(3 * time.Second)
		close(stop)
		if n := <-ended; n < 1000 {
			t.Errorf("%d writes", n)
		}
		file := filepath.Join(dir, "m2", "keyring")
		if info, err := os.Stat(file); err != nil || info.Mode().Perm() != 0o600 {
			t.Errorf("the keyring's file: %v, %v", info, err)
		}
		c.Stop("m2")
		c.Restart("m2", true)
		c.WaitHealthy(time.Minute)
		c.Stop("m3")
		c.Restart("m3", true, func(cfg *config.Runtime) { cfg.Join.Secrets = []secret.Secret{next} }) // also in their files
		c.WaitHealthy(time.Minute)
		if a := m1.Get("/v1/operator/keyring").String(); !strings.Contains(a, next.ID()) || strings.Contains(a, old.ID()) || strings.Contains(a, next.Text()) {
			t.Errorf("keyring: %s", a)
		}
	})
}
