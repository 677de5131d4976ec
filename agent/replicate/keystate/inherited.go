package keystate

import (
	"maps"
	"slices"

	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/session"
)

// Inherited has the operations that keys remembered when their slot's epoch changed. The replies to these
// may be lost, and a busy key's record drops them sooner than their agents send them again.
//
// Only the owner has them, while its slot stays open.
type Inherited [ring.Slots]map[session.ID]inheritance

type inheritance struct {
	from session.Gen // the last generation that ops has
	ops  []session.Op
}

// Ops returns a key's operations from the generations before gen, in which it is about to be written.
func (in *Inherited) Ops(h ring.Slot, rec *session.Record, gen session.Gen) []session.Op {
	x := in[h][rec.ID]
	if rec.Gen != gen && rec.Gen != x.from && len(rec.Ops) > 0 {
		if in[h] == nil {
			in[h] = map[session.ID]inheritance{}
		}
		x = inheritance{rec.Gen, slices.Concat(x.ops, rec.Ops)}
		in[h][rec.ID] = x
	}
	return x.ops
}

// Prune drops the keys of a slot whose operations no agent sends any more.
func (in *Inherited) Prune(h ring.Slot, now int64) {
	maps.DeleteFunc(in[h], func(_ session.ID, x inheritance) bool { return x.ops[len(x.ops)-1].IsAbandoned(now) })
	if len(in[h]) == 0 {
		in[h] = nil
	}
}
