package frontend

import (
	"context"
	"net"

	"github.com/rondel-project/rondel/agent/catalog"
	"github.com/rondel-project/rondel/agent/internal/netloop"
	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/mesh/wire"
)

// needsTunnel reports whether an instance listens only on another machine's
// loopback. Where that machine's agent is on a loopback address itself, it is this
// machine.
func (f *Frontend) needsTunnel(i catalog.Instance) bool {
	if i.NeedsOwnAgent() {
		return i.Member != f.self
	}
	if i.Member == f.self || !i.OnLoopback() {
		return false
	}
	m, ok := f.members.Member(i.Member)
	return ok && !m.Addr.IsLoopback()
}

// openTunnel implements proxy.Tunnel.
func (f *Frontend) openTunnel(ctx context.Context, m member.ID, instance string, loop *netloop.Loop) (net.Conn, error) {
	peer, ok := f.members.Peer(m)
	if !ok {
		return nil, wire.ErrUnreachable
	}
	return f.tunnels.Dial(ctx, peer, instance, loop)
}
