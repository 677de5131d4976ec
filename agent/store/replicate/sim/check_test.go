package sim

import (
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/anishathalye/porcupine"

	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/store/replicate/message"
	"github.com/rondel-project/rondel/agent/store/replicate/replica"
	"github.com/rondel-project/rondel/agent/store/session"
)

// checker checks the invariants V1 to V11.
type checker struct {
	w      *world
	broken []string
	active map[ring.Slot]map[uint64]ring.Incarnation
	ids    map[session.ID]*family
	past   replica.Stats // counters of processes that have ended
	lost   bool          // the last copy of a slot was lost: no more checks
	merges bool          // slots may restart from former copies, and the checks go on (S11)
}

func (c *checker) init(w *world) {
	c.w, c.active = w, map[ring.Slot]map[uint64]ring.Incarnation{}
}

func (c *checker) fail(format string, args ...any) {
	if len(c.broken) < 10 {
		c.broken = append(c.broken, fmt.Sprintf("at %v: ", time.Duration(c.w.now))+fmt.Sprintf(format, args...))
		c.w.logf("BROKEN: "+format, args...)
	}
}

// over reports whether the run can end.
func (c *checker) over() bool { return c.lost || len(c.broken) > 0 }

// checkStep checks a Node after each step.
func (c *checker) checkStep(h *host) {
	t := h.node.Table()
	if t.Epoch < h.tableSeen {
		c.fail("V5: the epoch of m%d fell from %d to %d", h.idx, h.tableSeen, t.Epoch)
	}
	h.tableSeen = t.Epoch
	if n := h.node.Stats().Divergence; n > h.divergence {
		h.divergence = n
		if c.w.refuse {
			c.fail("E5: m%d found copies in sync that differ", h.idx)
		}
	}
	if h.out.Table != nil && c.w.chance(0.05) {
		c.sameTable(h, t)
	}
	if h.node.IsAlone() {
		h.detachedAt, c.w.split = c.w.now, true
	}
	c.checkLease(h)
	if c.w.chance(0.01) || c.w.shortQueues && c.w.chance(0.1) {
		c.checkQueues(h)
	}
	for i := range h.out.Answers {
		c.checkAnswer(h, h.out.Answers[i].Resp)
	}
	for i := range h.out.Sends {
		if r, ok := h.out.Sends[i].Msg.(*message.Reply); ok {
			c.checkAnswer(h, r.Resp)
		}
	}
}

// grant records when a lease ends in true time: ring.LeaseTime after it was requested.
func (c *checker) grant(h *host, g *ring.Grant) {
	asked := int64(float64(g.Sent-h.offset) / h.rate)
	h.granted = max(h.granted, asked+int64(ring.LeaseTime))
}

// checkLease is V3: without a valid lease nothing is read and no write begins. Only refuse mode
// has leases. A write that began with a lease may be committed after its end: the next owner has
// the write, or does not acknowledge it.
func (c *checker) checkLease(h *host) {
	s := h.node.Stats()
	if c.w.refuse && !c.w.alwaysLoad && (s.Reads > h.reads || s.Writes > h.writes) && c.w.now > h.granted {
		c.fail("V3: m%d read or wrote %v after the end of its lease", h.idx, time.Duration(c.w.now-h.granted))
	}
	h.reads, h.writes = s.Reads, s.Writes
}

// checkQueues is V9: each queue has a bound.
func (c *checker) checkQueues(h *host) {
	if bad := exceeded(h.node.Queues(), c.w.params(), 4<<10); bad != "" {
		c.fail("V9: m%d has too many %s: %+v", h.idx, bad, h.node.Queues())
	}
}

// sameTable compares a member's table with the one that was committed.
func (c *checker) sameTable(h *host, t *ring.Table) {
	i, ok := slices.BinarySearchFunc(c.w.raft.history, t.Epoch, func(x *ring.Table, e ring.Epoch) int { return int(x.Epoch) - int(e) })
	if !ok {
		c.fail("m%d has table %d, which was never committed", h.idx, t.Epoch)
		return
	}
	if o := c.w.raft.history[i]; !reflect.DeepEqual(t.Members, o.Members) || !slices.Equal(t.Order, o.Order) ||
		!slices.Equal(t.Keys, o.Keys) || t.Settings != o.Settings || t.NextNum != o.NextNum || !reflect.DeepEqual(t.Slots, o.Slots) {
		c.fail("table %d of m%d is not the one that was committed", t.Epoch, h.idx)
	}
}

// checkAnswer is V2: every copy in sync has the write to which an owner has responded.
func (c *checker) checkAnswer(h *host, r *session.Response) {
	if !c.w.refuse && !c.w.partitions && !r.Stale && r.Status == session.OK && r.ID != "" && r.Record == nil {
		c.checkReplicas(h, r)
	}
	if !c.w.refuse || c.w.backend || r.Status != session.OK || r.Replay || r.Stale || r.Owner != h.node.Self().Num || r.ID == "" {
		return
	}
	f := c.family(r.ID)
	if f == nil || f.fewerAcks {
		return
	}
	for _, x := range h.node.Table().Slots[f.slot].InSync {
		for _, o := range c.w.hosts {
			if !o.up || o.boot != x.Boot {
				continue
			}
			// It has acknowledged the write, and then followed a table that the owner does not
			// have yet.
			if s := &o.node.Table().Slots[f.slot]; s.Epoch > h.node.Table().Slots[f.slot].Epoch || !slices.Contains(s.InSync, x) {
				continue
			}
			e := o.node.Records.Get(f.slot, r.ID)
			if e == nil || e.Version().Compare(r.Version) < 0 {
				c.fail("V2: m%d answered with version %v of a session of family %d, which m%d, in sync at %d, does not have", h.idx, r.Version, f.n, o.idx, h.node.Table().Slots[f.slot].Epoch)
			}
		}
	}
}

// checkReplicas is V2 for serve mode without partitions: the replicas that an answer names have
// the record. Owners that were replaced, and do not know it yet, are not checked.
func (c *checker) checkReplicas(h *host, r *session.Response) {
	f := c.family(r.ID)
	if f == nil || r.Owner != h.node.Self().Num || r.Replay || h.node.Table().Slots[f.slot].Epoch != c.w.raft.table.Slots[f.slot].Epoch {
		return
	}
	s := &h.node.Table().Slots[f.slot]
	for _, num := range r.Replicas {
		boot, _ := s.InSyncBoot(num)
		for _, o := range c.w.hosts {
			if !o.up || o.boot != boot {
				continue
			}
			if e := o.node.Records.Get(f.slot, r.ID); e == nil || !e.Dead && e.Version().Compare(r.Version) < 0 {
				c.fail("V2: m%d names m%d for version %v of a session of family %d, which that does not hold", h.idx, o.idx, r.Version, f.n)
			}
		}
	}
}

func (c *checker) family(id session.ID) *family {
	if f := c.ids[id]; f != nil {
		return f
	}
	c.ids = map[session.ID]*family{}
	for _, f := range c.w.load.all {
		for _, x := range f.ids {
			c.ids[x] = f
		}
	}
	return c.ids[id]
}

// checkOpenSlots is V4: at most one member serves a slot in each slot epoch.
func (c *checker) checkOpenSlots(h *host, m ring.Message) {
	r, ok := m.(*ring.Renew)
	if !ok {
		return
	}
	for slot := range r.Slots.Open.All() {
		epoch := h.node.Table().Slots[slot].Epoch
		if c.active[slot] == nil {
			c.active[slot] = map[uint64]ring.Incarnation{}
		}
		if was, ok := c.active[slot][epoch]; ok && was != r.From {
			c.fail("V4: slot %d is open at %v and %v in slot epoch %d", slot, was, r.From, epoch)
		}
		c.active[slot][epoch] = r.From
	}
}

// checkTable is V5 for the table.
func (c *checker) checkTable(old, t *ring.Table) {
	if t.Epoch <= old.Epoch {
		c.fail("V5: epoch %d after %d", t.Epoch, old.Epoch)
	}
	for h := range ring.Slot(ring.Slots) {
		a, b := &old.Slots[h], &t.Slots[h]
		if b.Epoch < a.Epoch || b.Epoch > a.Epoch+1 || b.Epoch != a.Epoch && b.PrevEpoch != a.Epoch {
			c.fail("V5: slot %d goes from %d to %d, derived from %d", h, a.Epoch, b.Epoch, b.PrevEpoch)
		}
		if b.Epoch == a.Epoch && (b.Owner != a.Owner || !slices.Equal(a.InSync, b.InSync)) {
			c.fail("slot %d changed without a new slot epoch", h)
		}
		c.w.split = c.w.split || !t.Settings.Refuse && t.Stalled(h)
		if b.Lost && !a.Lost && !c.merges {
			c.lost = true
			if c.w.disk && !c.w.settingsChange {
				c.fail("the copies of slot %d are given up: %v", h, a.InSync)
			}
		}
		if _, ok := b.InSyncBoot(b.Owner); !ok && b.Epoch > 0 {
			c.fail("the owner of slot %d is not in sync", h)
		}
	}
	if c.w.log > 0 {
		s := t.Slots[c.w.load.slots[0]]
		c.w.logf("table %d: slot %d epoch %d owner %d insync %v learners %v", t.Epoch, c.w.load.slots[0], s.Epoch, s.Owner, s.InSync, s.Learners)
	}
}

// addStats adds the counters of a process that ends.
func (c *checker) addStats(h *host) {
	s := h.node.Stats()
	c.past.Divergence += s.Divergence
	c.past.Degraded += s.Degraded
	c.past.MergeConflicts += s.MergeConflicts
}

// atRest is V8: it returns the remaining problems some time after the last fault, or "".
func (c *checker) atRest() string {
	w := c.w
	t := w.raft.table
	for h := range ring.Slot(ring.Slots) {
		s := &t.Slots[h]
		if s.Epoch == 0 && !w.allSlots {
			continue
		}
		want := t.Want(h)
		if len(want) != min(int(t.Settings.Replicas)+1, len(w.hosts)) || len(t.Members) != len(w.hosts) {
			var members []string
			for _, m := range t.Members {
				members = append(members, fmt.Sprint(m.Incarnation(), m.State))
			}
			return fmt.Sprintf("slot %d wants %v of %v", h, want, members)
		}
		var in []member.Number
		for _, x := range s.InSync {
			in = append(in, x.Num)
		}
		slices.Sort(want)
		slices.Sort(in)
		if !slices.Equal(want, in) {
			return fmt.Sprintf("slot %d: in sync %v, wanted %v, owner %d, learners %v", h, in, want, s.Owner, s.Learners)
		}
		if s.Owner != t.Want(h)[0] {
			return fmt.Sprintf("slot %d is owned by %d, wanted %v", h, s.Owner, t.Want(h))
		}
		if bad := c.copies(h, s); bad != "" {
			return bad
		}
	}
	return ""
}

func (c *checker) copies(h ring.Slot, s *ring.SlotState) string {
	var sum uint64
	first := true
	for _, o := range c.w.hosts {
		if !o.up {
			return fmt.Sprintf("m%d is not up", o.idx)
		}
		store := o.node.Records
		if !s.InSyncHas(o.node.Self()) {
			if n := store.Count(h); n > 0 {
				return fmt.Sprintf("m%d holds %d records of slot %d, for which it is not wanted", o.idx, n, h)
			}
			continue
		}
		if c.w.backend {
			if n := store.Count(h); n > 0 && s.Owner != o.node.Self().Num {
				return fmt.Sprintf("m%d has %d sessions of slot %d in memory, which it does not own", o.idx, n, h)
			}
			continue
		}
		if first {
			sum, first = store.Sum(h), false
		} else if store.Sum(h) != sum {
			return fmt.Sprintf("the copies of slot %d differ: %s", h, c.differences(h, s))
		}
	}
	return ""
}

func (c *checker) differences(h ring.Slot, s *ring.SlotState) (text string) {
	for _, o := range c.w.hosts {
		if s.InSyncHas(o.node.Self()) {
			text += fmt.Sprintf("\n    m%d:", o.idx)
			var lines []string
			o.node.Records.Each(h, func(e *session.Entry) bool {
				lines = append(lines, fmt.Sprintf(" %s@%v dead=%v sum=%x hinted=%v", short(e.ID), e.Version(), e.Dead, e.Sum()&0xffff, e.Hinted))
				return true
			})
			slices.Sort(lines)
			for _, l := range lines {
				text += l
			}
		}
	}
	return text
}

// final checks the rules for the end of a run.
func (c *checker) final() {
	w := c.w
	for _, h := range w.hosts {
		c.addStats(h)
	}
	for k, n := range map[string]uint64{"degraded": c.past.Degraded, "conflicts": c.past.MergeConflicts, "divergence": c.past.Divergence} {
		w.stats[k] += int(n)
	}
	for _, f := range w.load.all {
		c.finalFamily(f)
	}
	if !w.split {
		w.load.redis.check()
	}
	for _, x := range w.load.crowds {
		x.final()
	}
	for _, f := range w.load.all {
		if f.fewerAcks || w.split && (w.partitions || f.degraded || f.unknown > 0 && c.past.Degraded > 0) {
			w.stats["unchecked"]++
			continue
		}
		w.stats["checked"]++
		c.versions(f)
		switch r, ops := linearizable(f); r {
		case porcupine.Illegal:
			c.fail("V1: the history of family %d (slot %d) is not linearizable%s", f.n, f.slot, describe(f, ops))
		case porcupine.Unknown:
			w.stats["undecided"]++
		}
	}
}

// versions checks that versions never decrease: an operation that begins after the response
// to another one gets no lower version, and a change gets a higher one.
func (c *checker) versions(f *family) {
	var ok []*op
	for _, o := range f.ops {
		if o.state == done && o.version.Ver > 0 && !o.replay && !o.out.differs && !o.out.exists {
			ok = append(ok, o)
		}
	}
	for _, b := range ok {
		for _, a := range ok {
			if a.in.id != b.in.id || a.ret >= b.call {
				continue
			}
			if d := b.version.Compare(a.version); d < 0 || d == 0 && b.changes() {
				c.fail("family %d: version %v (%v) after %v (%v)", f.n, b.version, b.in.kind, a.version, a.in.kind)
				return
			}
		}
	}
}

// holders are the processes that had a write when the response was sent.
type holders []member.Boot

func (k holders) alive(w *world) bool {
	return slices.ContainsFunc(w.hosts, func(h *host) bool { return h.awake() && slices.Contains(k, h.boot) })
}

// soleHolder returns the process that may be the only one to know a use of a session: without a
// leader, an owner responds when its copies do not know the new deadline yet (S1). began is when
// the request was sent. nil: the copies know it.
func (w *world) soleHolder(r *session.Response, began int64) holders {
	if m := w.raft.table.Member(r.Owner); m != nil && !w.refuse && !w.backend {
		if h := w.hosts[w.byID[m.ID]]; h.detachedAt >= began {
			return holders{h.boot}
		}
	}
	return nil
}

// isStale reports whether a response comes from a side of restarted processes, each of which has missed a slot epoch
// or has crashed without a whole log. In serve mode they go by their disks, and cannot know of uses in that epoch (S7).
func (w *world) isStale(r *session.Response, slot ring.Slot, epoch uint64) bool {
	m := w.raft.table.Member(r.Owner)
	if m == nil || w.refuse || !r.Stale {
		return false
	}
	server := w.hosts[w.byID[m.ID]]
	n := server.node
	return server.up && n.IsAlone() && n.Store.Holds(slot) != replica.Leftovers && !slices.ContainsFunc(w.hosts, func(h *host) bool {
		onSide := h.node == n || h.up && slices.Contains(n.Side(), h.node.Self())
		return onSide && (h.node.IsNamed() || h.node.Table().Slots[slot].Epoch >= epoch && h.node.Store.Holds(slot) != replica.Partial)
	})
}

// couldBe reports whether some of the family's increments and appends can lead to these values.
// In refuse mode nothing is in the list twice (V11). In serve mode both sides of a partition may
// do an operation, and then the later stamp wins.
func (f *family) couldBe(g attrs) bool {
	if g.n != "" {
		n, err := strconv.Atoi(g.n)
		if err != nil || n%3 != 0 && n%3 != 100%3 {
			return false
		}
	}
	added := map[string]int{}
	for _, x := range f.ops {
		if x.in.kind == appendTo {
			added[x.in.set.l]++
		}
	}
	for _, x := range strings.Split(strings.Trim(g.l, "[]"), ",") {
		if x == "" {
			continue
		}
		if added[x] == 0 {
			return false
		}
		if f.exactlyOnce {
			added[x]--
		}
	}
	return true
}

// record returns the session's record at the slot's owner, or in the store. nil: none.
func (w *world) record(h ring.Slot, id session.ID) *session.Record {
	if w.backend {
		return w.storage.record(id)
	}
	owner := w.raft.table.Member(w.raft.table.Slots[h].Owner)
	if e := w.hosts[w.byID[owner.ID]].node.Records.Get(h, id); e != nil {
		return e.Record()
	}
	return nil
}

// finalFamily is V6 and V10: deleted sessions stay deleted, and each value was written by a
// client.
func (c *checker) finalFamily(f *family) {
	wrote := map[string]bool{"": true, "100": true, "[]": true}
	ended := map[int]bool{}
	for _, x := range f.ops {
		wrote[x.in.set.a], wrote[x.in.set.b] = true, true
		// In serve mode the answer names the members that have the write. It survives as long as
		// one of them lives and hands it off to the owner (S6). But all of them may be away for so
		// long that they have to discard it (E2), while the other side still has the session.
		full := c.w.refuse || !c.w.longAbsence && (x.copies > 0 && x.replicas >= x.copies || x.holders.alive(c.w))
		if full && x.state == done && x.out.found && !x.out.differs && (x.in.kind == del || x.in.kind == rotate) {
			ended[x.in.id] = true
		}
	}
	for i, id := range f.ids {
		rec := c.w.record(f.slot, id)
		if rec == nil || rec.Dead {
			continue
		}
		if ended[i] && !f.fewerAcks {
			c.fail("V6: session %d of family %d was deleted and is there", i, f.n)
		}
		if g := got(rec); !wrote[g.a] || !wrote[g.b] || !f.couldBe(g) {
			c.fail("V10: family %d holds %+v, which no client wrote", f.n, g)
		}
	}
}

// describe prints a history, with the operations that did not happen.
func describe(f *family, _ []porcupine.Operation) (text string) {
	for _, o := range f.ops {
		end := fmt.Sprintf("%12.6f", float64(o.ret)/1e9)
		if o.state != done {
			end = [...]string{"running", "", "failed", "unknown"}[o.state]
		}
		text += fmt.Sprintf("\n    client %d  %12.6f .. %-12s %d tries  %-7v id %d to %d %v", o.client, float64(o.call)/1e9, end, o.tries, o.in.kind, o.in.id, o.in.to, o.in.set)
		if o.state == done {
			text += fmt.Sprintf(" -> %v at %v", o.out, o.version)
		}
	}
	return text
}
