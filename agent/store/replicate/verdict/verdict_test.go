package verdict

import (
	"slices"
	"testing"
	"time"

	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/store/replicate/messagetest"
	"github.com/rondel-project/rondel/agent/store/replicate/replica"
	"github.com/rondel-project/rondel/agent/store/replicate/request"
	"github.com/rondel-project/rondel/agent/store/session"
)

// situation is that of a member which is alone, unless it owns the slot.
type situation struct {
	owner, replica        bool
	key, oldID, write     bool
	record, hinted        bool
	awaitsKeys, wouldHave bool
}

func (s situation) AwaitsKeys(ring.Slot) bool            { return s.awaitsKeys }
func (situation) HasLateHolders(ring.Slot) bool          { return false }
func (s situation) WouldHave(ring.Slot, session.ID) bool { return s.wouldHave }
func (situation) KnowsMissing(ring.Slot, bool) bool      { return false }
func (situation) AreDue() bool                           { return false }
func (situation) IsDone(ring.Slot, session.ID) bool      { return true }
func (situation) HasTimedOut(ring.Slot, session.ID) bool { return false }

func (s situation) verdict(t *testing.T) (Verdict, *session.Entry) {
	table, now := messagetest.Table(false), replica.Time{Mono: 1e9, Wall: 1_700_000_000_000}
	me := table.Member(1)
	b, driver := replica.New(replica.Config{ID: me.ID, Boot: me.Boot, Params: replica.DefaultParams(time.Hour)})
	issued := time.UnixMilli(now.Wall)
	if s.oldID {
		issued = issued.Add(-time.Minute)
	}
	id := session.NewKeyring(table.Keys).Mint(0, issued)
	if s.key {
		id = session.KeyID(0, []byte("k"))
	}
	h, _ := id.Slot()
	if slot := &table.Slots[h]; !s.owner && !s.replica {
		slot.InSync = slices.DeleteFunc(slices.Clone(slot.InSync), func(x ring.Incarnation) bool { return x.Num == me.Num })
	}
	driver.Begin(now, &replica.Out{})
	driver.Adopt(table)
	if s.owner {
		driver.OpenSlot(h)
	} else {
		driver.Standing().Tick(now.Mono+int64(time.Minute), table, me.Incarnation())
		b.Store.OnAlone()
	}
	if b.View.IsAlone() == s.owner {
		t.Fatalf("the member is alone: %v", b.View.IsAlone())
	}
	if s.record {
		e := b.Store.Records.Put(h, &session.Record{Header: session.Header{ID: id, Ver: 1}}, now.Mono, 0, time.Hour)
		b.Store.Records.SetHinted(e, s.hinted)
	}
	req := &session.Request{Kind: session.Get, ID: id}
	if s.write {
		req.Kind = session.Patch
	}
	return New(b, s, s).Of(&request.Op{Request: req, Slot: h})
}

func TestJudge(t *testing.T) {
	t.Parallel()
	for s, want := range map[situation]Verdict{
		{owner: true, record: true}:                Serve,
		{owner: true, oldID: true}:                 Missing,
		{owner: true, key: true, awaitsKeys: true}: Missing,

		{replica: true, record: true}:             Serve,
		{replica: true, key: true}:                Missing,
		{replica: true}:                           CannotTell,
		{replica: true, write: true}:              Missing,
		{replica: true, write: true, oldID: true}: CannotTell,

		{key: true}:                             Missing,
		{key: true, record: true}:               Missing,
		{key: true, record: true, hinted: true}: Serve,
		{key: true, record: true, hinted: true, awaitsKeys: true}: CannotTell,
		{}:                              CannotTell,
		{wouldHave: true}:               Missing,
		{wouldHave: true, record: true}: CannotTell,
		{write: true}:                   Missing,
		{write: true, oldID: true}:      CannotTell,
		{write: true, record: true}:     CannotTell,
	} {
		if got, e := s.verdict(t); got != want || (e != nil) != (want == Serve) {
			t.Errorf("%+v: verdict %d with the entry %v, want %d", s, got, e, want)
		}
	}
}
