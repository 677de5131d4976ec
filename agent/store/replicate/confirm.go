package replicate

import (
	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/store/replicate/message"
)

// confirmations have the requests of an owner without a lease wait until its copies have confirmed that they
// know of no later owner (S1). That one would have sealed at least one of them. So the loss of the leader
// delays only the slots that it held.
type confirmations struct {
	*answers
	writes  *writes
	waiting []confirmation
}

type confirmation struct {
	*op
	round uint64 // answers to pings from this one on count
	began int64
}

// wait has an op wait. It reports false if the slot has no other copies.
func (f *confirmations) wait(o *op) bool {
	c := confirmation{o, f.NextPing(), f.Now().Mono}
	switch {
	case f.ask(c):
		return false
	case len(f.waiting) >= f.Params.MaxWaiting:
		f.finish(o, message.Unavailable("overloaded", "too many requests wait for the replicas of this member; try again"))
	default:
		f.waiting = append(f.waiting, c)
	}
	return true
}

// ask reports whether all copies have confirmed. It pings those that have not.
func (f *confirmations) ask(c confirmation) bool {
	var room [ring.Copies]writeCopy
	c.confirmed = true
	for _, x := range f.writes.copiesOf(c.slot, room[:0]) {
		p := f.Peer(x.member.Num)
		if p.Confirms(x.member.Boot, c.round) {
			continue
		}
		if c.confirmed = false; !p.WasPinged(c.round) && !f.IsSilent(x.member.Num, f.Params.Resend) {
			f.Ping(x.member)
		}
		f.PingAgain(x.member.Num)
		f.ReportSilent(x.member.Num, f.Now().Since(c.began))
	}
	return c.confirmed
}

// release serves the requests that need not wait any more.
func (f *confirmations) release() {
	for _, c := range takeAll(&f.waiting) {
		switch {
		case c.deadline <= f.Now().Mono:
			f.finish(c.op, message.Retry())
		case f.MayServe() || f.Refuses() || !f.IsOpen(c.slot) || f.ask(c):
			f.serve(c.op)
		default:
			f.waiting = append(f.waiting, c)
		}
	}
}
