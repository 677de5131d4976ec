package upgrade

import (
	"context"
	"fmt"
	"strings"
	"syscall"
	"testing"

	"github.com/rondel-project/rondel/agent/mesh/member"
)

// What an agent says when it meets a release that is too old.
const (
	bothWays = "upgrade it to 7944fcee first, one agent at a time; or stop all its agents"
	onlyStop = "stop all agents, then upgrade them"
)

// An operator first tries one agent at a time, and then follows the advice.
func TestFullStop(t *testing.T) {
	t.Parallel()
	for _, from := range []struct {
		release  string
		protocol member.Protocol
		advice   string
		stores   []string
	}{
		{release1, member.Protocol1, onlyStop, []string{"disk"}},
		{release2, member.Protocol2, bothWays, []string{"disk", "postgres"}},
		{release3, member.Protocol3, bothWays, []string{"memory", "disk", "refuse", "file"}},
	} {
		for _, store := range from.stores {
			t.Run(from.release+"-"+store, func(t *testing.T) {
				t.Parallel()
				old := release(t, from.release)
				s := newSite(t, 3, store)
				s.start(old, s.Cluster...)
				users := s.newUsers(from.protocol)
				s.awaitJoinedOnDisk()
				s.stop(s.Cluster[0])
				s.changesNothing(program, s.Cluster[0], from.advice)
				s.start(old, s.Cluster[0])
				s.stepAll(users)

				s.signalAll(syscall.SIGTERM)
				s.start(program, s.Cluster...)
				s.stepAll(users)
				s.awaitFormat(member.NewestProtocol)
				s.stopAll() // the next start reads old and new records
				s.start(program, s.Cluster...)
				s.stepAll(users)
			})
		}
	}
}

func TestFullStop_release2ExportsFirst(t *testing.T) {
	t.Parallel()
	old := release(t, release2)
	s := newSite(t, 3, "memory")
	s.start(old, s.Cluster...)
	users := s.newUsers(member.Protocol2)
	s.awaitJoinedOnDisk()
	s.run("session", "export", "export")
	s.signalAll(syscall.SIGTERM)
	s.start(program, s.Cluster...)
	s.run("session", "import", "export")
	s.stepAll(users)
}

func TestFullStop_waitsForNoAbsentMember(t *testing.T) {
	t.Parallel()
	old := release(t, release3)
	s := newSite(t, 3, "disk")
	s.start(old, s.Cluster...)
	users := s.newUsers(member.Protocol3)
	s.awaitJoinedOnDisk()
	s.signalAll(syscall.SIGKILL)
	s.launch(program, s.Cluster[0])
	s.launch(program, s.Cluster[1])
	s.awaitFormat(member.NewestProtocol)

	late := s.Cluster[2]
	s.launch(old, late) // its machine was off, and has the old release
	s.await("the advice in the log of m3", func() bool { return strings.Contains(late.Tail(100), bothWays) })
	s.stop(late)
	s.start(program, late)
	s.stepAll(users)
}

// Until a majority runs this build, the first agent can return to its release.
func TestFullStop_theOthersStartWithTheOldRelease(t *testing.T) {
	t.Parallel()
	for _, f := range []fixture{{release2, "disk", 3}, {release3, "memory", 3}} {
		t.Run(f.name(), func(t *testing.T) {
			t.Parallel()
			old := release(t, f.release)
			s := newSite(t, f.members, f.store)
			s.start(old, s.Cluster...)
			users := s.newUsers(member.Protocol2)
			s.awaitJoinedOnDisk()
			s.signalAll(syscall.SIGTERM)
			first, format := s.Cluster[0], s.format(s.Cluster[0])
			s.launch(program, first)
			s.awaitReason(first, "serves no sessions until a majority of the voters runs this version")
			s.launch(old, s.Cluster[1])
			s.launch(old, s.Cluster[2])
			s.awaitReason(first, bothWays)
			s.await("a leader among the others", func() bool {
				leader, err := s.Cluster[1].API.Status().Leader(t.Context())
				return err == nil && leader != ""
			})
			s.stop(first)
			if now := s.format(first); now != format && now != "2" { // no file means 2
				t.Errorf("the format has changed from %q to %q", format, now)
			}
			s.start(old, first)
			s.stepAll(users)
			if log := first.Tail(1000); strings.Contains(log, "damaged") || strings.Contains(log, "not loaded") {
				t.Errorf("the release cannot read its data:\n%s", log)
			}
		})
	}
}

// The previous release is too old, too, for as long as its cluster speaks an earlier protocol.
func TestMismatch_unfinishedUpgradeToThePreviousRelease(t *testing.T) {
	t.Parallel()
	old, between := release(t, release3), release(t, previous)
	s := newSite(t, 3, "memory")
	s.start(old, s.Cluster...)
	users := s.newUsers(member.Protocol3)
	s.replace(0, between, users)
	s.replace(1, between, users)
	s.stop(s.Cluster[2]) // only agents of the previous release run now
	late := s.Cluster[2]
	s.changesNothing(program, late, bothWays)

	args := late.Args
	late.Args = append(late.Args, "-node=m4", "-data-dir="+t.TempDir())
	s.launch(program, late)
	s.awaitReason(late, bothWays)
	s.stop(late)
	late.Args = args
	s.start(between, late)
	s.awaitFormat(member.OldestProtocol) // m4 would delay that if it had become a member
	s.stepAll(users)
}

func TestMismatch_newAgentMeetsAnOldCluster(t *testing.T) {
	t.Parallel()
	for _, from := range []string{release2, release3} {
		t.Run(from, func(t *testing.T) {
			t.Parallel()
			old := release(t, from)
			s := newSite(t, 2, "memory")
			for _, a := range s.Cluster {
				a.Args = append(a.Args, "-bootstrap-expect=1")
			}
			first, late := s.Cluster[0], s.Cluster[1]
			late.Args = append(late.Args, "-bootstrap-expect=0")
			s.launch(old, first)
			ctx, cancel := context.WithTimeout(t.Context(), patience)
			defer cancel()
			must(t, s.AwaitHealthy(ctx))
			s.launch(program, late)
			s.awaitReason(late, bothWays)
			if members, err := first.API.Agent().Members(ctx); err != nil || len(members) != 1 {
				t.Errorf("the old cluster has the members %v: %v", members, err)
			}
		})
	}
}

func TestMismatch_oldAgentJoinsAnUpgradedCluster(t *testing.T) {
	t.Parallel()
	s := newSite(t, 3, "memory")
	s.start(program, s.Cluster...)
	late := s.Cluster[2]
	for i, from := range []struct{ release, speaks string }{{release2, "2"}, {release3, "2 to 3"}, {release4, "2 to 4"}} {
		s.stop(late)
		name := fmt.Sprint("old", i)
		late.Args = append(late.Args, "-node="+name, "-data-dir="+t.TempDir())
		s.launch(release(t, from.release), late)
		want := fmt.Sprintf("%s speaks %s: upgrade %[1]s", name, from.speaks)
		s.await("the mismatch in both logs", func() bool {
			return strings.Contains(late.Tail(100), want) && (i > 0 || strings.Contains(s.Cluster[0].Tail(100), want))
		})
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
