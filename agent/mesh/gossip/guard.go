package gossip

import (
	"errors"
	"net"
	"net/netip"
)

var errWithheld = errors.New("this agent is about to change its advertised address")

// Guard keeps an agent unknown while its advertised address is wrong. The others may have no route to such an
// address. They would then list it as alive for ever, and take the agent's next run for a copy.
type Guard interface {
	// AllowsStream reports whether a handshake may take place on a connection with this local address.
	AllowsStream(local netip.Addr) bool
	// AllowsPackets reports whether packets may be received.
	AllowsPackets() bool
}

// SetGuard sets a guard. Call it before Run.
func (g *Gossip) SetGuard(guard Guard) { g.trans.guard.Store(&guard) }

func (t *transport) allowsStream(conn net.Conn) bool {
	guard := t.guard.Load()
	if guard == nil {
		return true
	}
	local, _ := netip.ParseAddrPort(conn.LocalAddr().String())
	return (*guard).AllowsStream(local.Addr().Unmap())
}

func (t *transport) allowsPackets() bool {
	guard := t.guard.Load()
	return guard == nil || (*guard).AllowsPackets()
}
