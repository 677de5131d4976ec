package gossip

import (
	"bytes"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/netip"
	"slices"
	"time"

	"github.com/rondel-project/rondel/agent/mesh/member"
)

// Member is an agent as this one sees it.
type Member struct {
	member.Meta
	Name       string
	Addr       netip.Addr
	GossipPort uint16
	Status     member.Status
	Since      time.Time // when Status was last changed, by this agent's clock
}

func newMember(name string, at netip.AddrPort, meta member.Meta) Member {
	return Member{Meta: meta, Name: name, Addr: at.Addr(), GossipPort: at.Port()}
}

// Gossip is the address of the member's gossip port.
func (m Member) Gossip() netip.AddrPort { return netip.AddrPortFrom(m.Addr, m.GossipPort) }

// RPC is the address of the member's port for other agents.
func (m Member) RPC() netip.AddrPort { return netip.AddrPortFrom(m.Addr, m.RPCPort) }

// IsPresent reports whether the member runs and can be reached, as far as gossip knows.
func (m Member) IsPresent() bool {
	return m.Status == member.Alive || m.Status == member.Leaving
}

// reservesName reports whether the member failed so recently that no member but
// itself may use its name yet.
func (m *Member) reservesName(from member.ID, now time.Time) bool {
	return m.ID != from && m.Status == member.Failed && now.Sub(m.Since) <= reclaimTime
}

// EventKind is what happened to a member.
type EventKind uint8

// The kinds of events.
const (
	Joined   EventKind = iota + 1 // is present: new, or back after Failed or Left
	Rebooted                      // is present under another boot, without an event in between
	Updated                       // its metadata changed
	Left                          // left, or an operator removed it
	Failed                        // crashed, or is cut off
	Removed                       // not listed any more
)

// String returns a word for logs.
func (k EventKind) String() string {
	switch k {
	case Joined:
		return "joined"
	case Rebooted:
		return "rebooted"
	case Updated:
		return "updated"
	case Left:
		return "left"
	case Failed:
		return "failed"
	case Removed:
		return "removed"
	}
	return fmt.Sprintf("event %d", uint8(k))
}

// Event says how a member changed. Events of one member come in order; when
// several changes happen before the receiver takes the first, they become one.
type Event struct {
	Kind   EventKind
	Member Member
	// Before is the boot of the last event, zero for none: where it differs from
	// Member.Boot, everything the member held in memory is lost.
	Before member.Boot
}

// How long members that are not present stay in the list.
const (
	keepFailed = 72 * time.Hour
	keepLeft   = 24 * time.Hour
)

// tombstone says that a run of a member has ended for good: the member left, or an
// operator removed it. A higher seq wins, so that the tombstone of a member that is
// alive after all can be revoked.
type tombstone struct {
	boot   member.Boot
	seq    uint64
	left   bool // false: revoked
	prune  bool // the member is not listed any more
	bySelf bool // the member itself has left
	since  time.Time
}

// members is the list of members with their tombstones. It has no lock of its own.
type members struct {
	byName     map[string]*Member
	tombstones map[member.ID]tombstone
	changed    []string           // names of members that changed since the last call of events
	before     map[string]*Member // what they were then
}

func newMembers() *members {
	return &members{byName: map[string]*Member{}, tombstones: map[member.ID]tombstone{}, before: map[string]*Member{}}
}

// markChanged remembers a member as it is before it changes.
func (l *members) markChanged(name string) {
	if _, ok := l.before[name]; ok {
		return
	}
	var old *Member
	if m := l.byName[name]; m != nil {
		c := *m
		old = &c
	}
	l.before[name] = old
	l.changed = append(l.changed, name)
}

// setPresent adds or updates a member that is alive and has this metadata.
func (l *members) setPresent(name string, at netip.AddrPort, meta member.Meta, now time.Time) {
	l.markChanged(name)
	m := newMember(name, at, meta)
	m.Status, m.Since = member.Alive, now
	if meta.Leaving || meta.Departed {
		m.Status = member.Leaving
	}
	if old := l.byName[name]; old != nil && old.Status == m.Status && old.Boot == m.Boot {
		m.Since = old.Since
	}
	if t := l.tombstones[meta.ID]; meta.Departed && (t.boot != meta.Boot || !t.left) {
		l.tombstones[meta.ID] = tombstone{boot: meta.Boot, seq: t.seq + 1, left: true, bySelf: true}
	}
	// A member that was renamed keeps only its new name.
	for other, o := range l.byName {
		if other != name && o.ID == m.ID && !o.IsPresent() {
			l.remove(other)
		}
	}
	l.byName[name] = &m
}

// setFailed marks a member that does not respond any more.
func (l *members) setFailed(name string, now time.Time) {
	m := l.byName[name]
	if m == nil || !m.IsPresent() {
		return
	}
	l.markChanged(name)
	m.Status, m.Since = member.Failed, now
	if other := l.byID(m.ID); other != m && other.IsPresent() {
		delete(l.byName, name) // it continues under another name
		return
	}
	l.applyTombstone(m, now)
}

// addAbsent adds a member that another agent lists as failed or left, unless it is
// known here.
func (l *members) addAbsent(name string, at netip.AddrPort, meta member.Meta, status member.Status, now time.Time) bool {
	if t := l.tombstones[meta.ID]; l.byName[name] != nil || l.byID(meta.ID) != nil || t.boot == meta.Boot && t.left && t.prune {
		return false
	}
	l.markChanged(name)
	m := newMember(name, at, meta)
	m.Status, m.Since = status, now
	l.byName[name] = &m
	l.applyTombstone(&m, now)
	return true
}

// applyTombstone marks a member as left, or removes it, if the tombstone is about its
// present run and that has ended.
func (l *members) applyTombstone(m *Member, now time.Time) {
	if !l.hasLeft(m.ID, m.Boot) || m.IsPresent() {
		return
	}
	l.markChanged(m.Name)
	if l.tombstones[m.ID].prune {
		delete(l.byName, m.Name)
		return
	}
	if m.Status != member.Left {
		m.Status, m.Since = member.Left, now
	}
}

// addTombstone takes a tombstone from another agent and reports whether it was new.
func (l *members) addTombstone(id member.ID, t tombstone, now time.Time) bool {
	if old, ok := l.tombstones[id]; ok {
		// Equal numbers about two runs: any rule will do that all agents share.
		if t.seq < old.seq || t.seq == old.seq && bytes.Compare(t.boot[:], old.boot[:]) <= 0 {
			return false
		}
	}
	t.since = now
	l.tombstones[id] = t
	if m := l.byID(id); m != nil {
		l.applyTombstone(m, now)
	}
	return true
}

// hasLeft reports whether a run of a member has a tombstone, so that gossip about it
// is out of date.
func (l *members) hasLeft(id member.ID, boot member.Boot) bool {
	t, ok := l.tombstones[id]
	return ok && t.left && t.boot == boot
}

func (l *members) byID(id member.ID) *Member {
	var found *Member
	for _, m := range l.byName {
		if m.ID == id && (found == nil || m.IsPresent()) {
			found = m
		}
	}
	return found
}

// present returns the members that are present.
func (l *members) present() []*Member {
	list := slices.Collect(maps.Values(l.byName))
	return slices.DeleteFunc(list, func(m *Member) bool { return !m.IsPresent() })
}

// random picks one of the members that are present and not in skip.
func (l *members) random(skip ...member.ID) (Member, bool) {
	list := slices.DeleteFunc(l.present(), func(m *Member) bool { return slices.Contains(skip, m.ID) })
	if len(list) == 0 {
		return Member{}, false
	}
	return *list[rand.IntN(len(list))], true
}

func (l *members) remove(name string) {
	if l.byName[name] != nil {
		l.markChanged(name)
		delete(l.byName, name)
	}
}

// expire removes members and tombstones that are old.
func (l *members) expire(now time.Time) {
	for name, m := range l.byName {
		age := now.Sub(m.Since)
		if m.Status == member.Failed && age > keepFailed || m.Status == member.Left && age > keepLeft {
			l.remove(name)
		}
	}
	for id, t := range l.tombstones {
		if t.since.IsZero() {
			t.since = now
			l.tombstones[id] = t
		} else if now.Sub(t.since) > keepFailed+keepLeft {
			delete(l.tombstones, id)
		}
	}
}

// events returns what changed since the last call.
func (l *members) events() (out []Event) {
	for _, name := range l.changed {
		out = append(out, compare(l.before[name], l.byName[name])...)
	}
	l.changed = nil
	clear(l.before)
	return out
}

func compare(before, after *Member) []Event {
	switch {
	case before == nil && after == nil:
		return nil
	case after == nil:
		return []Event{{Removed, *before, before.Boot}}
	case before != nil && before.ID != after.ID:
		replaced := *before
		replaced.Status = member.Left
		return append([]Event{{Removed, replaced, before.Boot}}, compare(nil, after)...)
	}
	e := Event{Member: *after}
	wasPresent := false
	if before != nil {
		e.Before = before.Boot
		wasPresent = before.IsPresent()
	}
	switch {
	case after.IsPresent() && !wasPresent:
		e.Kind = Joined
	case after.IsPresent() && before.Boot != after.Boot:
		e.Kind = Rebooted
	case after.IsPresent():
		b := *before
		b.Since = after.Since
		if b == *after {
			return nil
		}
		e.Kind = Updated
	case before != nil && before.Status == after.Status:
		return nil
	case after.Status == member.Left:
		e.Kind = Left
	default:
		e.Kind = Failed
	}
	return []Event{e}
}
