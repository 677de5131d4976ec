package redis

import (
	"bytes"
	"context"
	"maps"
	"slices"
	"sync"

	"github.com/rondel-project/rondel/agent/member"
	"github.com/rondel-project/rondel/agent/redis/command"
	"github.com/rondel-project/rondel/agent/redis/pubsub"
	"github.com/rondel-project/rondel/agent/redis/resp"
)

// maxWaiting bounds the bytes of messages that a client has not read yet, and those of its
// subscriptions.
const maxWaiting = 8 << 20

// subscriber has the subscriptions of a connection, and the messages for it.
type subscriber struct {
	conn  *Conn
	names map[subscription]bool // only for the one that works, as size
	size  int                   // of names

	mu      sync.Mutex // guards the following
	waiting []delivery
	bytes   int
	full    bool // messages were lost, so the connection has to end
}

type subscription struct {
	name      string
	isPattern bool
}

// size is about the memory that a subscription takes.
func (x subscription) size() int { return len(x.name) + 64 }

type delivery struct {
	pattern string
	pubsub.Message
}

// Deliver implements pubsub.Subscriber.
func (s *subscriber) Deliver(pattern string, m pubsub.Message) {
	s.mu.Lock()
	isFirst := len(s.waiting) == 0 // those behind it are taken together with it
	if s.bytes += len(pattern) + len(m.Channel) + len(m.Data) + 64; s.bytes > maxWaiting {
		s.waiting, s.full = nil, true
	} else {
		s.waiting = append(s.waiting, delivery{pattern, m})
	}
	s.mu.Unlock()
	if isFirst {
		go s.conn.wake() // it may change subscriptions, for which the hub has to be free
	}
}

// take returns the messages that have come, and whether some were lost.
func (s *subscriber) take() (all []delivery, lost bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	all, s.waiting, s.bytes = s.waiting, nil, 0
	return all, s.full
}

// isSubscribed reports whether the client may only change its subscriptions: version 2 of the
// protocol cannot tell messages from replies.
func (c *Conn) isSubscribed() bool {
	return c.version == 2 && c.messages != nil && len(c.messages.names) > 0
}

// deliver appends the messages that have come.
func (c *Conn) deliver() {
	if c.messages == nil || c.closed || c.full || c.executing != nil {
		return
	}
	all, lost := c.messages.take()
	for _, m := range all {
		c.add(func(out []byte) []byte {
			if m.Channel == nil { // for a monitor
				return resp.AppendStatus(out, string(m.Data))
			}
			if m.pattern == "" {
				out = resp.AppendBulk(resp.AppendPush(out, 3), "message")
			} else {
				out = resp.AppendBulk(resp.AppendBulk(resp.AppendPush(out, 4), "pmessage"), m.pattern)
			}
			return resp.AppendBulk(resp.AppendBulk(out, m.Channel), m.Data)
		})
	}
	if lost {
		c.close()
	}
}

func runSubscribe(c *Conn, args [][]byte)    { c.subscribeTo(args, false) }
func runPsubscribe(c *Conn, args [][]byte)   { c.subscribeTo(args, true) }
func runUnsubscribe(c *Conn, args [][]byte)  { c.unsubscribeFrom(args, false) }
func runPunsubscribe(c *Conn, args [][]byte) { c.unsubscribeFrom(args, true) }

func (c *Conn) subscriber() *subscriber {
	if c.messages == nil {
		c.messages = &subscriber{conn: c, names: map[subscription]bool{}}
	}
	return c.messages
}

func (c *Conn) subscribeTo(args [][]byte, isPattern bool) {
	for _, name := range args[1:] {
		x := subscription{string(name), isPattern}
		if !c.subscriber().names[x] {
			if c.messages.size += x.size(); c.messages.size > maxWaiting {
				c.fail("ERR too many subscriptions")
				return
			}
		}
		c.messages.names[x] = true
		c.s.o.Hub.Subscribe(c.messages, string(name), isPattern)
		c.confirm(args[0], name)
	}
}

func (c *Conn) unsubscribeFrom(args [][]byte, isPattern bool) {
	names := args[1:]
	if len(names) == 0 && c.messages != nil {
		for x := range c.messages.names {
			if x.isPattern == isPattern {
				names = append(names, []byte(x.name))
			}
		}
	}
	if len(names) == 0 {
		c.confirm(args[0], nil)
	}
	for _, name := range names {
		if c.messages != nil {
			x := subscription{string(name), isPattern}
			if c.messages.names[x] {
				c.messages.size -= x.size()
			}
			delete(c.messages.names, x)
			c.s.o.Hub.Unsubscribe(c.messages, string(name), isPattern)
		}
		c.confirm(args[0], name)
	}
}

// confirm replies with a subscription, and the number of all.
func (c *Conn) confirm(command, name []byte) {
	n := 0
	if c.messages != nil {
		n = len(c.messages.names)
	}
	c.add(func(out []byte) []byte {
		out = resp.AppendBulk(resp.AppendPush(out, 3), lower(command))
		if name == nil {
			out = resp.AppendNull(out)
		} else {
			out = resp.AppendBulk(out, name)
		}
		return resp.AppendInt(out, int64(n))
	})
}

// forget ends all subscriptions.
func (c *Conn) forget() {
	if c.messages == nil {
		return
	}
	for x := range c.messages.names {
		c.s.o.Hub.Unsubscribe(c.messages, x.name, x.isPattern)
	}
	c.s.monitors.Remove(c.messages)
	c.messages = nil
}

func runPublish(c *Conn, args [][]byte) {
	m := pubsub.Message{Channel: append([]byte{}, args[1]...), Data: bytes.Clone(args[2])} // subscribers may read them later
	c.later(func(ctx context.Context) func([]byte) []byte {
		n := c.s.o.Hub.Publish(ctx, m)
		return func(out []byte) []byte { return resp.AppendInt(out, int64(n)) }
	})
}

// runPubsub is PUBSUB, for the subscribers of all agents.
func runPubsub(c *Conn, args [][]byte) {
	name, rest, q := lower(args[1]), args[2:], pubsub.Query{Match: []byte("*")}
	switch {
	case name == "channels" && len(rest) == 0:
	case name == "channels" && len(rest) == 1:
		q.Match = rest[0]
	case name == "numsub":
		q.Names = rest
	case name == "numpat" && len(rest) == 0:
		q.Patterns = true
	case name == "channels", name == "numpat":
		c.refuse(command.WrongNumber("pubsub|" + name))
		return
	default:
		rejectSub(c, args)
		return
	}
	if !c.s.o.Sessions.View().Table.Speaks(member.Protocol3) {
		c.refuse("ERR PUBSUB needs all agents to be upgraded")
		return
	}
	c.later(func(ctx context.Context) func([]byte) []byte {
		counts := c.s.o.Hub.Subscribers(ctx, q)
		return func(out []byte) []byte {
			switch name {
			case "channels":
				return appendList(out, slices.Sorted(maps.Keys(counts)))
			case "numpat":
				return resp.AppendInt(out, int64(len(counts)))
			}
			out = resp.AppendArray(out, 2*len(rest))
			for _, channel := range rest {
				out = resp.AppendInt(resp.AppendBulk(out, channel), int64(counts[string(channel)]))
			}
			return out
		}
	})
}

func runMonitor(c *Conn, _ [][]byte) {
	if c.executing != nil {
		c.refuse("ERR MONITOR isn't allowed for DENY BLOCKING client")
		return
	}
	c.s.monitors.Add(c.subscriber())
	c.ok()
}
