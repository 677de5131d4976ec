package message

import (
	"slices"

	"github.com/rondel-project/rondel/agent/internal/codec"
)

// appendTouch uses the shorter form unless an item has a margin.
func appendTouch(b []byte, m *Touch) []byte {
	kind, margins := kindTouch, slices.ContainsFunc(m.Items, func(x TouchItem) bool { return x.Latest > 0 })
	if margins {
		kind = kindTouchWithMargins
	}
	b = appendNumbers(append(b, kind), m.Seq, uint64(len(m.Items)))
	for _, x := range m.Items {
		b = codec.AppendBytes(appendNumbers(b, uint64(x.Slot)), x.ID)
		if b = appendNumbers(b, uint64(max(x.Left, 0))); margins {
			b = appendNumbers(b, uint64(max(x.Latest, 0)))
		}
	}
	return b
}

func readTouch(r *codec.Reader, margins bool) *Touch {
	m := &Touch{Seq: r.Uvarint()}
	for range r.Count(3) {
		x := TouchItem{Slot: ReadSlot(r), ID: ReadID(r), Left: r.Duration()}
		if margins {
			x.Latest = r.Duration()
		}
		m.Items = append(m.Items, x)
	}
	return m
}
