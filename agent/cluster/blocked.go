package cluster

import (
	"slices"

	"github.com/rondel-project/rondel/agent/mesh/member"
)

// onlyUDP returns the runs that respond to gossip but not at the port between agents, sorted.
func (l *links) onlyUDP() (runs []string) {
	for boot, n := range l.failures.Get() {
		if n.onlyUDP >= tcpFailures {
			runs = append(runs, boot.String())
		}
	}
	slices.Sort(runs)
	return runs
}

// blocked returns the running members that none of their watchers, at least two, can connect to (L2c).
// If that is half of the members or more, the network is at fault, and it returns none.
func (l memberList) blocked() (ids []member.ID) {
	present, reports := 0, map[string]int{}
	for _, m := range l.all {
		if m.IsPresent() {
			present++
			for _, run := range l.conditions[m.ID].OnlyUDP {
				reports[run]++
			}
		}
	}
	if len(reports) == 0 {
		return nil
	}
	for _, m := range l.all {
		if m.IsPresent() && reports[m.Boot.String()] >= max(2, min(present-1, watchedLinks)) {
			ids = append(ids, m.ID)
		}
	}
	if 2*len(ids) >= present {
		return nil
	}
	return ids
}

// IsBlocked reports whether the other members cannot connect to this agent. It then gets no responses
// to the requests that it forwards.
func (r *Roster) IsBlocked() bool { return slices.Contains(r.latest.Get().blocked(), r.self) }
