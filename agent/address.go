package agent

import (
	"net/netip"
	"sync/atomic"

	"github.com/rondel-project/rondel/agent/config"
	"github.com/rondel-project/rondel/agent/status/doctor"
)

// HasMetOthers reports whether this run has had contact with another agent.
func (a *Agent) HasMetOthers() bool { return doctor.HasMetOthers(a.Cluster.Gossip) }

// AddressProblem says why the advertised address may be what keeps this agent from the others; "" if it is not.
func (a *Agent) AddressProblem() string {
	return doctor.AddressProblem(a.config.Get(), a.Cluster.Gossip, a.Status.Verdict)
}

// GuardAddress keeps the agent from its first contact while the machine has a better address than the advertised one.
// The caller must then restart the agent with that address. Call it before Run.
func (a *Agent) GuardAddress() {
	if a.config.Get().Address.Provisional {
		a.Cluster.Gossip.SetGuard(&addressGuard{agent: a})
	}
}

// addressGuard implements gossip.Guard.
type addressGuard struct {
	agent *Agent
	met   atomic.Bool
}

func (g *addressGuard) hasMet() bool {
	if !g.met.Load() && g.agent.HasMetOthers() {
		g.met.Store(true)
	}
	return g.met.Load()
}

// AllowsStream repeats the choice. The connection exists already, so the machine has the address that it needed.
func (g *addressGuard) AllowsStream(local netip.Addr) bool {
	cfg := g.agent.config.Get()
	if local == cfg.Network.Advertise || g.hasMet() {
		return true
	}
	host, err := config.ThisHost()
	if err != nil {
		return false // the join is tried again
	}
	_, _, better := cfg.BetterAddress(host)
	return !better
}

// AllowsPackets makes the first contact a stream if the address seems wrong. Packets do not show their local address.
func (g *addressGuard) AllowsPackets() bool {
	return g.agent.config.Get().Address.Warning == "" || g.hasMet()
}
