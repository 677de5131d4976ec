package restart

import (
	"slices"
	"time"

	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/store/replicate/replica"
	"github.com/rondel-project/rondel/agent/store/session"
)

// Manifest describes what a process has saved at its stop.
type Manifest struct {
	// Run is the member's boot in the last table.
	Run member.Boot
	// Crashed says that this run ended without saving. Later processes have served alone.
	Crashed bool
	// Logged says that the records are in the log.
	Logged bool
	// Outdated says that the records were too old to be served alone when they were loaded.
	Outdated bool
	// Lacks has the slots of which at most hinted records are saved.
	Lacks ring.SlotSet
	// Behind says that other members may have changed sessions later, also in the slots that are saved.
	Behind bool
	// Sole says that no other member was running, or had saved sessions.
	Sole bool
	// PassedOn has the slots in Lacks whose hinted records another replica has too, and may have changed since.
	PassedOn ring.SlotSet
}

// Restart is what a process knows of the one before it.
type Restart struct {
	view    *replica.View
	records records
	store   store
	journal journal
	clock   clock
	peers   peers
	lease   Lease

	found    Manifest
	ranUntil time.Time // the newest stamp in the loaded records
	restored bool      // there was an orderly stop
	named    bool      // a table has named this process

	former       map[ring.Slot]formerCopy
	newestLoaded uint64 // the highest stamp in the log

	unsureOf     []member.Number            // the members that may have saved sessions; nil: this process is sure
	awaits       bool                       // it knows that others have stopped with its predecessor, or later
	missed       []member.Number            // see Missed
	voucher      ring.Incarnation           // a process that is sure, and has hinted records
	vouchedUntil int64                      // how long its last answer counts
	stops        map[ring.Incarnation]int64 // when other processes last said that they are stopping
}

// New returns the restart of a process that has found nothing so far.
func New(b replica.Base, lease Lease) *Restart {
	return &Restart{
		view: b.View, records: b.Store.Records, store: b.Store, journal: &b.Store.Journal, clock: &b.Store.Clock, peers: b.Peers,
		lease: lease, found: Manifest{Crashed: true}, stops: map[ring.Incarnation]int64{}, former: map[ring.Slot]formerCopy{},
	}
}

// Announce tells the leader that this process will save its sessions, so that its slots wait for it.
func (r *Restart) Announce() {
	if r.named && !r.view.Table().Settings.Disk {
		r.lease.SetSaved(ring.Store(r.view.Boot), ring.SlotSet{})
	}
}

// Manifest returns what this process saves. staying are the runs that continue to serve: their slots
// will change, so the records here are of no use. It reports false if this is not a member.
func (r *Restart) Manifest(staying []member.Boot) (Manifest, bool) {
	me := r.view.Table().ByID(r.view.ID)
	if me == nil {
		return Manifest{}, false
	}
	m := r.found
	m.Outdated = m.Outdated || r.store.IsOutdated() && r.store.DoubtedDowntime() == 0
	if me.Boot == r.view.Boot {
		m = Manifest{}
	} else if !me.IsContinuedBy(ring.Store(m.Run)) {
		m.Crashed = true
	}
	m.Run, m.Logged, m.PassedOn = me.Boot, r.journal.IsOn(), ring.SlotSet{}
	m.Behind, m.Sole = r.isBehind(), len(staying) == 0 && r.isSole()
	for h := range ring.Slot(ring.Slots) {
		s := &r.view.Table().Slots[h]
		if !s.InSyncHas(me.Incarnation()) {
			m.Lacks.Add(h)
		} else if slices.ContainsFunc(s.InSync, func(x ring.Incarnation) bool { return slices.Contains(staying, x.Boot) }) {
			m.Lacks.Add(h)
			if r.named { // otherwise that replica has none of the hinted records
				m.PassedOn.Add(h)
			}
		}
	}
	return m, true
}

// IsLastHolder reports whether this process has sessions that none of the staying runs holds.
func (r *Restart) IsLastHolder(staying []member.Boot) bool {
	m, ok := r.Manifest(staying)
	for h := ring.Slot(0); ok && h < ring.Slots; h++ {
		if !m.Lacks.Has(h) {
			return true
		}
	}
	return ok && r.records.Hinted() > 0
}

// AppendSlot appends what is saved of a slot, as Store.Load reads it, and as it was at a time. It is called between steps.
func (r *Restart) AppendSlot(b []byte, t replica.Time, m *Manifest, h ring.Slot) []byte {
	if m.Logged || m.PassedOn.Has(h) || m.Lacks.Has(h) && r.records.Hinted() == 0 {
		return b
	}
	return r.store.AppendRecords(b, t, h, func(e *session.Entry) bool { return e.Hinted || !m.Lacks.Has(h) && !r.hasExpired(e) })
}

// hasExpired reports whether a session is past its deadline and a new owner's margin (E3).
func (r *Restart) hasExpired(e *session.Entry) bool {
	return !e.Dead && e.Deadline != 0 && r.view.Now().Mono > e.LatestDeadline()
}

// OnLoad takes the age of the records that were loaded last.
func (r *Restart) OnLoad(age time.Duration) {
	r.describeLoaded(age)
	r.newestLoaded = r.clock.LatestStamp()
	// The limit keeps ids that are dated after RanUntil within what members accept.
	r.ranUntil = time.UnixMilli(min(r.clock.Latest().UnixMilli(), r.view.Now().Wall+(replica.MaxClockSkew-time.Minute).Milliseconds()))
}

func (r *Restart) describeLoaded(age time.Duration) {
	r.store.SetLoaded(replica.Loaded{Lacks: r.found.Lacks, Crashed: r.found.Crashed, Outdated: r.found.Outdated, Age: age})
}

// RanUntil returns a time that had passed when this process started, whatever its clock says. The ids that it
// issues must be dated later to count as new. The time is zero once the members correct each other's clocks.
func (r *Restart) RanUntil() time.Time {
	if r.view.IsNamed() {
		return time.Time{}
	}
	return r.ranUntil
}

// Restore takes the manifest of the process before, after its records were loaded.
func (r *Restart) Restore(m Manifest, age time.Duration) {
	m.Crashed = m.Crashed || m.Logged && !r.journal.IsAsync() && r.journal.Store() == ring.Store{} // the log has not survived the stop
	r.found, r.restored = m, true
	r.describeLoaded(age)
	for h := ring.Slot(0); h < ring.Slots && !m.Logged; h++ {
		if m.PassedOn.Has(h) {
			r.records.EachLiving(h, func(e *session.Entry) bool {
				r.records.Remove(e)
				return true
			})
		}
	}
	switch {
	case m.Crashed:
	case !m.Logged:
		r.store.ForgetCheckpoint() // a log that has failed before does not make this disk an old one
		r.lease.SetSaved(ring.Store(m.Run), m.Lacks)
	case r.journal.IsAsync(): // an async log has no id of its own
		r.lease.SetSaved(ring.Store(m.Run), ring.SlotSet{})
	}
}

// OnNamed is called for each table that names this process. With the first one it removes the saved
// records of slots in which it has not taken its predecessor's place.
func (r *Restart) OnNamed() {
	if r.named {
		return
	}
	r.named = true
	r.lease.SetSaved(ring.Store{}, ring.SlotSet{})
	if r.view.Table().ByID(r.view.ID).OldDisk {
		r.store.GiveUpLoaded()
	}
	if !r.restored || r.found.Logged {
		return
	}
	r.store.DropOldHints()
	for h := range ring.Slot(ring.Slots) {
		if s := &r.view.Table().Slots[h]; s.InSyncHas(r.view.Self()) && !s.Lost {
			continue
		}
		if r.view.Table().Settings.Async { // the others may have restarted the slot from older logs (S11)
			r.store.HintSlot(h, func(e *session.Entry) bool { return e.Dead })
		}
		r.records.Each(h, func(e *session.Entry) bool {
			if !e.Hinted {
				r.store.Remove(e)
			}
			return true
		})
	}
}
