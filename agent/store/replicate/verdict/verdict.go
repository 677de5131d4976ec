package verdict

import (
	"slices"

	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/store/replicate/replica"
	"github.com/rondel-project/rondel/agent/store/replicate/request"
	"github.com/rondel-project/rondel/agent/store/session"
)

// Verdict is what a member knows of a session.
type Verdict uint8

// The verdicts.
const (
	// CannotTell means that a member out of reach may have the session, or a newer record of it.
	CannotTell Verdict = iota
	// Missing means that the session counts as not existing: reads get 404, and a write may create it.
	Missing
	// Serve means that the member's record counts. It may be a tombstone.
	Serve
)

// Judge gives the verdicts of one member.
type Judge struct {
	view    *replica.View
	records records
	store   store
	peers   peers
	fetches Fetches
	restart Restart

	stalledAt int64 // when a slot last became stalled
}

// New returns the judge of a member.
func New(b replica.Base, fetches Fetches, restart Restart) *Judge {
	return &Judge{view: b.View, records: b.Store.Records, store: b.Store, peers: b.Peers, fetches: fetches, restart: restart}
}

// Of returns the verdict for an op's session, once that is fetched. The entry is nil unless it is Serve.
func (j *Judge) Of(o *request.Op) (Verdict, *session.Entry) {
	e := j.records.GetAgain(o.Entry, o.Slot, o.Request.ID)
	v := j.decide(o.Slot, o.Request.ID, e, o.Request.Kind.Mutates())
	if v != Serve {
		return v, nil
	}
	return v, e
}

// decide returns the verdict for a session of a slot that this member serves. e is nil if it has no record. The first
// case that applies counts.
func (j *Judge) decide(h ring.Slot, id session.ID, e *session.Entry, isWrite bool) Verdict {
	// A clock that is ahead must not end the session (C2).
	if e != nil && !e.Dead && j.store.MayOutlive(e) {
		return CannotTell
	}

	// The owner of an open slot has every acknowledged write (N3).
	if j.view.IsOpen(h) {
		if e == nil {
			return Missing
		}
		return Serve
	}

	isReplica := j.view.Table().Slots[h].InSyncHas(j.view.Self())
	counts := e != nil && j.store.Counts(e)
	switch {
	case id.IsKey() && j.restart.AwaitsKeys(h):
		// A member that has saved the slot is about to return. Without it, its users would be logged out (S10).
		return CannotTell

	case !counts && j.records.IsListed(h, id):
		// A deletion beats everything that other members may have (E10).
		return Missing

	// This member has a record that is not a leftover.
	case counts && !j.mayHaveLostRenewal(e):
		// Writes of another side are merged later (S3).
		return Serve
	case counts && (id.IsKey() && j.mayServeBlind(h) || j.restart.WouldHave(h, id)):
		// The session ends. Without the record it would count as missing, by one of the cases below.
		return Serve
	case counts:
		// The session seems to have expired, but an absent member may know of a renewal.
		return CannotTell

	// It has none, and was an in-sync replica when it lost contact (S2).
	case isReplica && id.IsKey():
		// A key does not show its age, and applications read a new visitor's key before they write it.
		return Missing
	case isReplica && j.allReplicasHaveAnswered(h, id):
		// Whoever had created the session would be among them.
		return Missing
	case isReplica && isWrite && j.mayCreateAlone(h, id):
		// Users must be able to log in. If the other side creates the session too, the two are merged (S3).
		return Missing
	case isReplica:
		// The other side may have created it since.
		return CannotTell

	// It has none or a leftover, and the table does not name it as a replica (S7, S8, S9).
	case id.IsKey() && j.mayServeBlind(h):
		// New visitors can log in. What they write loses against any key that the replicas have (S9).
		return Missing
	case e != nil:
		// The leftover shows that the session has existed. It may have been changed or deleted since.
		return CannotTell
	case j.restart.WouldHave(h, id) && j.hasWaitedFor(h):
		// The id is newer than the slot's failure, or this process has loaded all of the slot (S7, S8).
		return Missing
	case isWrite && id.Issued() && j.mayCreateAlone(h, id):
		// As for a replica, but only if the id has a date that shows it to be new.
		return Missing
	}
	// The members that hold the slot probably have it.
	return CannotTell
}

// mayHaveLostRenewal reports whether a session has expired by a record from a corrupt log.
func (j *Judge) mayHaveLostRenewal(e *session.Entry) bool {
	hasExpired := e.Expired || e.IsExpired(j.view.Now().Mono)
	return hasExpired && j.store.Holds(e.Slot()) == replica.Partial
}

// allReplicasHaveAnswered reports whether all replicas are on this member's side, and have said what they have.
func (j *Judge) allReplicasHaveAnswered(h ring.Slot, id session.ID) bool {
	isAbsent := func(x ring.Incarnation) bool { return x != j.view.Self() && !j.view.IsAlive(x) }
	return !j.fetches.HasTimedOut(h, id) && !slices.ContainsFunc(j.view.Table().Slots[h].InSync, isAbsent)
}

// mayCreateAlone reports whether a member that is alone may create a session: its id was issued since the member lost
// contact, or the application has chosen it.
func (j *Judge) mayCreateAlone(h ring.Slot, id session.ID) bool {
	return j.view.IsAlone() && j.view.IsNamed() && j.store.MayCreate(h, id)
}

// IsSettled reports whether this member can answer for any session of a slot without asking anybody.
func (j *Judge) IsSettled(h ring.Slot) bool {
	return j.view.IsOpen(h) && j.view.MayServe() && !j.fetches.AreDue()
}

// IsPrepared reports whether a read of a key would not have to wait for other members, and would not find that the
// key has expired by some time.
func (j *Judge) IsPrepared(h ring.Slot, id session.ID, at int64) bool {
	if !j.fetches.IsDone(h, id) {
		return false
	}
	e := j.records.Get(h, id)
	v := j.decide(h, id, e, false)
	return v == Missing && !j.MustStayMissing(h, id) || v == Serve && !e.IsExpired(at)
}
