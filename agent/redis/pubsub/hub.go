package pubsub

import (
	"context"
	"sync"

	"github.com/hashicorp/go-hclog"

	"github.com/rondel-project/rondel/agent/redis/glob"
	"github.com/rondel-project/rondel/agent/rpc"
	"github.com/rondel-project/rondel/agent/wire"
)

// Message is a message in a channel.
type Message struct {
	Channel, Data []byte
	// Version is that of the tombstone if the message reports the end of a key.
	Version uint64 `json:",omitempty"`
}

// Subscriber gets messages. Its method must not block; pattern is empty if it has subscribed to
// the channel by name.
type Subscriber interface {
	Deliver(pattern string, m Message)
}

// Members returns the other members that are alive.
type Members func() []rpc.Target

// Hub has the subscriptions of this agent's clients.
type Hub struct {
	transport *wire.Transport
	members   Members
	log       hclog.Logger

	mu       sync.RWMutex // guards the following
	channels subscriptions
	patterns subscriptions

	events events
}

type subscriptions map[string]map[Subscriber]struct{}

// New returns a hub that answers the other members.
func New(t *wire.Transport, members Members, log hclog.Logger) *Hub {
	h := &Hub{
		transport: t, members: members, log: log.Named("redis"), channels: subscriptions{}, patterns: subscriptions{},
	}
	h.events.init()
	rpc.Handle(t, rpc.Publish, func(_ context.Context, _ wire.Hello, all []Message) (receivers int, err error) {
		for _, m := range all {
			if m.Version != 0 {
				h.deliverEvent(m)
			} else {
				receivers += h.deliver(m)
			}
		}
		return receivers, nil
	})
	rpc.Handle(t, rpc.WantEnded, func(_ context.Context, from wire.Hello, _ rpc.None) (rpc.None, error) {
		h.events.want(from.Name)
		return rpc.None{}, nil
	})
	rpc.Handle(t, rpc.Subscriptions, func(_ context.Context, _ wire.Hello, q Query) ([]Count, error) { return h.count(q), nil })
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
	h.mu.Lock()
	defer h.mu.Unlock()
	all := h.subscriptions(isPattern)
	if all[name] == nil {
		all[name] = map[Subscriber]struct{}{}
	}
	all[name][s] = struct{}{}
	if isAboutKeys(name, isPattern) {
		h.events.want(own)
		select {
		case h.events.asked <- struct{}{}:
		default:
		}
	}
}

// Unsubscribe ends a subscription.
func (h *Hub) Unsubscribe(s Subscriber, name string, isPattern bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	all := h.subscriptions(isPattern)
	delete(all[name], s)
	if len(all[name]) == 0 {
		delete(all, name)
	}
}

// Publish sends a message to all subscribers, and returns how many have got it.
func (h *Hub) Publish(ctx context.Context, m Message) (receivers int) {
	receivers = h.deliver(m)
	for _, r := range rpc.AskAll[int](ctx, h.transport, h.members(), rpc.Publish, []Message{m}) {
		receivers += r.Value // a member that does not respond has no subscribers that could be reached
	}
	return receivers
}

func (h *Hub) deliver(m Message) (receivers int) {
	h.mu.RLock()
	defer h.mu.RUnlock()
	for s := range h.channels[string(m.Channel)] {
		s.Deliver("", m)
		receivers++
	}
	for pattern, all := range h.patterns {
		if !glob.Match(pattern, string(m.Channel)) {
			continue
		}
		for s := range all {
			s.Deliver(pattern, m)
			receivers++
		}
	}
	return receivers
}
