package leader

import (
	"slices"

	"github.com/rondel-project/rondel/agent/mesh/member"
)

// readdress gives a server the address that the table has for it.
func (p *poll) readdress() (Step, bool) {
	for _, s := range slices.Concat(p.voters, p.absent, p.spare) {
		if m := p.Table.ByID(s.ID); m.Addr != "" && m.Addr != s.Addr && p.Alive(s.ID) {
			return Step{StepReaddress, Server{s.ID, m.Addr, s.Voter}}, true
		}
	}
	return Step{}, false
}

// freeAddress returns the step that has to come before one whose address another server has, or
// else the step itself. Raft rejects duplicate addresses. The other server keeps its vote, since
// it may only have moved, and Raft finds it by gossip.
func (p *poll) freeAddress(next Step) Step {
	for _, s := range p.Servers {
		if s.ID != next.Server.ID && s.Addr == next.Server.Addr {
			return Step{StepReaddress, Server{s.ID, noAddress(s.ID), s.Voter}}
		}
	}
	return next
}

// noAddress returns a unique placeholder for an address. It has no port, so nobody can dial it.
func noAddress(id member.ID) string { return "unknown-" + string(id) }
