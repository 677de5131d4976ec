package ring

import (
	"encoding/binary"
	"math"
	"time"

	"github.com/rondel-project/rondel/agent/internal/codec"
	"github.com/rondel-project/rondel/agent/mesh/member"
)

// codecVersion is the first byte of a control message, and of a table, change or delta that
// names no protocol. From protocol 3 on, the protocol takes its place in those three.
const codecVersion = 1

// ErrMalformed means that bytes are not what this package writes.
var ErrMalformed = codec.ErrMalformed

// incarnations collects the runs in one value, so that each boot is written once and slots refer
// to it by a small number.
type incarnations struct {
	list  []Incarnation
	index map[Incarnation]uint64
}

func (hs *incarnations) add(list ...Incarnation) {
	for _, h := range list {
		if _, ok := hs.index[h]; !ok {
			if hs.index == nil {
				hs.index = make(map[Incarnation]uint64)
			}
			hs.index[h] = uint64(len(hs.list))
			hs.list = append(hs.list, h)
		}
	}
}

func (hs *incarnations) append(b []byte) []byte {
	b = binary.AppendUvarint(b, uint64(len(hs.list)))
	for _, h := range hs.list {
		b = appendIncarnation(b, h)
	}
	return b
}

func (hs *incarnations) refs(b []byte, list []Incarnation) []byte {
	b = binary.AppendUvarint(b, uint64(len(list)))
	for _, h := range list {
		b = binary.AppendUvarint(b, hs.index[h])
	}
	return b
}

func appendIncarnation(b []byte, h Incarnation) []byte {
	b = binary.AppendUvarint(b, uint64(h.Num))
	return append(b, h.Boot[:]...)
}

// appendID writes 16 bytes for a well-formed id and the text of any other, so
// that nothing is lost on the way.
func appendID(b []byte, id member.ID) []byte {
	raw := id.Bytes()
	if member.IDFromBytes(raw) == id {
		return append(append(b, 1), raw[:]...)
	}
	return codec.AppendBytes(append(b, 0), id)
}

// reader reads an encoded value.
type reader struct{ *codec.Reader }

func newReader(b []byte) reader { return reader{codec.NewReader(b)} }

func (r reader) text() string { return r.String(math.MaxInt) }

func (r reader) num() member.Number       { return member.Number(r.UpTo(math.MaxUint32)) }
func (r reader) slot() Slot               { return Slot(r.UpTo(Slots - 1)) }
func (r reader) epoch() Epoch             { return Epoch(r.Uvarint()) }
func (r reader) incarnation() Incarnation { return Incarnation{r.num(), r.Array16()} }
func (r reader) duration() time.Duration {
	return time.Duration(r.UpTo(math.MaxInt64))
}

func (r reader) id() member.ID {
	switch r.Byte() {
	case 0:
		return member.ID(r.text())
	case 1:
		return member.IDFromBytes(r.Array16())
	}
	r.Failf("bad id")
	return ""
}

func (r reader) incarnations() []Incarnation {
	n := r.Count(17)
	out := make([]Incarnation, 0, n)
	for range n {
		out = append(out, r.incarnation())
	}
	return out
}

func (r reader) refs(all []Incarnation) []Incarnation {
	n := r.Count(1)
	if n == 0 {
		return nil
	}
	out := make([]Incarnation, 0, n)
	for range n {
		i := r.Uvarint()
		if i >= uint64(len(all)) {
			r.Failf("incarnation %d of %d", i, len(all))
			return nil
		}
		out = append(out, all[i])
	}
	return out
}
