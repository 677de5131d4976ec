package doctor

import (
	"fmt"
	"strings"
	"testing"

	"github.com/rondel-project/rondel/agent/config"
	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/proxy/route"
	"github.com/rondel-project/rondel/agent/ring/leader"
	"github.com/rondel-project/rondel/api"
)

func TestZones(t *testing.T) {
	t.Parallel()
	// A word is a member: its zone or "-", then * if it votes, ! if it has failed, and ~ if it has left.
	for members, want := range map[string]string{
		"a*":               "",
		"-*":               "",
		"-* -* -*":         "passing: no member has a zone",
		"a* b* c*":         "passing: none of the 3 zones",
		"a* a b* c*":       "passing: none of the 3 zones",
		"a* a* a b* b* c*": "passing: none of the 3 zones",
		"a* b* c* -~ -!":   "passing: none of the 3 zones",
		"a a b":            "", // the voters are unknown
		"a* -* b* -":       "warning: only some members have a zone: it is missing on m2 and m4 -> set zone",
		"a* a* b*":         "warning: zone a has 2 of 3 voters (m1 and m2): if it fails, the cluster has no leader -> add an agent in a third zone; an agent with witness",
		"a b*":             "zone b has 1 of 1 voters (m2): if it fails, the cluster has no leader -> add an agent in a third zone",
		"a* a":             "-> add 2 agents, spread over two other zones; or",
		"a* a* a*":         "-> add 3 agents, spread over two other zones; or",
		"a* a* a b*":       "-> add 2 agents in a third zone",
		"a* a* a* b* b* b": "-> add an agent in a third zone",
		"a* b* b* b* c*":   "zone b has 3 of 5 voters (m2, m3 and m4): if it fails, the cluster has no leader -> add an agent outside zone b",
		"a* a* b* c":       "-> wait until the leader has spread the votes",
		"a* a* b* c!":      "-> start m4 again",
		"a* a* b* c~":      "-> add an agent in a third zone",
	} {
		var list []api.Member
		var voters []member.ID
		for n, word := range strings.Fields(members) {
			m := api.Member{ID: fmt.Sprint(n), Name: fmt.Sprint("m", n+1), Zone: strings.Trim(word, "-*!~"), Status: "alive"}
			switch word[len(word)-1] {
			case '*':
				voters = append(voters, member.ID(m.ID))
			case '!':
				m.Status = "failed"
			case '~':
				m.Status = "left"
			}
			list = append(list, m)
		}
		var f findings
		f.zones(list, voters)
		got := ""
		for _, one := range f {
			got += fmt.Sprintf("%s: %s -> %s", one.Status, one.Text, one.Advice)
		}
		if !strings.Contains(got, want) || len(f) != min(len(want), 1) {
			t.Errorf("%s: got %q, want %q", members, got, want)
		}
	}
}

// The advice names the fewest members with which the votes can be spread.
func TestLayout_lacks(t *testing.T) {
	t.Parallel()
	var canSpread func(sizes [4]int, more int) bool
	canSpread = func(sizes [4]int, more int) bool {
		voters, room := leader.VoterCount(sizes[0]+sizes[1]+sizes[2]+sizes[3]), 0
		for z, size := range sizes {
			room += min(size, voters/2)
			grown := sizes
			if grown[z]++; more > 0 && canSpread(grown, more-1) {
				return true
			}
		}
		return room >= voters
	}
	for n := 1; n < 6*6*6*6; n++ {
		sizes, l := [4]int{n % 6, n / 6 % 6, n / 36 % 6, n / 216}, layout{}
		for z, size := range sizes {
			for range size {
				l.add(api.Member{Zone: fmt.Sprint(z)})
			}
		}
		if more := l.lacks(); !canSpread(sizes, more) || more > 0 && canSpread(sizes, more-1) {
			t.Errorf("zones of %v lack %d members", sizes, more)
		}
	}
}

func TestPreferredZone(t *testing.T) {
	t.Parallel()
	cfg := &config.Runtime{Routes: []route.Route{{Name: "shop", Prefer: route.PreferZone}, {Name: "blog", Prefer: route.PreferLocal}}}
	for zone, want := range map[string]int{"": 1, "a": 0} {
		var f findings
		cfg.Node.Zone = zone
		if f.preferredZone(cfg); len(f) != want || want > 0 && !strings.HasPrefix(f[0].Text, "route shop ") {
			t.Errorf("in zone %q: %+v", zone, f)
		}
	}
}
