package pubsub

import (
	"context"
	"sync"

	"github.com/hashicorp/go-hclog"

	"github.com/rondel-project/rondel/agent/mesh/rpc"
	"github.com/rondel-project/rondel/agent/mesh/wire"
	"github.com/rondel-project/rondel/agent/redis/fair"
)

// Message is a message in a channel.
type Message struct {
	Channel, Data []byte
	// Version is that of the tombstone if the message reports the end of a key.
	Version uint64 `json:",omitempty"`
	// Others is how many other subscribers of this agent get the same bytes.
	Others int `json:"-"`
}

// Subscriber gets messages. Its method must not block; pattern is empty if it has subscribed to
// the channel by name.
type Subscriber interface {
	Deliver(pattern string, m Message)
}

// Evictable is a subscriber that learns when the hub has dropped its patterns because they take too long.
type Evictable interface {
	Evict()
}

// Members returns the other members that are alive.
type Members func() []rpc.Target

// Hub has the subscriptions of this agent's clients.
type Hub struct {
	transport *wire.Transport
	members   Members
	log       hclog.Logger

	mu        sync.RWMutex // guards the following
	channels  subscriptions
	patterns  subscriptions
	matchers  map[Subscriber]*matcher
	aboutKeys int // subscriptions that may get the events of ended keys

	costly fair.Queue // for comparisons that take long
	events events
}

type subscriptions map[string]map[Subscriber]struct{}

// New returns a hub that answers the other members.
func New(t *wire.Transport, members Members, log hclog.Logger) *Hub {
	h := &Hub{
		transport: t, members: members, log: log.Named("redis"), channels: subscriptions{}, patterns: subscriptions{},
		matchers: map[Subscriber]*matcher{},
	}
	h.events.init()
	rpc.Handle(t, rpc.Publish, func(ctx context.Context, _ wire.Hello, all []Message) (receivers int, err error) {
		for _, m := range all {
			if m.Version != 0 {
				h.deliverEvent(ctx, m)
			} else {
				receivers += h.deliver(ctx, m)
			}
		}
		return receivers, nil
	})
	rpc.Handle(t, rpc.WantEnded, func(_ context.Context, from wire.Hello, _ rpc.None) (rpc.None, error) {
		h.events.want(from.Name)
		return rpc.None{}, nil
	})
	rpc.Handle(t, rpc.Subscriptions, func(ctx context.Context, _ wire.Hello, q Query) ([]Count, error) { return h.count(ctx, q) })
	return h
}

func (h *Hub) subscriptions(isPattern bool) subscriptions {
	if isPattern {
		return h.patterns
	}
	return h.channels
}

// Subscribe subscribes to a channel, or to all whose names match a pattern.
func (h *Hub) Subscribe(s Subscriber, name string, isPattern bool) {
	aboutKeys := isAboutKeys(name, isPattern)
	h.mu.Lock()
	defer h.mu.Unlock()
	all := h.subscriptions(isPattern)
	if _, ok := all[name][s]; ok {
		return
	}
	if all[name] == nil {
		all[name] = map[Subscriber]struct{}{}
	}
	all[name][s] = struct{}{}
	if isPattern {
		if h.matchers[s] == nil {
			h.matchers[s] = &matcher{patterns: map[string]struct{}{}}
		}
		h.matchers[s].add(name)
	}
	if aboutKeys {
		h.aboutKeys++
		h.events.want(own)
		select {
		case h.events.asked <- struct{}{}:
		default:
		}
	}
}

// Unsubscribe ends a subscription.
func (h *Hub) Unsubscribe(s Subscriber, name string, isPattern bool) {
	aboutKeys := isAboutKeys(name, isPattern)
	h.mu.Lock()
	defer h.mu.Unlock()
	all := h.subscriptions(isPattern)
	if _, ok := all[name][s]; !ok {
		return
	}
	if delete(all[name], s); len(all[name]) == 0 {
		delete(all, name)
	}
	if x := h.matchers[s]; isPattern && x.remove(name) == 0 {
		delete(h.matchers, s)
	}
	if aboutKeys {
		h.aboutKeys--
	}
}

// Publish sends a message to all subscribers, and returns how many have got it.
func (h *Hub) Publish(ctx context.Context, m Message) (receivers int) {
	receivers = h.deliver(ctx, m)
	for _, r := range rpc.AskAll[int](ctx, h.transport, h.members(), rpc.Publish, []Message{m}) {
		receivers += r.Value // a member that does not respond has no subscribers that could be reached
	}
	return receivers
}
