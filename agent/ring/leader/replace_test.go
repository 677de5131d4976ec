package leader

import (
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/rondel-project/rondel/agent/mesh/member"
)

// Members move to any addresses, also to each other's and to that of a dead voter.
func TestNextStep_followsAddresses(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		e := electorate(4)
		e.Servers = play(t, electorate(3))
		for i, to := range rapid.Permutation([]int{1, 2, 3, 4, 5}).Draw(t, "addresses")[:4] {
			e.Table.Members[i].Addr = at(to)
		}
		dead := id(rapid.IntRange(3, 5).Draw(t, "dead"))
		e.Alive, e.Absent = func(x member.ID) bool { return x != dead }, func(x member.ID) bool { return x == dead }
		got := slices.DeleteFunc(play(t, e), func(s Server) bool { return s.ID == dead })
		if voters(got) != 3 || slices.ContainsFunc(got, func(s Server) bool { return s.Addr != e.Table.ByID(s.ID).Addr }) {
			t.Fatalf("%v", got)
		}
	})
}

func TestNextStep_stoppedMembersKeepNoVote(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		size := rapid.SampledFrom([]int{1, 3, 4, 5, 7}).Draw(t, "size")
		e, stopped := electorate(size), map[member.ID]bool{}
		e.Absent = func(x member.ID) bool { return stopped[x] }
		for n := size + 1; n <= size+20; n++ {
			e.Table = electorate(n).Table
			e.Servers = play(t, e)
			living := slices.DeleteFunc(slices.Clone(e.Servers), func(s Server) bool { return stopped[s.ID] })
			stopped[rapid.SampledFrom(living).Draw(t, "stops").ID] = true
			e.Servers = play(t, e)
			if step, _ := NextStep(e); step.Kind == StepTransfer {
				e.Self = e.Servers[slices.IndexFunc(e.Servers, func(s Server) bool { return s.Voter && !stopped[s.ID] })].ID
				e.Servers = play(t, e)
			}
			working := voters(slices.DeleteFunc(slices.Clone(e.Servers), func(s Server) bool { return stopped[s.ID] }))
			kept := 0
			if size == 4 { // with the new machine they were five, of which one may be restarting
				kept = 1
			}
			if working < VoterCount(size) || voters(e.Servers) != working+kept {
				t.Fatalf("%v, stopped: %v", e.Servers, stopped)
			}
		}
	})
}

func TestNextStep_noZoneHasTheMajority(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		zones := rapid.Permutation([]rune("abcabcabc")[:rapid.IntRange(3, 9).Draw(t, "members")]).Draw(t, "zones")
		e := electorate(1)
		for n := range zones {
			e.Table = electorate(n + 1).Table
			for i := range e.Table.Members {
				e.Table.Members[i].Zone = string(zones[i])
			}
			for _, ready := range []bool{false, true} {
				e.Ready = func(member.ID) bool { return ready }
				e.Servers = play(t, e)
			}
		}
		for _, zone := range zones {
			left := slices.DeleteFunc(slices.Clone(e.Servers), func(s Server) bool { return e.Table.ByID(s.ID).Zone == string(zone) })
			if voters(left) <= voters(e.Servers)/2 {
				t.Fatalf("no majority without %c: %v", zone, e.Servers)
			}
		}
	})
}
