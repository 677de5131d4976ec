package pubsub

import (
	"context"
	"fmt"
	"hash/maphash"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rondel-project/rondel/agent/internal/throttle"
	"github.com/rondel-project/rondel/agent/mesh/rpc"
	"github.com/rondel-project/rondel/agent/redis/glob"
	"github.com/rondel-project/rondel/agent/store/session"
)

// The channels about keys begin with these names.
const (
	keyEvents = "__keyevent@"
	keySpace  = "__keyspace@"
)

// A member whose clients want events says so in each round. Its wish lapses after some rounds without
// that. Rounds are counted instead of time, so that a paused member still knows the wishes afterwards.
const (
	round     = 3 * time.Second
	maxSilent = 4    // rounds in which the member is alive
	maxAbsent = 1200 // rounds in which it is not, which may be a partition
)

// Wishes are kept by the name of the member, and under these, which no member has.
const (
	own      = ""
	everyone = "*" // an agent that has just started has not heard the wishes yet
)

const (
	maxEnded  = 10000   // events that wait to be sent
	maxRecent = 1 << 15 // events that are remembered, to drop duplicates
)

// EventClasses are the letters of Redis's notify-keyspace-events that are supported, in its order.
const EventClasses = "gxKE"

// events is the state of the events about keys that have ended.
type events struct {
	ended  chan Message
	lost   throttle.Log
	asked  chan struct{} // a client has subscribed to them
	wanted atomic.Bool   // there are wishes
	seed   maphash.Seed

	mu      sync.Mutex // guards the following
	wishes  map[string]wish
	rounds  int
	classes string             // that this agent's clients get
	recent  [2]map[uint64]bool // hashes of delivered events: the newer ones, and those before
}

type wish struct{ silent, absent int }

func (e *events) init() {
	e.ended, e.asked, e.seed = make(chan Message, maxEnded), make(chan struct{}, 1), maphash.MakeSeed()
	e.wishes, e.classes, e.recent[0] = map[string]wish{}, "gxE", map[uint64]bool{}
	e.want(everyone)
}

func (e *events) want(member string) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.wishes[member] = wish{}
	e.wanted.Store(true)
}

func (e *events) wants(member string) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	_, all := e.wishes[everyone]
	_, it := e.wishes[member]
	return all || it
}

// endRound ages the wishes, and forgets old events.
func (e *events) endRound(alive []rpc.Target) {
	e.mu.Lock()
	defer e.mu.Unlock()
	for name, w := range e.wishes {
		if name == own || slices.ContainsFunc(alive, func(m rpc.Target) bool { return m.Name == name || name == everyone }) {
			w.silent++
		} else {
			w.absent++
		}
		if e.wishes[name] = w; w.silent > maxSilent || w.absent > maxAbsent {
			delete(e.wishes, name)
		}
	}
	e.wanted.Store(len(e.wishes) > 0)
	// A key starts at version 1 again once its tombstone is gone, after more than an hour.
	if e.rounds++; e.rounds%20 == 0 {
		e.forget()
	}
}

func (e *events) forget() { e.recent = [2]map[uint64]bool{{}, e.recent[0]} }

// isNew reports whether an event arrives for the first time. When a slot moves, both owners may send it.
func (e *events) isNew(m Message) bool {
	sum := maphash.Comparable(e.seed, [3]uint64{maphash.Bytes(e.seed, m.Channel), maphash.Bytes(e.seed, m.Data), m.Version})
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.recent[0][sum] || e.recent[1][sum] {
		return false
	}
	if len(e.recent[0]) == maxRecent {
		e.forget()
	}
	e.recent[0][sum] = true
	return true
}

// Classes returns those of EventClasses that this agent's clients get.
func (h *Hub) Classes() string {
	h.events.mu.Lock()
	defer h.events.mu.Unlock()
	return h.events.classes
}

// SetClasses chooses among EventClasses.
func (h *Hub) SetClasses(classes string) {
	h.events.mu.Lock()
	defer h.events.mu.Unlock()
	h.events.classes = ""
	for _, c := range EventClasses {
		if strings.ContainsRune(classes, c) {
			h.events.classes += string(c)
		}
	}
}

// isAboutKeys reports whether a subscription may be about ended keys.
func isAboutKeys(name string, isPattern bool) bool {
	if isPattern {
		name = glob.Prefix(name)
	}
	return slices.ContainsFunc([]string{keyEvents, keySpace}, func(prefix string) bool {
		return strings.HasPrefix(name, prefix) || isPattern && strings.HasPrefix(prefix, name)
	})
}

// KeyEnded tells subscribers that a key was deleted or has expired. It does not block.
func (h *Hub) KeyEnded(id session.ID, version uint64, expired bool) {
	if !h.events.wanted.Load() {
		return
	}
	db, key, _ := id.Key()
	event := "del"
	if expired {
		event = "expired"
	}
	select {
	case h.events.ended <- Message{Channel: fmt.Appendf(nil, "%s%d__:%s", keyEvents, db, event), Data: []byte(key), Version: version}:
	default:
		if h.events.lost.Allow() {
			h.log.Warn("events of ended keys were lost: there are too many at once")
		}
	}
}

// deliverEvent gives this agent's clients a message of KeyEnded.
func (h *Hub) deliverEvent(ctx context.Context, m Message) {
	db, event, _ := strings.Cut(strings.TrimPrefix(string(m.Channel), keyEvents), ":")
	classes, class := h.Classes(), "g"
	if event == "expired" {
		class = "x"
	}
	if !strings.Contains(classes, class) || !h.events.isNew(m) {
		return
	}
	if strings.Contains(classes, "K") {
		h.deliver(ctx, Message{Channel: fmt.Appendf(nil, "%s%s:%s", keySpace, db, m.Data), Data: []byte(event)})
	}
	if strings.Contains(classes, "E") {
		h.deliver(ctx, m)
	}
}

// Run sends the events of ended keys, and asks for those of others, until ctx ends.
func (h *Hub) Run(ctx context.Context) error {
	tick := time.NewTicker(round)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
			h.events.endRound(h.members())
			h.askForEnded(ctx)
		case <-h.events.asked:
			h.askForEnded(ctx)
		case m := <-h.events.ended:
			h.sendEnded(ctx, m)
		}
	}
}

// askForEnded asks all members to tell of ended keys, if a client here has subscribed to that.
func (h *Hub) askForEnded(ctx context.Context) {
	h.mu.RLock()
	listens := h.aboutKeys > 0
	h.mu.RUnlock()
	if listens {
		h.events.want(own)
		rpc.AskAll[rpc.None](ctx, h.transport, h.members(), rpc.WantEnded, rpc.None{})
	}
}

func (h *Hub) sendEnded(ctx context.Context, first Message) {
	all := []Message{first}
	for len(all) < 1000 && len(h.events.ended) > 0 {
		all = append(all, <-h.events.ended)
	}
	for _, m := range all {
		h.deliverEvent(ctx, m)
	}
	to := slices.DeleteFunc(h.members(), func(m rpc.Target) bool { return !h.events.wants(m.Name) })
	rpc.AskAll[int](ctx, h.transport, to, rpc.Publish, all)
}
