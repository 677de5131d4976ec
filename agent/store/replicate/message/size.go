package message

import (
	"slices"

	"github.com/rondel-project/rondel/agent/store/session"
)

// MaxSmall is the Size above which a message travels beside the others. A session of the default size stays below it.
const MaxSmall = 1<<20 + 128<<10

// Size estimates what a message costs to send and to store, in bytes. It is zero for kinds that are always small.
func Size(m Message) (size int) {
	switch m := m.(type) {
	case *Replicate:
		return sizeOfAll(m.Updates)
	case *Records:
		return sizeOfAll(m.Updates)
	case *Handoff:
		return m.Update.Cost()
	case *Listing:
		for i := range m.Items {
			size += 32 + len(m.Items[i].ID)
		}
	case *Forward:
		return m.Req.Size()
	case *Reply:
		if size = len(m.Resp.Value); m.Resp.Record != nil {
			size += m.Resp.Record.Cost()
		}
	}
	return size
}

func sizeOfAll(updates []*session.Update) (size int) {
	for _, u := range updates {
		size += u.Cost()
	}
	return size
}

// Identity is the same for a message and for one that repeats it.
type Identity struct {
	at      SlotEpoch
	number  uint64
	first   session.ID
	version session.Version
	kind    byte
	variant bool
}

// IdentityOf returns that of a message that has a Size.
func IdentityOf(m Message) (x Identity) {
	withFirst := func(x Identity, updates ...*session.Update) Identity {
		if len(updates) > 0 {
			x.first, x.version = updates[0].ID, updates[0].Version()
			x.variant = !slices.ContainsFunc(updates, func(u *session.Update) bool { return u.Full == nil })
		}
		return x
	}
	switch m := m.(type) {
	case *Replicate:
		return withFirst(Identity{kind: kindReplicate, at: m.SlotEpoch, number: m.Write}, m.Updates...)
	case *Records:
		return withFirst(Identity{kind: kindRecords, at: m.SlotEpoch, number: m.Tag}, m.Updates...)
	case *Handoff:
		return withFirst(Identity{kind: kindHandoff, at: m.SlotEpoch}, m.Update)
	case *Listing:
		return Identity{kind: kindListing, at: m.SlotEpoch, number: m.Tag}
	case *Forward:
		return Identity{kind: kindForward, at: m.SlotEpoch, number: m.Handle, variant: m.Relay}
	case *Reply:
		return Identity{kind: kindReply, number: m.Handle}
	}
	return x
}

// Detach returns a message that has a Size, as one that can be encoded after the step. It shares only what never changes.
func Detach(m Message) Message {
	switch m := m.(type) {
	case *Replicate:
		return &Replicate{m.SlotEpoch, m.Write, detachAll(m.Updates)}
	case *Records:
		return &Records{m.SlotEpoch, m.Tag, m.Requested, detachAll(m.Updates)}
	case *Handoff:
		return &Handoff{m.SlotEpoch, m.Update.Detach()}
	case *Forward: // the arguments are in the buffer of a client's connection
		f := *m
		f.Req = m.Req.Clone()
		return &f
	case *Reply:
		return &Reply{m.Handle, new(*m.Resp), m.Clock}
	}
	return m
}

func detachAll(updates []*session.Update) []*session.Update {
	all := make([]*session.Update, len(updates))
	for i, u := range updates {
		all[i] = u.Detach()
	}
	return all
}
