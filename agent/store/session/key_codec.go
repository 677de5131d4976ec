package session

import (
	"cmp"
	"time"

	"github.com/rondel-project/rondel/agent/store/session/keyvalue"
)

// Messages, stores and exports have one layout for sessions and keys, which every release reads. It has
// a key's type where a session has its group, and NoExpiry in the TTL's digits below a millisecond, which
// no command can set. Only this file knows that.

// Label returns the group of a session, or the type of a key. Lists show it and select by it.
func (r *Record) Label() string {
	l := r.Labels()
	return cmp.Or(string(l.Type), l.Group)
}

// StoredTTL returns the encoding of TTL and NoExpiry.
func (r *Record) StoredTTL() time.Duration {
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
	if r.TTL = ttl; MarksNoExpiry(r.ID, ttl) {
		r.TTL, r.NoExpiry = ttl-1, true
	}
}
