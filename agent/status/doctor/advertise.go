package doctor

import (
	"slices"

	"github.com/rondel-project/rondel/agent/config"
	"github.com/rondel-project/rondel/agent/mesh/gossip"
	"github.com/rondel-project/rondel/agent/status/verdict"
)

// HasMetOthers reports whether gossip has heard of another agent in this run. Members that it knows only from the
// last table have no version.
func HasMetOthers(g *gossip.Gossip) bool {
	self := g.Self().ID
	return slices.ContainsFunc(g.Members(), func(m gossip.Member) bool { return m.ID != self && m.Version != "" })
}

// AddressProblem implements httpapi.Doctor.
func (d *Doctor) AddressProblem() string { return AddressProblem(d.Config(), d.Gossip, d.Verdict) }

// AddressProblem says why the advertised address may be what keeps an agent from the others; "" if it is not.
func AddressProblem(cfg *config.Runtime, g *gossip.Gossip, health func() verdict.Verdict) string {
	if cfg.Address.Warning == "" || HasMetOthers(g) {
		return ""
	}
	if rejected, _ := g.JoinErrors(); len(rejected) > 0 { // another agent has responded
		return ""
	}
	if v := health(); g.Self().Cluster != [16]byte{} && v.Passes(verdict.Leader) && v.Passes(verdict.Members) { // a cluster of one
		return ""
	}
	return cfg.Address.Warning
}

// address reports a problem with the advertised address. It explains the connections that have failed, so they get its advice.
func (f *findings) address(problem string) {
	if problem == "" {
		return
	}
	for i := range *f {
		if one := &(*f)[i]; one.Advice != "" && slices.Contains([]string{"tcp", "udp", "proxy"}, one.Check) {
			one.Advice = "solve the problem with this machine's address first"
		}
	}
	f.fail("address", problem, config.AddressAdvice)
}
