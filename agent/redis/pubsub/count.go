package pubsub

import (
	"context"

	"github.com/rondel-project/rondel/agent/redis/glob"
	"github.com/rondel-project/rondel/agent/rpc"
)

// Query selects subscriptions.
type Query struct {
	Patterns bool     // It asks for patterns instead of channels.
	Names    [][]byte // It asks for these names, if there are any.
	Match    []byte   // Otherwise it asks for the names that match this pattern.
}

// Count is the number of subscribers of a channel or a pattern at one member.
type Count struct {
	Name        []byte
	Subscribers int
}

// Subscribers counts the subscribers at all members by name. As in Publish, a member that does not
// respond has none. It needs member.Protocol3.
func (h *Hub) Subscribers(ctx context.Context, q Query) map[string]int {
	all := h.count(q)
	for _, r := range rpc.AskAll[[]Count](ctx, h.transport, h.members(), rpc.Subscriptions, q) {
		all = append(all, r.Value...)
	}
	sum := map[string]int{}
	for _, c := range all {
		sum[string(c.Name)] += c.Subscribers
	}
	return sum
}

func (h *Hub) count(q Query) (out []Count) {
	h.mu.RLock()
	defer h.mu.RUnlock()
	all := h.subscriptions(q.Patterns)
	if len(q.Names) > 0 {
		named := subscriptions{}
		for _, name := range q.Names {
			named[string(name)] = all[string(name)]
		}
		all = named
	}
	for name, subscribers := range all {
		if len(q.Names) > 0 || glob.Match(string(q.Match), name) {
			out = append(out, Count{[]byte(name), len(subscribers)})
		}
	}
	return out
}
