package session

import (
	"cmp"
	"encoding/binary"
	"math"
	"time"

	"github.com/rondel-project/rondel/agent/internal/codec"
	"github.com/rondel-project/rondel/agent/store/session/keyvalue"
)

// Messages, stores and exports have one layout for sessions and keys, which every release reads. It has
// a key's type where a session has its group, and NoExpiry in the TTL's digits below a millisecond, which
// no command can set. A field has its place where an attribute has its content type. Only this file knows that.

// Label returns the group of a session, or the type of a key. Lists show it and select by it.
func (r *Record) Label() string {
	l := r.Labels()
	return cmp.Or(string(l.Type), l.Group)
}

// StoredTTL returns the encoding of TTL and NoExpiry.
func (r *Header) StoredTTL() time.Duration {
	if r.NoExpiry {
		return r.TTL + 1
	}
	return r.TTL
}

// MarksNoExpiry reports whether a result of StoredTTL is that of a key that does not expire.
func MarksNoExpiry(id ID, storedTTL time.Duration) bool {
	return storedTTL%time.Millisecond != 0 && id.IsKey()
}

// setStored sets the fields of a new record that Label and StoredTTL encode, and its principal.
func (r *Record) setStored(label, principal string, ttl time.Duration) {
	if r.ID.IsKey() {
		r.SetLabels(Labels{Type: keyvalue.Type(label), Principal: principal})
	} else {
		r.SetLabels(Labels{Group: label, Principal: principal})
	}
	r.setStoredTTL(ttl)
}

func (r *Record) setStoredTTL(ttl time.Duration) {
	if r.TTL, r.NoExpiry = ttl, MarksNoExpiry(r.ID, ttl); r.NoExpiry {
		r.TTL--
	}
}

// placeMark begins the content type that stands for an Attr.Place. No header can have it.
const placeMark = 0

// appendType appends an attribute's content type, or its place.
func appendType(b []byte, a *Attr) []byte {
	if a.Place == 0 {
		return codec.AppendBytes(b, a.Type)
	}
	return codec.AppendBytes(b, binary.AppendUvarint(append(make([]byte, 0, 8), placeMark), uint64(a.Place)))
}

// readType reads what appendType has written.
func readType(r *codec.Reader) (contentType []byte, place uint32) {
	contentType = r.Bytes(maxName)
	if len(contentType) > 1 && contentType[0] == placeMark {
		if n, size := binary.Uvarint(contentType[1:]); size == len(contentType)-1 && n > 0 && n <= math.MaxUint32 {
			return nil, uint32(n)
		}
	}
	return contentType, 0
}
