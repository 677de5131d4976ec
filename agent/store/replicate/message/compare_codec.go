package message

import (
	"encoding/binary"

	"github.com/rondel-project/rondel/agent/internal/codec"
	"github.com/rondel-project/rondel/agent/store/session"
)

func appendCompare(b []byte, m *Compare) []byte {
	kind, sums := kindCompare, m.Buckets[:]
	if m.Parts != nil {
		kind, sums = kindCompareParts, m.Parts
	}
	b = appendSlotEpoch(append(b, kind), m.SlotEpoch)
	if b = binary.AppendUvarint(append(b, byte(m.Purpose)), m.Tag); kind == kindCompareParts {
		b = binary.AppendUvarint(binary.AppendUvarint(b, uint64(m.From)), uint64(len(sums)))
	}
	for _, v := range sums {
		b = binary.LittleEndian.AppendUint64(b, v)
	}
	return b
}

func readCompare(r *codec.Reader, kind byte) *Compare {
	m := &Compare{SlotEpoch: readSlotEpoch(r), Purpose: Purpose(r.Byte()), Tag: r.Uvarint()}
	sums := m.Buckets[:]
	if kind == kindCompareParts {
		m.From = session.Part(r.UpTo(session.SlotParts))
		m.Parts = make([]uint64, r.UpTo(uint64(session.SlotParts-m.From)))
		sums = m.Parts
	}
	for i := range sums {
		sums[i] = r.Uint64()
	}
	return m
}

// appendListing uses one bit for each bucket if that says all.
func appendListing(b []byte, m *Listing) []byte {
	kind, words := kindListingParts, m.Differing[:]
	if mask, ok := m.Differing.Buckets(); ok {
		kind, words = kindListing, []uint32{mask}
	}
	b = appendSlotEpoch(append(b, kind), m.SlotEpoch)
	b = binary.AppendUvarint(append(b, byte(m.Purpose)), m.Tag)
	for _, w := range words {
		b = binary.LittleEndian.AppendUint32(b, w)
	}
	return appendItems(b, m.Items)
}

func readListing(r *codec.Reader, kind byte) *Listing {
	m := &Listing{SlotEpoch: readSlotEpoch(r), Purpose: Purpose(r.Byte()), Tag: r.Uvarint()}
	if kind == kindListing {
		m.Differing = session.PartsOfBuckets(readWord(r))
	} else {
		for i := range m.Differing {
			m.Differing[i] = readWord(r)
		}
	}
	m.Items = readItems(r)
	return m
}

func readWord(r *codec.Reader) uint32 {
	if f := r.Fixed(4); f != nil {
		return binary.LittleEndian.Uint32(f)
	}
	return 0
}
