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

	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/internal/agents"
)

// user has a cart in the shop, and keys at the Redis port. Each step adds one item to all of them,
// and logs in, renews the login or logs out.
type user struct {
	key, cookie string
	items       int
	scripts     bool // it also uses what Protocol3 adds
}

func (u *user) step(a *agents.Agent) error {
	u.items++
	if page, err := visit(a, http.MethodPost, &u.cookie); err != nil || !strings.HasPrefix(page, fmt.Sprint(u.items, " items")) {
		return fmt.Errorf("the proxy of %s: %q, %v; want %d items", a.Name, page, err, u.items)
	}
	n := fmt.Sprint(u.items)
	steps := [][2]string{
		{"HINCRBY KEY items 1", n},
		[][2]string{{"DEL KEY:login", "1"}, {"SET KEY:login ada EX 3600 NX", "OK"}, {"EXPIRE KEY:login 3600", "1"}}[u.items%3],
		{"EXISTS KEY:login", fmt.Sprint(min(u.items%3, 1))},
	}
	if u.scripts {
		steps = append(steps,
			[2]string{"EVAL return(redis.call('RPUSH',KEYS[1],'x')) 1 KEY:list", n},
			[2]string{"MULTI; SADD KEY:set " + n + "; SCARD KEY:set; EXEC", "[1 " + n + "]"})
	}
	for _, step := range steps {
		line := strings.ReplaceAll(step[0], " KEY", " "+u.key)
		if got, err := command(a, line); err != nil || got != step[1] {
			return fmt.Errorf("%s at %s: %q, %v; want %s", line, a.Name, got, err, step[1])
		}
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

func TestRollingUpgrade(t *testing.T) {
	t.Parallel()
	for _, from := range []struct {
		release  string
		protocol member.Protocol
		stores   []string
	}{
		{release2, member.Protocol2, []string{"memory", "disk", "file", "postgres", "mysql"}},
		{release3, member.Protocol3, []string{"memory", "disk", "file"}}, // a database gets the same records as a file
	} {
		for _, store := range from.stores {
			t.Run(from.release+"-"+store, func(t *testing.T) {
				t.Parallel()
				old := release(t, from.release)
				newSite(t, 3, store).upgrade(old, from.protocol)
			})
		}
	}
}

// upgrade starts the site with the binary of a release, and replaces that by this build. On the way it rolls back.
func (s *site) upgrade(old string, protocol member.Protocol) {
	t, switches := s.t, protocol < member.NewestProtocol
	s.start(old, s.Cluster...)
	users := make([]user, 12)
	for k := range users {
		users[k] = user{key: fmt.Sprint("user", k), scripts: protocol >= member.Protocol3}
	}
	s.stepAll(users)

	s.replace(0, program, users)
	s.replace(1, program, users)
	if format := s.format(s.Cluster[0]); format != fmt.Sprint(protocol) {
		t.Fatalf("the format is %q before the last agent is upgraded", format)
	}
	out, err := exec.Command(program, "health", "-wait", "-http-addr="+s.Cluster[0].Place.HTTP()).CombinedOutput()
	if strings.Contains(string(out), "upgraded or have left: m3.") != switches {
		t.Errorf("health names the last agent if, and only if, the protocol is to change: %v\n%s", err, out)
	}
	s.checkKeysWithoutExpiry(s.Cluster[0], s.Cluster[2])
	s.replace(0, old, users) // rolled back
	if s.store == "memory" && protocol >= member.Protocol3 {
		s.stopAll()
		s.start(old, s.Cluster...) // m2 reads what this build has saved
		if log := s.Cluster[1].Tail(1000); !strings.Contains(log, "saved sessions loaded") || strings.Contains(log, "saved sessions are not loaded") {
			t.Errorf("the release cannot read what this build has saved:\n%s", log)
		}
		s.replace(1, program, users)
	}
	if log := s.Cluster[0].Tail(1000); strings.Contains(log, "damaged") {
		t.Errorf("the release cannot read what this build wrote:\n%s", log)
	}
	s.replace(2, program, users)
	s.replace(0, program, users)
	for _, a := range s.Cluster {
		s.await("the newest format at "+a.Name, func() bool { return s.format(a) == fmt.Sprint(member.NewestProtocol) })
	}
	s.stepAll(users)

	if switches {
		s.stop(s.Cluster[0]) // too late for a rollback, which must cost nothing
		before := digest(t, s.path("m1"))
		s.failToStart(old, s.Cluster[0], "a newer version of rondel")
		if !maps.Equal(before, digest(t, s.path("m1"))) {
			t.Error("the release has changed the data directory")
		}
		s.start(program, s.Cluster[0])
	}
	if s.store != "memory" {
		s.stopAll()
		s.start(program, s.Cluster...)
	}
	s.stepAll(users)
}

func TestMismatch_release2JoinsAnUpgradedCluster(t *testing.T) {
	t.Parallel()
	old := release(t, release2)
	s := newSite(t, 3, "memory")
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
	binary := release(t, release1)
	for _, encrypts := range []bool{true, false} {
		s := newSite(t, 2, "memory")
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
