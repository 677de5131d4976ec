package frontend

import (
	"context"
	"time"

	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/mesh/rpc"
	"github.com/rondel-project/rondel/agent/mesh/wire"
	"github.com/rondel-project/rondel/agent/proxy"
)

// countTimeout ends a call for which the request has long stopped waiting.
const countTimeout = 5 * time.Second

// countAt implements proxy.CountAt.
func (f *Frontend) countAt(m member.ID, q proxy.Count) (proxy.Counted, error) {
	peer, ok := f.members.Peer(m)
	if !ok {
		return proxy.Counted{}, wire.ErrUnreachable
	}
	ctx, cancel := context.WithTimeout(context.Background(), countTimeout)
	defer cancel()
	return rpc.Ask[proxy.Counted](ctx, f.transport, peer.Addr, rpc.CountRequest, q)
}

// handleCounts answers the other agents' rpc.CountRequest.
func (f *Frontend) handleCounts() {
	rpc.Handle(f.transport, rpc.CountRequest, func(_ context.Context, _ wire.Hello, q proxy.Count) (proxy.Counted, error) {
		return f.proxy.Count(q)
	})
}
