package gossip

import (
	"testing"
	"time"

	"github.com/rondel-project/rondel/agent/mesh/member"
)

func kinds(l *members) (out []string) {
	for _, e := range l.events() {
		out = append(out, e.Member.Name+" "+e.Kind.String())
	}
	return out
}

func wantKinds(t *testing.T, l *members, want ...string) {
	t.Helper()
	got := kinds(l)
	if len(got) != len(want) {
		t.Fatalf("events %v, want %v", got, want)
	}
	for i := range got {
		if got[i] != want[i] {
			t.Fatalf("events %v, want %v", got, want)
		}
	}
}

func TestMembers_eventsCoalesce(t *testing.T) {
	t.Parallel()
	now := time.Unix(1000, 0)
	at := mustAddr("10.0.0.1:8701")
	meta := member.Meta{ID: member.NewID(), Boot: member.NewBoot()}
	l := newMembers()
	l.setPresent("a", at, meta, now)
	l.setPresent("a", at, meta, now)
	wantKinds(t, l, "a joined")
	wantKinds(t, l)
	l.setFailed("a", now)
	l.setPresent("a", at, meta, now)
	wantKinds(t, l) // no event in between
	l.setFailed("a", now)
	first := meta.Boot
	meta.Boot = member.NewBoot()
	l.setPresent("a", at, meta, now)
	events := l.events()
	if len(events) != 1 || events[0].Kind != Rebooted || events[0].Before != first {
		t.Fatalf("%+v", events)
	}
	meta.Epoch = 3
	l.setPresent("a", at, meta, now)
	wantKinds(t, l, "a updated")
	l.setFailed("a", now)
	wantKinds(t, l, "a failed")
	l.setPresent("a", at, meta, now)
	wantKinds(t, l, "a joined")
}

func TestMembers_replacedMember(t *testing.T) {
	t.Parallel()
	now := time.Unix(1000, 0)
	at := mustAddr("10.0.0.1:8701")
	l := newMembers()
	old := member.Meta{ID: member.NewID(), Boot: member.NewBoot()}
	l.setPresent("a", at, old, now)
	kinds(l)
	l.setPresent("a", at, member.Meta{ID: member.NewID(), Boot: member.NewBoot()}, now)
	events := l.events()
	if len(events) != 2 || events[0].Kind != Removed || events[0].Member.ID != old.ID || events[1].Kind != Joined {
		t.Fatalf("%+v", events)
	}
}

func TestMembers_renamedMember(t *testing.T) {
	t.Parallel()
	now := time.Unix(1000, 0)
	l := newMembers()
	meta := member.Meta{ID: member.NewID(), Boot: member.NewBoot()}
	l.setPresent("a", mustAddr("10.0.0.1:8701"), meta, now)
	meta.Boot = member.NewBoot()
	l.setPresent("b", mustAddr("10.0.0.2:8701"), meta, now)
	l.setFailed("a", now)
	if len(l.byName) != 1 || l.byID(meta.ID).Name != "b" {
		t.Fatalf("%+v", l.byName)
	}
}

func TestMembers_tombstones(t *testing.T) {
	t.Parallel()
	now := time.Unix(1000, 0)
	at := mustAddr("10.0.0.1:8701")
	meta := member.Meta{ID: member.NewID(), Boot: member.NewBoot()}
	l := newMembers()
	l.setPresent("a", at, meta, now)
	if !l.addTombstone(meta.ID, tombstone{boot: meta.Boot, seq: 2, left: true}, now) || l.addTombstone(meta.ID, tombstone{boot: meta.Boot, seq: 1}, now) || l.addTombstone(meta.ID, tombstone{boot: meta.Boot, seq: 2}, now) {
		t.Fatal("an old tombstone was taken, or a new one was not")
	}
	if l.byName["a"].Status != member.Alive {
		t.Fatal("a tombstone changed a living member")
	}
	kinds(l)
	l.setFailed("a", now)
	wantKinds(t, l, "a left")
	if !l.hasLeft(meta.ID, meta.Boot) || l.hasLeft(meta.ID, member.NewBoot()) {
		t.Fatal("the wrong run has left")
	}
	l.addTombstone(meta.ID, tombstone{boot: meta.Boot, seq: 3, left: true, prune: true}, now)
	wantKinds(t, l, "a removed")
	if l.addAbsent("a", at, meta, member.Failed, now) {
		t.Fatal("a pruned member was listed again")
	}
}

func TestMembers_expires(t *testing.T) {
	t.Parallel()
	now := time.Unix(1000, 0)
	l := newMembers()
	meta := member.Meta{ID: member.NewID(), Boot: member.NewBoot()}
	l.setPresent("a", mustAddr("10.0.0.1:8701"), meta, now)
	l.setFailed("a", now)
	kinds(l)
	l.expire(now.Add(keepFailed - time.Hour))
	wantKinds(t, l)
	l.expire(now.Add(keepFailed + time.Hour))
	wantKinds(t, l, "a removed")
}
