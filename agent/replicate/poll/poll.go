package poll

import (
	"slices"
	"time"

	"github.com/rondel-project/rondel/agent/member"
	"github.com/rondel-project/rondel/agent/replicate/message"
	"github.com/rondel-project/rondel/agent/replicate/replica"
	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/session"
)

const (
	// resend is the time after which replicas that have not voted are asked again.
	resend = 40 * time.Millisecond
	// abstainFor is how long a replica does not vote after it may have missed writes. The owner repairs it meanwhile.
	abstainFor = 2 * ring.LeaseTime
)

// IsOn reports whether the cluster uses polls.
func IsOn(s *replica.State) bool { return !s.Refuse && s.Table.Speaks(member.Protocol3) }

// MayHaveShown reports whether a poll may have returned a write that is pending at its owner since began.
// The owner must not show the record before it any more.
func MayHaveShown(s *replica.State, began int64) bool {
	return IsOn(s) && s.Now.Since(began) >= s.Params.Degrade-2*ring.MaxDrift(s.Params.Degrade)
}

// Voter is a replica's part in polls.
type Voter struct {
	s        *replica.State
	outsider func(ring.Slot) bool
	from     [ring.Slots]int64 // It abstains until then.
}

// NewVoter returns a member's voter. outsider reports whether a member outside a slot's in-sync set may
// have writes that the owner would ask it for.
func NewVoter(s *replica.State, outsider func(ring.Slot) bool) *Voter {
	return &Voter{s: s, outsider: outsider}
}

// OnPause must be called after this process did not run. Owners may have committed writes alone.
func (v *Voter) OnPause() {
	for h := range v.from {
		v.from[h] = v.s.Now.Mono + int64(abstainFor)
	}
}

// OnTable notes the slots that have lost a replica, which may have been the only one with a write.
func (v *Voter) OnTable(old *ring.Table) {
	for h := range v.from {
		was, is := &old.Slots[h], &v.s.Table.Slots[h]
		left := func(x ring.Incarnation) bool { return !is.InSyncHas(x) }
		if is.Epoch > was.Epoch+1 || slices.ContainsFunc(was.InSync, left) {
			v.from[h] = v.s.Now.Mono + int64(abstainFor)
		}
	}
}

// Vote returns this member's answer to a poll, or nil if it abstains.
func (v *Voter) Vote(m *message.Poll) *message.Vote {
	s, slot := v.s, &v.s.Table.Slots[m.Slot]
	switch {
	case !IsOn(s), !s.IsCurrent(m.SlotEpoch), !slot.InSyncHas(s.Self), s.Now.Mono < v.from[m.Slot], v.outsider(m.Slot):
		return nil
	case s.Now.Since(s.LeaseUntil) > ring.LeaseTime: // longer than an election takes, so the table may be outdated
		return nil
	case s.Now.Since(s.Peer(slot.Owner).HeardAt) < s.Params.Degrade: // see MayHaveShown
		return nil
	}
	vote := &message.Vote{SlotEpoch: m.SlotEpoch, Handle: m.Handle}
	if e := s.Records.Get(m.Slot, m.ID); e != nil {
		if at, ends := e.Ends(); ends && at <= s.Now.Mono && !e.Rec.Dead {
			return nil // only an owner expires a session
		}
		vote.Updates = []*session.Update{s.StoredUpdate(e)}
	}
	return vote
}

// Poll collects the votes for one read.
type Poll struct {
	question message.Poll
	sentAt   int64
	missing  []ring.Incarnation
	votes    int
	split    bool
	found    *session.Entry
}

// Ask asks the replicas that have not voted, if that is due. It returns this member's own vote, or nil.
func (p *Poll) Ask(v *Voter, question message.Poll) (own *message.Vote) {
	s := v.s
	if p.question != question {
		slot := &s.Table.Slots[question.Slot]
		isOwner := func(x ring.Incarnation) bool { return x.Num == slot.Owner }
		*p = Poll{question: question, missing: slices.DeleteFunc(slices.Clone(slot.InSync), isOwner)}
	}
	if s.Now.Since(p.sentAt) < resend {
		return nil
	}
	p.sentAt = s.Now.Mono
	for _, x := range p.missing {
		if x == s.Self {
			own = v.Vote(&question)
		} else {
			s.Send(x, &question)
		}
	}
	return own
}

// Count takes a vote, and reports whether all replicas have agreed. The entry is nil if they have no record.
func (p *Poll) Count(from ring.Incarnation, m *message.Vote, now int64) (*session.Entry, bool) {
	i := slices.Index(p.missing, from)
	if i < 0 || m.SlotEpoch != p.question.SlotEpoch {
		return nil, false
	}
	var e *session.Entry
	for _, u := range m.Updates {
		if u.Full == nil {
			return nil, false
		}
		if e = (&session.Entry{Rec: u.Full, Born: now - int64(u.Age), Used: now - int64(u.Age)}); u.Left > 0 {
			e.Deadline = now + int64(u.Left)
			e.Used = min(e.Deadline-int64(u.Full.TTL), now)
		}
	}
	p.split = p.split || p.votes > 0 && !same(e, p.found)
	p.missing, p.votes, p.found = slices.Delete(p.missing, i, i+1), p.votes+1, e
	return e, len(p.missing) == 0 && !p.split
}

func same(a, b *session.Entry) bool {
	if a == nil || b == nil {
		return a == b
	}
	return a.Rec.Sum() == b.Rec.Sum()
}
