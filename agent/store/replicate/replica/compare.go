package replica

import (
	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/store/replicate/message"
	"github.com/rondel-project/rondel/agent/store/session"
)

// NextSpan returns the parts of a slot, from one on, that one comparison with a replica covers.
func (s *Store) NextSpan(h ring.Slot, from session.Part) session.Span {
	return s.Records.NextSpan(h, from, s.view.Params.StepRecords)
}

// Compare returns the message that asks a replica where it differs in a span.
func (s *Store) Compare(h ring.Slot, span session.Span, why message.Purpose, tag uint64) *message.Compare {
	m := &message.Compare{SlotEpoch: s.view.At(h), Purpose: why, Tag: tag}
	if span == session.WholeSlot() && s.NextSpan(h, 0) == span {
		m.Buckets = s.Records.BucketSums(h)
	} else {
		m.From, m.Parts = span.From, s.Records.PartSums(h, span)
	}
	return m
}

// Differing returns the parts in which this member's records differ from those that a Compare describes.
func (s *Store) Differing(m *message.Compare) session.PartSet { return m.Differing(s.Records) }
