package readlease

import (
	"github.com/rondel-project/rondel/agent/store/replicate/message"
	"github.com/rondel-project/rondel/agent/store/session"
)

// maxUses bounds the sessions in one report.
const maxUses = 512

// Use adds a session that Find has returned to the next report, so that the owner evicts others first.
func (b *Borrower) Use(e *session.Entry) {
	if e.IsUnreported() {
		return
	}
	l := b.slots[e.Slot()].lease
	e.SetUnreported(true)
	l.used = append(l.used, e)
	if len(l.used) >= maxUses {
		b.report(l, &message.ReadReport{})
	}
}

// Tick reports the last uses of each lease that is over.
func (b *Borrower) Tick() {
	for _, l := range b.leases {
		if l.asked != 0 && b.view.Now().Since(l.asked) >= length(b.view) {
			l.asked = 0
			b.reportUses(l)
		}
	}
}

func (b *Borrower) reportUses(l *lease) {
	if len(l.used) > 0 {
		b.report(l, &message.ReadReport{})
	}
}

func (b *Borrower) report(l *lease, m *message.ReadReport) {
	l.report++
	m.Number, m.Uses = l.report, make([]message.Use, len(l.used))
	for i, e := range l.used {
		m.Uses[i] = message.Use{Slot: e.Slot(), ID: e.ID}
		e.SetUnreported(false)
	}
	clear(l.used)
	l.used = l.used[:0]
	b.peers.Send(l.from, m)
}
