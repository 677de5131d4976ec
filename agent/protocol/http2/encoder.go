package http2

import "golang.org/x/net/http2/hpack"

const (
	maxTable   = 4096 // bytes of the dynamic table that are used
	entryCost  = 32   // what an entry adds to the size of its name and value (RFC 7541, section 4.1)
	lastStatic = 61   // the last index of the static table: those of the dynamic table follow
)

// How a representation begins (RFC 7541, section 6).
const (
	indexedField = 0x80 // a field that is in a table
	newEntry     = 0x40 // a field that the peer adds to the dynamic table
	sizeUpdate   = 0x20 // the size of the dynamic table
	neverIndexed = 0x10 // a field that must not be in a table
)

// encoder compresses header sections (RFC 7541). The peer keeps fields in its dynamic table: one
// that repeats takes one or two bytes, and a single look-up here. golang.org/x/net's encoder needs
// up to four, and a copy of each value.
type encoder struct {
	section []byte // that is being encoded

	// The peer's dynamic table. An entry is a name, a zero, and a value.
	entries []string       // the oldest first
	numbers map[string]int // of an entry: how many were added before it
	added   int            // how many were added so far
	size    int            // of all entries
	max     int            // of size
	resized bool           // the peer has to learn max

	entry []byte // the field that is being written
}

// staticIndex has the indexes of the static table, by field and by name alone.
var staticIndex = func() map[string]int {
	all, i := map[string]int{}, 1
	d := hpack.NewDecoder(0, func(f hpack.HeaderField) {
		all[f.Name+"\x00"+f.Value] = i
		if all[f.Name] == 0 {
			all[f.Name] = i
		}
	})
	for ; i <= lastStatic; i++ {
		d.Write([]byte{indexedField | byte(i)}) // each is valid
	}
	return all
}()

// resize empties the dynamic table, and uses size bytes of it from now on.
func (e *encoder) resize(size int) {
	if size != e.max {
		e.entries, e.numbers, e.size, e.max, e.resized = nil, nil, 0, size, true
	}
}

// write adds a field to the section.
func (e *encoder) write(name, value []byte) {
	if e.resized {
		e.section = append(e.section, sizeUpdate) // to 0
		e.section = appendInt(e.section, sizeUpdate, 5, e.max)
		e.resized = false
	}
	begin, bits := byte(neverIndexed), 4
	if !isNeverIndexed(name) {
		e.entry = append(append(append(e.entry[:0], name...), 0), value...)
		if name[0] == ':' {
			if i, ok := staticIndex[string(e.entry)]; ok {
				e.section = append(e.section, indexedField|byte(i))
				return
			}
		}
		if i, ok := e.numbers[string(e.entry)]; ok {
			e.section = appendInt(e.section, indexedField, 7, lastStatic+e.added-i)
			return
		}
		if size := len(e.entry) - 1 + entryCost; size <= e.max {
			e.add(size)
			begin, bits = newEntry, 6
		}
	}
	i := staticIndex[string(name)]
	if e.section = appendInt(e.section, begin, bits, i); i == 0 {
		e.section = appendText(e.section, name)
	}
	e.section = appendText(e.section, value)
}

// add adds e.entry to the dynamic table. If that is full, the oldest ones leave it, as at the peer.
func (e *encoder) add(size int) {
	for e.size += size; e.size > e.max; e.entries = e.entries[1:] {
		e.size -= len(e.entries[0]) - 1 + entryCost
		delete(e.numbers, e.entries[0])
	}
	if e.numbers == nil {
		e.numbers = map[string]int{}
	}
	entry := string(e.entry)
	e.entries, e.numbers[entry] = append(e.entries, entry), e.added
	e.added++
}

// isNeverIndexed reports whether a field must not be in the dynamic table: its value differs each
// time, or it is a secret and the connection carries the secrets of many clients (RFC 7541,
// section 7.1).
func isNeverIndexed(name []byte) bool {
	switch string(name) {
	case "rondel-request-id", "rondel-request-key", "rondel-session", "set-cookie", "cookie", "authorization", "content-length", "x-forwarded-for", "forwarded", "etag", ":path":
		return true
	}
	return false
}

// appendText adds a name or a value. With the Huffman code it would be a fifth shorter, but need
// more processor time.
func appendText(dst, text []byte) []byte {
	return append(appendInt(dst, 0, 7, len(text)), text...)
}

// appendInt adds an integer that begins in the last bits of the byte begin (RFC 7541, section 5.1).
func appendInt(dst []byte, begin byte, bits, n int) []byte {
	most := 1<<bits - 1
	if n < most {
		return append(dst, begin|byte(n))
	}
	dst = append(dst, begin|byte(most))
	for n -= most; n >= 0x80; n >>= 7 {
		dst = append(dst, 0x80|byte(n))
	}
	return append(dst, byte(n))
}
