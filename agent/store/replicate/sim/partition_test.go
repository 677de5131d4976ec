package sim

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/store/replicate/replica"
	"github.com/rondel-project/rondel/agent/store/session"
)

// trace is a command on a key, as the table of merges sees it.
type trace struct {
	at       int64
	kind     string // "string" or "hash"; "": a deletion
	field    string // "": only the deadline is set
	value    string // "": the field is removed
	deadline int64  // 0: it stays
	saw      int64  // the latest deletion that its side had seen
	blind    bool
}

const never = math.MaxInt64

// knowledge is the commands on one key that a side knows of.
type knowledge []trace

func (k knowledge) deletion() (at int64) {
	for _, e := range k {
		if e.kind == "" {
			at = max(at, e.at)
		}
	}
	return at
}

// deletions returns what remains of a key that is freed.
func (k knowledge) deletions() knowledge {
	return slices.DeleteFunc(k, func(e trace) bool { return e.kind != "" })
}

// merged returns the key that the manual's table of merges promises, without regard to its deadline.
func (k knowledge) merged() (kind string, fields map[string]string, deadline int64) {
	writes := slices.DeleteFunc(slices.Clone(k), func(e trace) bool { return e.kind == "" || e.saw < k.deletion() })
	if slices.ContainsFunc(writes, func(e trace) bool { return !e.blind }) {
		writes = slices.DeleteFunc(writes, func(e trace) bool { return e.blind })
	}
	slices.SortFunc(writes, func(a, b trace) int { return cmp.Compare(a.at, b.at) })
	for _, e := range writes {
		kind = max(kind, e.kind)
	}
	fields, deadline = map[string]string{}, never
	for _, e := range writes {
		if e.kind != kind {
			continue
		}
		if deadline = cmp.Or(e.deadline, deadline); e.value != "" {
			fields[e.field] = e.value
		} else {
			delete(fields, e.field)
		}
	}
	return kind, fields, deadline
}

// shows returns the type and the fields that a client reads.
func (k knowledge) shows(now int64) (string, map[string]string) {
	kind, fields, deadline := k.merged()
	if now >= deadline || len(fields) == 0 {
		return "none", nil
	}
	return kind, fields
}

// sharedKey is a key on the sides of a partition.
type sharedKey struct {
	id    session.ID
	isNew bool // no side has had it before the partition
	sides [2]knowledge
	blind [2]bool
	story []string
}

// isPrivate reports whether a side's key is newer than the partition, so that the other side cannot hold it.
func (s *sharedKey) isPrivate(side int) bool { return s.isNew || s.blind[side] }

// command returns a random command for a side, and adds what it does to the side's knowledge.
func (s *sharedKey) command(w *world, side int) string {
	k, v := &s.sides[side], strconv.FormatInt(w.now/ms, 10)
	kind, _, deadline := k.merged()
	visible, fields := k.shows(w.now)
	discard := func() {
		if s.isPrivate(side) {
			*k = k.deletions()
		} else {
			*k = append(*k, trace{at: w.now - 1})
		}
	}
	write := func(kind, field, value string, deadline int64) {
		*k = append(*k, trace{w.now, kind, field, value, deadline, k.deletion(), s.blind[side] && k.deletion() == 0})
	}
	ttl, field := []int64{2500, 1800_000}[w.rng.IntN(2)], []string{"f", "g"}[w.rng.IntN(2)]
	switch p := w.rng.IntN(8); {
	case p == 0:
		*k = append(*k, trace{at: w.now})
		return "DEL K"
	case p <= 2 && visible != "none":
		write(kind, "", "", w.now+ttl*ms)
		return fmt.Sprint("PEXPIRE K ", ttl)
	case p == 3 && kind != "string":
		write("hash", field, "", 0)
		return "HDEL K " + field
	case p >= 6 && visible != "string":
		if kind == "string" || w.now >= deadline {
			discard()
		}
		write("hash", field, v, map[string]int64{"none": never}[visible])
		return fmt.Sprint("HSET K ", field, " ", v)
	case visible == "string" && w.chance(0.5):
		v = fields["value"]
	case kind == "hash":
		discard()
	}
	write("string", "value", v, w.now+ttl*ms)
	return fmt.Sprint("SET K ", v, " PX ", ttl)
}

// expire frees what has expired of a key that no other side can hold.
func (s *sharedKey) expire(now int64) {
	for side, k := range s.sides {
		if _, fields, deadline := k.merged(); s.isPrivate(side) && now >= deadline && len(fields) > 0 {
			s.sides[side] = k.deletions()
		}
	}
}

// send sends a command, which must not fail, and then checks what the member shows.
func (s *sharedKey) send(h *host, text string, k knowledge) {
	w := h.w
	s.story = append(s.story, fmt.Sprintf("%v m%d %s", dur(w.now), h.idx, text))
	h.redis(s.id, text, func(reply string) {
		if reply == "" || reply[0] == '-' {
			w.check.fail("V17: %s %q: %s", short(s.id), reply, strings.Join(s.story, "; "))
		}
		h.ask(&session.Request{Kind: session.Get, ID: s.id}, func(a *replica.Answer) {
			key, got := session.AsKey(a.Resp.Record, 0), map[string]string{}
			for name, v := range key.Fields.All() {
				got[name] = string(v)
			}
			if kind, want := k.shows(w.now); a.Resp.IsTransient() || string(key.Type) != kind || !maps.Equal(got, want) {
				w.check.fail("V17: m%d shows %s as %s %v (%s), want %s %v; blind %v: %s", h.idx, short(s.id), key.Type, got, a.Resp.Code, kind, want, s.blind, strings.Join(s.story, "; "))
			}
		})
	})
}

// flush does the part of FLUSHDB that concerns all sides.
func (h *host) flush(keys []*sharedKey, side int) {
	w := h.w
	for slot := ring.Slot(0); slot < ring.Slots; slot += 64 {
		id := session.FlushID(0, slot)
		h.ask(&session.Request{Kind: session.Run, ID: id, NewID: id, Commands: [][][]byte{{[]byte("DEL"), []byte("key")}}}, func(a *replica.Answer) {
			if a.Resp.Status != session.OK {
				w.check.fail("V17: the flush of slot %d: %s", slot, a.Resp.Code)
			}
		})
	}
	for _, s := range keys {
		s.sides[side] = append(s.sides[side], trace{at: w.now})
		s.story = append(s.story, fmt.Sprintf("%v m%d FLUSHDB", dur(w.now), h.idx))
	}
}

// newSharedKey returns a key that is missing, a string with or without a deadline, or a hash.
func newSharedKey(w *world, n int) *sharedKey {
	s, end := &sharedKey{id: w.newKey(func(h ring.Slot) bool { return h%64 == 0 }), isNew: n%4 == 0}, w.now+14500*ms
	var text string
	switch n % 4 {
	case 0:
		return s
	case 1:
		text, s.sides[0] = "SET K 1 PX 14500", knowledge{{at: w.now, kind: "string", field: "value", value: "1", deadline: end}}
	case 2:
		text, s.sides[0] = "SET K 1", knowledge{{at: w.now, kind: "string", field: "value", value: "1"}}
	default:
		text, s.sides[0] = "HSET K f 1; PEXPIRE K 14500", knowledge{{at: w.now, kind: "hash", field: "f", value: "1", deadline: end}}
	}
	s.send(w.hosts[0], text, s.sides[0])
	return s
}

// V17: in a long partition each side shows what was done there. Afterwards the table of merges holds, and
// deleted keys leave nothing.
func TestSim_partitions(t *testing.T) {
	eachSeed(t, 6, func(seed uint64) *world {
		w := newWorld(withDefaults(seed, 0))
		for _, h := range w.hosts {
			h.wallOff = 0 // otherwise nobody knows which command was later
		}
		age := int64(seed/3%2) * 35 * sc // by then the leader announces settled deletions
		w.run(age + 3*sc)
		keys := make([]*sharedKey, 200)
		for i := range keys {
			keys[i] = newSharedKey(w, i)
		}
		w.run(age + 4*sc)
		sides := w.partition(age + 23*sc)
		for _, s := range keys {
			h, _ := s.id.Slot()
			before := s.sides[0]
			for side, hosts := range sides {
				s.blind[side] = !slices.ContainsFunc(hosts, func(x *host) bool { return w.raft.table.Slots[h].InSyncHas(x.node.Self()) })
				if s.sides[side] = nil; !s.blind[side] {
					s.sides[side] = slices.Clone(before)
				}
			}
		}
		for round := range int64(7) { // the leader marks only two members down in 5 s; deadlines fall between the rounds
			w.run(age + (16+round)*sc)
			for _, s := range keys {
				if s.expire(w.now); w.chance(0.5) {
					side := w.rng.IntN(2)
					text := s.command(w, side)
					s.send(sides[side][w.rng.IntN(len(sides[side]))], text, slices.Clone(s.sides[side]))
				}
			}
			if w.run(w.now + 250*ms); w.chance(0.07) {
				side := w.rng.IntN(2)
				sides[side][0].flush(keys, side)
			}
		}
		w.run(age + 28*sc)
		for _, s := range keys {
			s.expire(age + 23*sc)
			s.send(w.hosts[w.rng.IntN(w.members)], "TYPE K", slices.Concat(s.sides[0], s.sides[1]))
		}
		w.run(age + 83*sc)
		for _, h := range w.hosts {
			if live, all, _ := h.node.Records.Total(); live != all && !w.check.over() {
				w.check.fail("V17: m%d has %d tombstones after a minute", h.idx, all-live)
			}
		}
		if bad := w.check.atRest(); bad != "" && !w.check.over() {
			w.check.fail("V8: %s", bad)
		}
		return w
	})
}

// partition cuts the members into two sides until some time.
func (w *world) partition(until int64) (sides [2][]*host) {
	cut := 1 + w.rng.IntN(1<<w.members-2)
	for i, h := range w.hosts {
		sides[cut>>i&1] = append(sides[cut>>i&1], h)
	}
	for _, a := range sides[0] {
		for _, b := range sides[1] {
			w.net.cut[a.idx][b.idx], w.net.cut[b.idx][a.idx] = until, until
		}
	}
	w.logf("partition %05b", cut)
	return sides
}
