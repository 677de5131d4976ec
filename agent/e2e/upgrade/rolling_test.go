package upgrade

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/rondel-project/rondel/agent/backend/sqltest"
	"github.com/rondel-project/rondel/agent/member"
	"github.com/rondel-project/rondel/internal/agents"
	"github.com/rondel-project/rondel/internal/needtest"
)

// user has a cart in the shop and a counter at the Redis port. Each step adds one to both.
type user struct {
	key, cookie string
	items       int
}

func (u *user) step(a *agents.Agent) error {
	u.items++
	if page, err := visit(a, http.MethodPost, &u.cookie); err != nil || !strings.HasPrefix(page, fmt.Sprint(u.items, " items")) {
		return fmt.Errorf("the proxy of %s: %q, %v; want %d items", a.Name, page, err, u.items)
	}
	if n, err := command(a, "HINCRBY "+u.key+" items 1"); err != nil || n != fmt.Sprint(u.items) {
		return fmt.Errorf("the Redis port of %s: %q, %v; want %d", a.Name, n, err, u.items)
	}
	return nil
}

// replace restarts agent i with a binary, while the users keep asking the other two.
func (s *site) replace(i int, binary string, users []user) {
	s.t.Helper()
	ctx, cancel := context.WithCancel(s.t.Context())
	var load sync.WaitGroup
	defer load.Wait()
	defer cancel()
	for k := range users {
		load.Go(func() {
			for u := &users[k]; ctx.Err() == nil && !s.t.Failed(); <-time.After(100 * time.Millisecond) {
				if err := u.step(s.Cluster[(i+1+u.items%2)%3]); err != nil {
					s.t.Errorf("while %s is replaced by %s: %v", s.Cluster[i].Name, binary, err)
				}
			}
		})
	}
	s.stop(s.Cluster[i])
	s.start(binary, s.Cluster[i])
}

func (s *site) stepAll(users []user) {
	s.t.Helper()
	for k := range users {
		for _, a := range s.Cluster {
			must(s.t, users[k].step(a))
		}
	}
}

// checkKeysWithoutExpiry writes enough keys for each member to own some, and reads them at an agent of the release.
func (s *site) checkKeysWithoutExpiry(upgraded, old *agents.Agent) {
	s.t.Helper()
	for n := range 12 {
		key := fmt.Sprint("kept", n)
		_, err := command(upgraded, "SET "+key+" v")
		must(s.t, err)
		if ttl, err := command(old, "TTL "+key); err != nil || ttl != "-1" {
			s.t.Errorf("TTL %s: %q, %v; want -1", key, ttl, err)
		}
		if _, err := old.API.Sessions().Get(s.t.Context(), "key:0:"+key); err != nil {
			s.t.Errorf("the API of %s: %v", old.Name, err)
		}
	}
}

func inDatabase(t *testing.T, kind string) string {
	if kind == "postgres" {
		needtest.Program(t, "postgres", "postgresql")
	} else {
		needtest.Program(t, "mariadbd", "mariadb-server-core mariadb-client-core")
	}
	server, err := sqltest.Start(kind, sqltest.Unsafe(kind))
	must(t, err)
	t.Cleanup(server.Close)
	dsn, err := server.Database("shop")
	must(t, err)
	return fmt.Sprintf("session {\n backend = \"sql\"\n sql { dsn = %q }\n}", dsn)
}

func TestRollingUpgrade(t *testing.T) {
	t.Parallel()
	for name, config := range map[string]string{"memory": "", "disk": onDisk, "file": inFiles, "postgres": "", "mysql": ""} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			old := release(t, lastRelease)
			if name == "postgres" || name == "mysql" {
				config = inDatabase(t, name)
			}
			s := newSite(t, 3, config)
			s.start(old, s.Cluster...)
			users := make([]user, 12)
			for k := range users {
				users[k].key = fmt.Sprint("user", k)
			}
			s.stepAll(users)

			s.replace(0, program, users)
			s.replace(1, program, users)
			if format := s.format(s.Cluster[0]); format != "2" {
				t.Fatalf("the format is %q before the last agent is upgraded", format)
			}
			if out, err := exec.Command(program, "health", "-wait", "-http-addr="+s.Cluster[0].Place.HTTP()).CombinedOutput(); !strings.Contains(string(out), "upgraded or have left: m3.") {
				t.Errorf("health does not name the last agent: %v\n%s", err, out)
			}
			s.checkKeysWithoutExpiry(s.Cluster[0], s.Cluster[2])
			s.replace(0, old, users) // rolled back
			if log := s.Cluster[0].Tail(1000); strings.Contains(log, "damaged") {
				t.Errorf("the release cannot read what this build wrote:\n%s", log)
			}
			s.replace(2, program, users)
			s.replace(0, program, users)
			for _, a := range s.Cluster {
				s.await("the newest format at "+a.Name, func() bool { return s.format(a) == fmt.Sprint(member.NewestProtocol) })
			}
			s.stepAll(users)

			s.stop(s.Cluster[0]) // too late for a rollback, which must cost nothing
			before := digest(t, s.path("m1"))
			s.failToStart(old, s.Cluster[0], "a newer version of rondel")
			if !maps.Equal(before, digest(t, s.path("m1"))) {
				t.Error("the release has changed the data directory")
			}
			s.start(program, s.Cluster[0])
			if config != "" {
				s.kill()
				s.start(program, s.Cluster...)
			}
			s.stepAll(users)
		})
	}
}

func TestMismatch_lastReleaseJoinsAnUpgradedCluster(t *testing.T) {
	t.Parallel()
	old := release(t, lastRelease)
	s := newSite(t, 3, "")
	s.start(program, s.Cluster...)
	late := s.Cluster[2]
	s.stop(late)
	late.Path, late.Args = old, append(late.Args, "-node=m4", "-join="+s.Cluster[0].Place.Gossip(), "-data-dir="+t.TempDir())
	must(t, late.Start())
	for _, a := range []*agents.Agent{s.Cluster[0], late} {
		s.await("the mismatch in the log of "+a.Name, func() bool { return strings.Contains(a.Tail(100), "m4 speaks 2: upgrade m4") })
	}
}

func TestMismatch_firstRelease(t *testing.T) {
	t.Parallel()
	binary := release(t, firstRelease)
	for _, encrypts := range []bool{true, false} {
		s := newSite(t, 2, "")
		old, upgraded := s.Cluster[0], s.Cluster[1]
		if !encrypts {
			old.Args = old.Args[:len(old.Args)-1] // without the configuration file
		}
		s.launch(binary, old)
		s.launch(program, upgraded)
		s.await("the mismatch in health and logs", func() bool {
			h, err := upgraded.API.Health().Agent(t.Context())
			return err == nil && strings.Contains(strings.Join(h.Reasons, "; "), "it speaks protocol 1") && strings.Contains(upgraded.Tail(100), "refused an agent")
		})
		if log := upgraded.Tail(100); strings.Contains(log, "another secret") || !strings.Contains(log, "version mismatch") {
			t.Errorf("the log blames something else:\n%s", log)
		}
	}
}
