package sim

import (
	"bytes"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/store/replicate/replica"
	"github.com/rondel-project/rondel/agent/store/replicate/restart"
	"github.com/rondel-project/rondel/agent/store/session"
)

// savedFile is what an orderly stop leaves for the next process.
type savedFile struct {
	manifest restart.Manifest
	logged
}

// askOthers tells the processes in reach that this one stops, and returns those that do not.
func (h *host) askOthers() (staying []member.Boot) {
	for _, o := range h.w.hosts {
		if o == h || !o.awake() || !h.w.net.linked(h.idx, o.idx) {
			continue
		}
		o.step(func(t replica.Time, out *replica.Out) { o.node.PeerStops(t, h.node.Sender(), out) })
		if !o.ending {
			staying = append(staying, o.boot)
		}
	}
	return staying
}

// save saves what the processes that are not stopping do not hold.
func (h *host) save() {
	m, ok := h.node.Restart.Manifest(h.askOthers())
	if !ok || h.w.backend {
		return
	}
	doubted := h.node.Store.DoubtedDowntime()
	h.saved = &savedFile{manifest: m, logged: logged{at: h.w.now - int64(doubted), date: h.date().Add(-doubted)}}
	for s := range ring.Slot(ring.Slots) {
		h.saved.records = h.node.Restart.AppendSlot(h.saved.records, replica.Time{Mono: h.mono() - int64(doubted)}, &m, s)
	}
}

// loadSaved gives a new process the file, once.
func (h *host) loadSaved() {
	f := h.saved
	if h.saved = nil; f == nil || h.cached == nil {
		return
	}
	if len(f.records) > 0 {
		if err := h.load(f.logged, f.date); err != nil {
			h.w.check.fail("m%d cannot read what it has saved: %v", h.idx, err)
		}
	}
	h.node.Restart.Restore(f.manifest, max(time.UnixMilli(h.time().Wall).Sub(f.date), 0))
}

// cart is a session or a Redis key of a visitor who sends one request after the other.
type cart struct {
	id     session.ID
	values []string // that it may have; "": it does not exist
	apart  bool     // a member outside its slot's set has saved it
}

// outage is a run in which all members stop in order and return, while carts are used (V12): a
// response always shows the last acknowledged state.
type outage struct {
	*world
	carts []*cart
	last  int

	awaitEnds    int64 // when the first member that has returned stops waiting for the others
	heldByAbsent bool  // isHeldByAbsent at the moment of the last response, which do notices up to 5 ms later
	wasAlone     bool  // the member that gave it had no leader
}

func (o *outage) running() []*host {
	return slices.DeleteFunc(slices.Clone(o.hosts), func(h *host) bool { return !h.up })
}

// do sends a request to a member that serves, and waits for the response.
func (o *outage) do(req *session.Request) (r *session.Response) {
	list := slices.DeleteFunc(o.running(), func(h *host) bool { return h.node.Self().Num == 0 })
	if len(list) == 0 {
		return &session.Response{Status: session.Unavailable}
	}
	h := list[o.rng.IntN(len(list))]
	h.ask(req, func(a *replica.Answer) {
		if a != nil { // the member has ended, after the run has failed
			r, o.heldByAbsent, o.wasAlone = a.Resp, o.isHeldByAbsent(req.ID), h.node.IsAlone()
		}
	})
	for r == nil {
		if o.run(o.now + 5*ms); o.check.over() {
			return &session.Response{Status: session.Unavailable}
		}
	}
	o.logf("cart %q at m%d: kind %d: %d %s by %d version %v", req.ID[8:14], h.idx, req.Kind, r.Status, r.Code, r.Owner, r.Version)
	return r
}

func (o *outage) write(c *cart, remove bool) bool {
	o.last++
	value := strconv.Itoa(o.last)
	req := &session.Request{Kind: session.Patch, ID: c.id, Attrs: []session.Attr{*session.NewAttr("value", []byte(value), "", false, session.Stamp{})}}
	words := [][]byte{[]byte("SET"), []byte("key"), []byte(value)}
	if remove {
		value, req, words = "", &session.Request{Kind: session.Delete, ID: c.id}, [][]byte{[]byte("DEL"), []byte("key")}
	}
	if c.id.IsKey() {
		req = &session.Request{Kind: session.Run, ID: c.id, Commands: [][][]byte{words}}
	}
	r := o.do(req)
	if r.Status == session.OK {
		c.values = nil
	}
	if r.Status == session.OK || r.Status == session.UnknownOutcome {
		c.values = append(c.values, value)
	}
	return r.Status == session.OK
}

func (o *outage) read(c *cart) bool {
	r, value := o.do(&session.Request{Kind: session.Get, ID: c.id}), ""
	if r.Status == session.OK {
		value = string(r.Record.Attr("value").Value)
	} else if r.Status != session.NotFound {
		return false
	}
	if !slices.Contains(c.values, value) {
		// If its last holders are not back within a minute, a key reads as missing, and a cart that was served
		// outside its set, or by a member that ran longer, as its other holders have it. With async logs,
		// any cart then reads as the others have it (S11).
		if (value == "" && c.id.IsKey() || c.apart || o.async) && !o.refuse && o.heldByAbsent && o.isOverdue() {
			if value == "" && c.id.IsKey() && !o.async && !o.disk && !o.wasAlone { // V25: the user may have logged out, unseen
				c.values = []string{""}
			}
			return false
		}
		o.check.fail("V12: cart %q shows %q, want one of %q", c.id[8:14], value, c.values)
	}
	return true
}

// isOverdue reports whether a member has waited a minute for the others (S10).
func (o *outage) isOverdue() bool { return o.awaitEnds != 0 && o.now >= o.awaitEnds }

// isHeldByAbsent reports whether a member has saved a session, or has it in its log, and does not run or
// has had no time to find the others and their leader.
func (o *outage) isHeldByAbsent(id session.ID) bool {
	return slices.ContainsFunc(o.hosts, func(h *host) bool {
		if !h.up {
			return h.disk != nil || h.saved != nil && bytes.Contains(h.saved.records, []byte(id))
		}
		slot, _ := id.Slot()
		searches := !h.node.IsNamed() && o.raft.leader >= 0 && (h.leader < 0 || o.now-h.foundAt < 500*ms)
		return (searches || h.node.Now().Since(h.node.Started().Mono) < 500*time.Millisecond) && h.node.Records.Get(slot, id) != nil
	})
}

// visit reports whether a new visitor gets a session.
func (o *outage) visit(key bool) bool {
	slot := ring.Slot(64 * o.rng.IntN(ring.Slots/64))
	for i := 0; i < ring.Slots/64 && o.raft.table.Stalled(slot); i++ { // as engine.View.Mint
		slot = (slot + 64) % ring.Slots
	}
	c := &cart{id: o.load.mint(slot), values: []string{""}}
	for key {
		c.id = session.KeyID(0, o.bytes(12))
		h, _ := c.id.Slot()
		key = h%64 != 0
	}
	o.carts = append(o.carts, c)
	return o.read(c) && o.write(c, false)
}

func (o *outage) shop() {
	for range 6 {
		c := o.carts[o.rng.IntN(len(o.carts))]
		if o.read(c) && !slices.Contains(c.values, "") {
			o.write(c, o.chance(0.25))
		}
	}
}

func (o *outage) beginStop(group []*host) {
	for _, h := range group {
		h.ending = true
		h.node.Restart.Announce()
		h.askOthers()
	}
}

func (o *outage) stopTogether(group []*host) {
	o.beginStop(group)
	o.run(o.now + o.between(sc, 3*sc))
	for _, h := range group {
		h.save()
		for _, c := range o.carts {
			slot, _ := c.id.Slot()
			if e := h.node.Records.Get(slot, c.id); e != nil && e.Hinted && !h.node.Table().Slots[slot].InSyncHas(h.node.Self()) && h.node.IsNamed() {
				c.apart = true
			}
		}
	}
	for _, h := range group {
		if h.disk != nil {
			h.disk.end()
		}
		h.crash(false)
	}
}

// killInTurn ends members during their stop, while visitors go on. Each has saved all changes so far.
func (o *outage) killInTurn(group []*host) {
	o.beginStop(group)
	for _, h := range group {
		o.run(o.now + o.between(0, 2*sc))
		o.shop()
		h.save()
		if len(o.running()) > 1 {
			h.saved.manifest.Behind, h.saved.manifest.Sole = true, false
		}
		h.crash(false)
	}
}

// startAgain starts a member. If it finds no other and has the last state of all sessions, it serves alone.
func (o *outage) startAgain(h *host) {
	if len(o.running()) == 0 {
		o.awaitEnds = o.now + int64(restart.AwaitFor)
	}
	hasAll := h.saved == nil || !h.saved.manifest.Behind
	for s := ring.Slot(0); s < ring.Slots && h.saved != nil; s += 64 { // those that carts use
		hasAll = hasAll && !h.saved.manifest.Lacks.Has(s)
	}
	h.start()
	h.step(func(t replica.Time, out *replica.Out) { h.node.Adopt(t, h.cached, out) })
	if len(o.running()) > 1 || o.members == 1 {
		return
	}
	o.run(o.now + 3*sc/2)
	if serves := hasAll && !o.refuse; o.visit(false) != serves || o.visit(true) != serves {
		o.check.fail("V12: a member that is alone must serve new visitors in serve mode if it awaits nobody, and only then")
	}
}

func (o *outage) play() {
	o.run(5 * sc)
	for i := range 12 {
		o.visit(i%2 == 0)
	}
	punctual := o.chance(0.6) // all return within a minute
	for up := o.running(); len(up) > 0; up = o.running() {
		o.shop()
		o.rng.Shuffle(len(up), func(i, j int) { up[i], up[j] = up[j], up[i] })
		// A member's log counts although another one goes on. That is safe only if it returns in time.
		logsMayLag := punctual || o.refuse
		if !o.disk || logsMayLag {
			up = up[:1+o.rng.IntN(len(up))]
		}
		if !o.disk && !o.async && logsMayLag && o.chance(0.3) {
			o.killInTurn(up)
		} else {
			o.stopTogether(up)
		}
		o.run(o.now + o.between(2*sc, 6*sc))
	}
	for n, i := range o.rng.Perm(o.members) {
		o.startAgain(o.hosts[i])
		o.run(o.now + o.between(0, 3*sc))
		if !punctual || n == o.members-1 || o.now < o.awaitEnds-25*sc { // requests that wait take their time
			o.shop()
		}
		if n == 0 && o.chance(0.3) {
			o.stopTogether(o.running())
			o.run(o.now + 2*sc)
			o.startAgain(o.hosts[i])
		}
		if !punctual && o.chance(0.5) { // longer than ring.stall_timeout too
			o.run(o.now + int64(restart.AwaitFor) + 5*sc)
			if (!o.visit(false) || !o.visit(true)) && !o.refuse {
				o.check.fail("V12: a new visitor gets no session from %d members", n+1)
			}
			o.shop()
		}
	}
	for end := o.now + restAtMost; o.now < end && !o.check.over(); {
		if o.run(o.now + 5*sc); o.check.atRest() == "" {
			break
		}
	}
	if bad := o.check.atRest(); bad != "" || o.check.lost {
		o.check.fail("V8: a slot was reset: %v; %s", o.check.lost, bad)
	}
	for _, c := range o.carts {
		if !o.check.over() && !o.read(c) {
			o.check.fail("V12: a cart cannot be read after all members have returned")
		}
	}
}

// restartShare is how many seeds of TestSim there are for one of this test, whose runs are longer.
const restartShare = 4

func TestSim_allMembersRestart(t *testing.T) {
	t.Parallel()
	for n := *seed; n < *seed+uint64(max(*seeds/restartShare, 1)); n++ {
		s := scenario{
			seed: n, members: []int{1, 2, 3, 3, 5}[n%5], disk: n%7 == 0, async: n%7 > 3,
			replicas: 2, syncSlots: ring.Slots, downMax: time.Hour, reapAfter: 10 * time.Minute,
		}
		s.refuse = n%3 == 0 && s.members > 1
		o := &outage{world: newWorld(s)}
		o.check.merges = s.async
		for _, h := range o.hosts {
			h.wallOff = 0 // ids are minted by the true time
		}
		if o.play(); len(o.check.broken) > 0 {
			t.Errorf("%v:\n  %s\nagain with: go test ./agent/store/replicate/sim -run %s -seeds=1 -seed=%d", s, strings.Join(o.check.broken, "\n  "), t.Name(), n)
		}
	}
}

// A key that a member deletes while it is alone stays deleted, however long the other's file waits.
func TestSim_savedForLongerThanTombstones(t *testing.T) {
	t.Parallel()
	o := &outage{world: newWorld(scenario{seed: 1, members: 2, replicas: 2, syncSlots: ring.Slots, downMax: time.Hour, reapAfter: time.Hour})}
	first := o.hosts[0]
	first.wallOff = 0
	o.run(5 * sc)
	created := o.visit(true)
	created = o.visit(true) && created
	o.stopTogether(o.hosts)
	o.startAgain(first)
	deleted := o.write(o.carts[0], true)
	first.paused = o.now + int64(o.params().Tombstone+time.Hour)
	o.run(first.paused + 5*sc)
	o.startAgain(o.hosts[1])
	o.run(o.now + 10*sc)
	if !created || !deleted || !o.read(o.carts[0]) || !o.read(o.carts[1]) || o.check.over() {
		t.Errorf("created %v, deleted %v: %v", created, deleted, o.check.broken)
	}
}

// The same if the others have loaded their files and opened the slots before they meet that member.
func TestSim_oldDeletionsReachALaterOwner(t *testing.T) {
	t.Parallel()
	o := &outage{world: newWorld(scenario{seed: 1, members: 3, replicas: 2, syncSlots: ring.Slots, downMax: time.Hour, reapAfter: time.Hour})}
	first := o.hosts[0]
	first.wallOff = 0
	o.run(5 * sc)
	done := true
	for range 3 {
		done = done && o.visit(true)
	}
	o.stopTogether(o.hosts)
	o.startAgain(first)
	done = done && o.write(o.carts[0], true) && o.write(o.carts[1], true)
	back := o.now + int64(o.params().Tombstone+time.Hour)
	first.paused = back
	o.run(back - 30*sc)
	o.startAgain(o.hosts[1])
	o.startAgain(o.hosts[2])
	o.run(back + 20*sc)
	if !done || !o.read(o.carts[0]) || !o.read(o.carts[1]) || !o.read(o.carts[2]) || o.check.over() {
		t.Errorf("written %v: %v", done, o.check.broken)
	}
}

// A member renews a session while it is alone, and is paused while the others return and let it expire (E8).
func TestSim_renewalOutlastsAPause(t *testing.T) {
	t.Parallel()
	for n := range uint64(6) {
		s := scenario{seed: n, members: 3, disk: true, replicas: 2, syncSlots: ring.Slots, downMax: time.Hour, reapAfter: time.Hour}
		o := &outage{world: newWorld(s)}
		o.run(5 * sc)
		id := o.load.mint(ring.Slot(64 * n))
		wantOK := func(what string, req *session.Request) {
			if r := o.do(req); r.Status != session.OK || o.check.over() {
				t.Errorf("seed %d, %s: %s %v", n, what, r.Code, o.check.broken)
			}
		}
		wantOK("create", &session.Request{Kind: session.Create, ID: id, TTL: 30 * time.Second})
		for _, h := range o.hosts[1:] {
			h.crash(false)
		}
		o.run(30 * sc)
		wantOK("renew", &session.Request{Kind: session.Touch, ID: id})
		o.hosts[0].paused = 50 * sc
		for _, h := range o.hosts[1:] {
			o.startAgain(h)
		}
		o.run(52 * sc)
		wantOK("read after the pause", &session.Request{Kind: session.Get, ID: id})
	}
}

// A member that returns to a side answers for its records as soon as it is asked, before it serves itself.
func TestSim_returningMemberAnswersItsSide(t *testing.T) {
	t.Parallel()
	o := &outage{world: newWorld(scenario{seed: 1, members: 5, replicas: 2, syncSlots: ring.Slots, downMax: time.Hour, reapAfter: time.Hour})}
	o.run(5 * sc)
	for range 20 {
		o.visit(true)
	}
	first, second := o.hosts[0], o.hosts[2]
	first.wallOff = 0
	o.stopTogether([]*host{first, o.hosts[1], o.hosts[3]}) // they stay in the sets, and save nothing that the others go on serving
	o.stopTogether(o.running())
	o.startAgain(first)
	o.run(o.awaitEnds + 5*sc)
	o.startAgain(second)
	for end := o.now + sc; len(first.node.Side()) == 0 && o.now < end; {
		o.run(o.now + 5*ms)
	}
	asked := 0
	for _, c := range o.carts {
		if h, _ := c.id.Slot(); second.node.Records.Get(h, c.id) != nil && first.node.Records.Get(h, c.id) == nil && first.node.Server(h) == first.number() {
			asked++
			first.ask(&session.Request{Kind: session.Get, ID: c.id}, func(a *replica.Answer) {
				if a.Resp.Status == session.OK {
					asked--
				}
			})
		}
	}
	o.run(o.now + 300*ms) // a message that the network loses is sent again
	if merges, _ := first.node.Unfinished(); asked == 0 || merges != asked || second.node.IsAlone() {
		t.Errorf("%d of %d keys are being merged", merges, asked)
	}
	if o.run(o.now + 2*sc); asked > 0 {
		t.Errorf("%d keys were not found", asked)
	}
}
