package redis

import (
	"bytes"
	lru "container/list"
	"slices"
	"sync"
	"time"

	"github.com/rondel-project/rondel/agent/redis/merge"
	"github.com/rondel-project/rondel/agent/session"
)

// Bounds of what is remembered of reads. A write whose read is forgotten is not merged.
const (
	readTime   = 30 * time.Second
	maxReads   = 128     // of one key
	maxOlder   = 8       // earlier values that one write is compared with
	readBytes  = 4 << 20 // in one shard
	readCost   = 256     // bytes of a read beside its key and value
	readShards = 16
)

// reads remembers the values that clients have read, to find the base of a write: the value that the
// application has made it from. The protocol does not name the base, nor the request that a command
// belongs to. A request may read and never write, write without reading, take any connection of a pool
// for each command, or share one with other requests.
type reads struct {
	shards [readShards]readShard
}

type readShard struct {
	mu    sync.Mutex             // guards the following
	keys  map[session.ID][]*read // the oldest first
	order lru.List               // of all reads, the oldest first
	bytes int
}

// read is a read that a write may still follow.
type read struct {
	id      session.ID
	conn    int64
	version session.Version
	value   []byte
	at      time.Time
	expires time.Time // The key lives until then unless a client deletes it. Zero is for no expiry.

	noBase   bool // The value is missing or too large, or the application may have learned a newer one.
	missing  bool // The client believes that there is no such key.
	finished bool // The request has probably ended.
	place    *lru.Element
}

func (r *read) size() int { return readCost + len(r.id) + len(r.value) }

// differs reports whether another read may have returned another value.
func (r *read) differs(o *read) bool {
	return o.version != r.version && (o.noBase || !bytes.Equal(o.value, r.value))
}

// lock locks the shard of a key, and has it forget what is beyond the bounds.
func (r *reads) lock(id session.ID, now time.Time) *readShard {
	slot, _ := id.Slot()
	s := &r.shards[slot%readShards]
	s.mu.Lock()
	for s.order.Len() > 0 {
		oldest := s.order.Front().Value.(*read)
		if s.bytes <= readBytes && now.Sub(oldest.at) <= readTime {
			break
		}
		s.drop(oldest)
	}
	return s
}

func (s *readShard) drop(x *read) {
	s.order.Remove(x.place)
	s.bytes -= x.size()
	if s.keys[x.id] = slices.DeleteFunc(s.keys[x.id], func(y *read) bool { return y == x }); len(s.keys[x.id]) == 0 {
		delete(s.keys, x.id)
	}
}

// add remembers a read.
func (r *reads) add(x *read) {
	s := r.lock(x.id, x.at)
	defer s.mu.Unlock()
	if s.keys == nil {
		s.keys = map[session.ID][]*read{}
	}
	if all := s.keys[x.id]; len(all) == maxReads {
		s.drop(all[0])
	}
	x.place = s.order.PushBack(x)
	s.keys[x.id] = append(s.keys[x.id], x)
	s.bytes += x.size()
}

// end notes a command that does more to a key than read it.
func (r *reads) end(conn int64, id session.ID, e effect) {
	s := r.lock(id, time.Now())
	defer s.mu.Unlock()
	var own []*read // the latest first
	for _, x := range slices.Backward(s.keys[id]) {
		if x.conn == conn {
			x.noBase, x.missing = true, false
			if !x.finished {
				own = append(own, x)
			}
		}
	}
	// A write without a read shows a pool, or a key that is no session.
	if e == edits || e == fetches || e == replaces && len(own) == 0 && !isPHPSession(id) {
		for _, x := range s.keys[id] {
			x.noBase = true
		}
	}
	switch {
	case len(own) == 0:
	case e == touches:
		own[0].finished = true
	case e == replaces, e == deletes:
		s.drop(own[0])
		if len(own) > 1 {
			own[1].finished = true // some applications read again before they write
		}
	}
}

// origin is what a write may have been made from.
type origin struct {
	read         // The last read of the connection, or of any if that one is no base.
	older []read // Earlier reads that returned other values.
}

// find returns what a connection's write may have been made from. Its own last read is the base unless
// another connection has read a different value since: the two may be in one pool.
func (r *reads) find(conn int64, id session.ID, now time.Time) origin {
	s := r.lock(id, now)
	defer s.mu.Unlock()
	all := s.keys[id]
	last := len(all) - 1
	for last >= 0 && all[last].conn != conn {
		last--
	}
	var o origin
	switch {
	case len(all) == 0:
		o.noBase = true
		return o
	case last >= 0 && isPHPSession(id):
		return origin{read: *all[last]}
	case last < 0, slices.ContainsFunc(all[last:], all[last].differs):
		last = len(all) - 1
		o.read = *all[last]
		o.noBase, o.missing = true, false
	default:
		o.read = *all[last]
	}
	for _, x := range slices.Backward(all[:last]) {
		isListed := slices.ContainsFunc(o.older, func(y read) bool { return y.version == x.version && y.finished == x.finished })
		if x.version != o.version && !isListed && (!x.finished || x.conn == conn) && len(o.older) < maxOlder {
			o.older = append(o.older, *x)
		}
	}
	return o
}

// check compares a new value with the older reads. If the value undoes a change that followed one of
// them, it may have been made from that one, and its base is not certain. check reports whether the
// request of such a read may still be running, so that the change was undone by accident.
func (o *origin) check(value []byte) (lost bool) {
	for _, x := range o.older {
		if x.value == nil {
			continue
		}
		if merged, _ := merge.Values(x.value, o.value, value); !merge.Equal(merged, value) {
			o.noBase, lost = true, lost || !x.finished
		}
	}
	return lost
}
