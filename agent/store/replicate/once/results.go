package once

import (
	"slices"
	"time"

	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/store/session"
	"github.com/rondel-project/rondel/agent/store/session/keyvalue"
)

const (
	maxReply      = keyvalue.SmallReply // bytes that a result keeps
	maxUnnumbered = 256                 // results in one slot, for agents that do not number their writes
)

// Results has an owner's results of forwarded writes that made no version, such as a SET NX of a key that
// exists, a renewal, or a script that yielded. Without them, a copy that arrives after the reply would run
// again. It could take a lock for a client that was told it failed.
type Results [ring.Slots][]*origin

// origin has what is known of the writes from one process.
type origin struct {
	session.Serial // the highest number and mark that have arrived
	usedAt         int64
	results        []Result
}

// Result is the outcome of a write that made no version.
type Result struct {
	op       session.OpID
	Response session.Response
	// Lost says that the response was too large to keep. Then the write may run again, but change nothing.
	Lost bool
	// Renewed says that the write has extended a deadline, so the response waits for the replicas.
	Renewed bool
}

// Find returns the result of an earlier copy of a write, or nil. It reports true if the write's agent has
// had a response, so that this copy must be dropped.
func (rs *Results) Find(h ring.Slot, id session.OpID, now int64) (r *Result, late bool) {
	s := id.Serial()
	o := rs.origin(h, s.Entry)
	if o.usedAt = now; s.Number < o.Mark {
		return nil, true
	}
	if s.Mark > o.Mark {
		o.Mark = s.Mark
		o.results = slices.DeleteFunc(o.results, func(r Result) bool { return r.op.Serial().Number < o.Mark })
	}
	if s.Number > o.Number {
		o.Number = s.Number
		return nil, false
	}
	if i := slices.IndexFunc(o.results, func(r Result) bool { return r.op == id }); i >= 0 {
		return new(o.results[i]), false
	}
	return nil, false
}

// Add keeps the result of a write for which Find has found none.
func (rs *Results) Add(h ring.Slot, id session.OpID, resp *session.Response, renewed bool) {
	o, r := rs.origin(h, id.Serial().Entry), Result{op: id, Lost: len(resp.Value) > maxReply, Renewed: renewed}
	if !r.Lost {
		r.Response = *resp
	}
	if o.results = append(o.results, r); o.Entry == 0 && len(o.results) > maxUnnumbered {
		o.results = o.results[1:]
	}
}

func (rs *Results) origin(h ring.Slot, entry uint64) *origin {
	for _, o := range rs[h] {
		if o.Entry == entry {
			return o
		}
	}
	o := &origin{Serial: session.Serial{Entry: entry}}
	rs[h] = append(rs[h], o)
	return o
}

// Prune drops what is known of the processes that have sent a slot nothing for session.ResultTime.
func (rs *Results) Prune(h ring.Slot, now int64) {
	rs[h] = slices.DeleteFunc(rs[h], func(o *origin) bool { return time.Duration(now-o.usedAt) > session.ResultTime })
}
