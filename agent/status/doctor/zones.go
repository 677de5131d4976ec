package doctor

import (
	"fmt"
	"maps"
	"slices"

	"github.com/rondel-project/rondel/agent/config"
	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/proxy/route"
	"github.com/rondel-project/rondel/api"
)

const setZone = "set zone to the machine's availability zone, rack or hypervisor, and restart one agent at a time"

// preferredZone warns of routes that prefer a zone which this agent does not have.
func (f *findings) preferredZone(cfg *config.Runtime) {
	for i := range cfg.Routes {
		if r := &cfg.Routes[i]; r.Prefer == route.PreferZone && cfg.Node.Zone == "" {
			f.warn("zones", fmt.Sprintf(`route %s has prefer = "zone", but %s has no zone, so it uses all instances alike`, r.Name, cfg.Node.Name), setZone)
		}
	}
}

// zones warns if only some members have a zone, or if the loss of one zone would leave no majority of the voters.
func (f *findings) zones(members []api.Member, voters []member.ID) {
	var without, failed []string
	all, alive, votes := layout{}, layout{}, layout{}
	for _, m := range members {
		switch isAlive := m.Status == member.Alive.String(); {
		case isAlive && m.Zone == "":
			without = append(without, m.Name)
		case isAlive:
			all.add(m)
			alive.add(m)
		case m.Status == member.Failed.String() && m.Zone != "":
			all.add(m)
			failed = append(failed, m.Name)
		}
		if m.Zone != "" && slices.Contains(voters, member.ID(m.ID)) {
			votes.add(m)
		}
	}
	switch crowded := votes.largest(); {
	case all.size()+len(without) < 2: // there is nothing to spread
	case len(all) == 0:
		f.pass("zones", "no member has a zone; set zone if machines can fail together, as in one rack or on one hypervisor")
	case len(without) > 0: // advice on the votes would be a guess
		f.warn("zones", "only some members have a zone: it is missing on "+member.List(without), setZone)
	case len(voters) == 0: // the check of the cluster says why
	case len(votes[crowded]) > len(voters)/2:
		text := fmt.Sprintf("zone %s has %d of %d voters (%s): if it fails, the cluster has no leader", crowded, len(votes[crowded]), len(voters), member.List(votes[crowded]))
		f.warn("zones", text, spreadAdvice(all, alive, failed))
	default:
		f.pass("zones", "none of the %d zones has most of the voters", len(all))
	}
}

// spreadAdvice says what the leader needs to spread the votes so that no zone has most of them.
func spreadAdvice(all, alive layout, failed []string) string {
	const witness = "; an agent with witness = true is enough, and stores no sessions"
	n := all.lacks()
	add := fmt.Sprintf("add %d agents", n)
	if n == 1 {
		add = "add an agent"
	}
	switch {
	case alive.lacks() == 0:
		return "wait until the leader has spread the votes: `rondel health -wait`"
	case n == 0:
		return "start " + member.List(failed) + " again"
	case len(all) == 1: // witnesses would leave all sessions in this zone
		return add + ", spread over two other zones; or, if you use only one site, set zone to each machine's rack or hypervisor"
	case len(all) == 2:
		return add + " in a third zone" + witness
	}
	return add + " outside zone " + all.largest() + witness
}

// layout has the names of members by their zone.
type layout map[string][]string

func (l layout) add(m api.Member) { l[m.Zone] = append(l[m.Zone], m.Name) }

func (l layout) size() (n int) {
	for _, names := range l {
		n += len(names)
	}
	return n
}

// largest returns the zone with most members, or "" if there is none.
func (l layout) largest() (zone string) {
	for _, z := range slices.Sorted(maps.Keys(l)) {
		if len(l[z]) > len(l[zone]) {
			zone = z
		}
	}
	return zone
}

// lacks returns how many members must be added until no zone needs to have most of the voters. That takes
// three zones. From five members on there are five voters (leader.VoterCount), of which three must be outside each zone.
func (l layout) lacks() int {
	n := max(3-len(l), 0)
	if l.size()+n >= 5 {
		n = max(n, 3-(l.size()-len(l[l.largest()])))
	}
	return n
}
