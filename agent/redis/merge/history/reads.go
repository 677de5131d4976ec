package history

import (
	"bytes"
	"container/list"
	"slices"
	"sync"
	"time"

	"github.com/rondel-project/rondel/agent/internal/membudget"
	"github.com/rondel-project/rondel/agent/redis/merge"
	"github.com/rondel-project/rondel/agent/store/session"
)

// Bounds of what is remembered of reads. A write whose read is forgotten is not merged.
const (
	readTime   = 30 * time.Second
	maxReads   = 128 // of one key
	maxOlder   = 8   // earlier values that one write is compared with
	readCost   = 256 // bytes of a read beside its key and value
	readShards = 16
)

// Reads remembers the values that clients have read, to find the base of a write: the value that the
// application has made it from. The protocol does not name the base, nor the request that a command
// belongs to. A request may read and never write, write without reading, take any connection of a pool
// for each command, or share one with other requests.
type Reads struct {
	shards [readShards]readShard
}

type readShard struct {
	mu    sync.Mutex             // guards the following
	keys  map[session.ID][]*Read // the oldest first
	order list.List              // of all reads, the oldest first
	bytes int
}

// Read is a read that a write may still follow.
type Read struct {
	ID      session.ID
	Conn    int64
	Version session.Version
	Value   []byte
	At      time.Time
	Expires time.Time // The key lives until then unless a client deletes it. Zero is for no expiry.

	NoBase   bool // The value is missing or too large, or the application may have learned a newer one.
	Missing  bool // The client believes that there is no such key.
	finished bool // The request has probably ended.
	place    *list.Element
}

func (r *Read) size() int { return readCost + len(r.ID) + len(r.Value) }

// differs reports whether another read may have returned another value.
func (r *Read) differs(o *Read) bool {
	return o.Version != r.Version && (o.NoBase || !bytes.Equal(o.Value, r.Value))
}

// lock locks the shard of a key, and has it forget what is beyond the bounds.
func (r *Reads) lock(id session.ID, now time.Time) *readShard {
	slot, _ := id.Slot()
	s := &r.shards[slot%readShards]
	s.mu.Lock()
	for s.order.Len() > 0 {
		oldest := s.order.Front().Value.(*Read)
		if s.bytes <= membudget.Reads.Count(readShards) && now.Sub(oldest.At) <= readTime {
			break
		}
		s.drop(oldest)
	}
	return s
}

func (s *readShard) drop(x *Read) {
	s.order.Remove(x.place)
	s.bytes -= x.size()
	if s.keys[x.ID] = slices.DeleteFunc(s.keys[x.ID], func(y *Read) bool { return y == x }); len(s.keys[x.ID]) == 0 {
		delete(s.keys, x.ID)
	}
}

// Add remembers a read.
func (r *Reads) Add(x *Read) {
	s := r.lock(x.ID, x.At)
	defer s.mu.Unlock()
	if s.keys == nil {
		s.keys = map[session.ID][]*Read{}
	}
	if all := s.keys[x.ID]; len(all) == maxReads {
		s.drop(all[0])
	}
	x.place = s.order.PushBack(x)
	s.keys[x.ID] = append(s.keys[x.ID], x)
	s.bytes += x.size()
}

// Has reports whether a read of a key is remembered.
func (r *Reads) Has(id session.ID) bool {
	s := r.lock(id, time.Now())
	defer s.mu.Unlock()
	return len(s.keys[id]) > 0
}

// End notes a command that does more to a key than read it.
func (r *Reads) End(conn int64, id session.ID, e Effect) {
	s := r.lock(id, time.Now())
	defer s.mu.Unlock()
	var own []*Read // the latest first
	for _, x := range slices.Backward(s.keys[id]) {
		if x.Conn == conn {
			x.NoBase, x.Missing = true, false
			if !x.finished {
				own = append(own, x)
			}
		}
	}
	// A write without a read shows a pool, or a key that is no session.
	if e == Edits || e == Fetches || e == Replaces && len(own) == 0 && !isPHPSession(id) {
		for _, x := range s.keys[id] {
			x.NoBase = true
		}
	}
	switch {
	case len(own) == 0:
	case e == Touches:
		own[0].finished = true
	case e == Replaces, e == Deletes:
		s.drop(own[0])
		if len(own) > 1 {
			own[1].finished = true // some applications read again before they write
		}
	}
}

// Origin is what a write may have been made from.
type Origin struct {
	Read         // The last read of the connection, or of any if that one is no base.
	Older []Read // Earlier reads that returned other values.
}

// Find returns what a connection's write may have been made from. Its own last read is the base unless
// another connection has read a different value since: the two may be in one pool.
func (r *Reads) Find(conn int64, id session.ID, now time.Time) Origin {
	s := r.lock(id, now)
	defer s.mu.Unlock()
	all := s.keys[id]
	last := len(all) - 1
	for last >= 0 && all[last].Conn != conn {
		last--
	}
	var o Origin
	switch {
	case len(all) == 0:
		o.NoBase = true
		return o
	case last >= 0 && isPHPSession(id):
		return Origin{Read: *all[last]}
	case last < 0, slices.ContainsFunc(all[last:], all[last].differs):
		last = len(all) - 1
		o.Read = *all[last]
		o.NoBase, o.Missing = true, false
	default:
		o.Read = *all[last]
	}
	for _, x := range slices.Backward(all[:last]) {
		isListed := slices.ContainsFunc(o.Older, func(y Read) bool { return y.Version == x.Version && y.finished == x.finished })
		if x.Version != o.Version && !isListed && (!x.finished || x.Conn == conn) && len(o.Older) < maxOlder {
			o.Older = append(o.Older, *x)
		}
	}
	return o
}

// Check compares a new value with the older reads. If the value undoes a change that followed one of
// them, it may have been made from that one, and its base is not certain. Check reports whether the
// request of such a read may still be running, so that the change was undone by accident.
func (o *Origin) Check(value []byte) (lost bool) {
	for _, x := range o.Older {
		if x.Value == nil {
			continue
		}
		if merged, _ := merge.Values(x.Value, o.Value, value); !merge.Equal(merged, value) {
			o.NoBase, lost = true, lost || !x.finished
		}
	}
	return lost
}
