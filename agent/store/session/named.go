package session

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/binary"
	"hash"
	"time"

	"github.com/rondel-project/rondel/agent/ring"
)

// idNamed is the format of a named id. It has a keyed hash of a name instead of random bits,
// the slot comes from the same hash, and there is no time of issue. So every member computes
// the same id for a name.
const idNamed = 2

// NamedMaxAge is the maximum age of records that live as long as they are used.
const NamedMaxAge = 10 * 365 * 24 * time.Hour

// LockLease is the TTL of a lock's record: the lock ends after this time if its agent has failed.
const LockLease = 5 * time.Second

// IsLock reports whether the record is a session's lock.
func (h *Header) IsLock() bool { return h.TTL == LockLease && h.ID.Named() && !h.ID.IsKey() }

// Name returns the id for a name from outside the cluster, like an application's own session
// id. The name cannot be computed from the id without the key. After its end, the record of a
// named id may be created again; Merge never mixes two records of one.
//
// The id depends on the oldest key, so that a new key does not change it. The keyring must not
// be empty.
func (k *Keyring) Name(scope string, name []byte) ID {
	var b [idRaw]byte
	key := &k.keys[0]
	b[0], b[1] = idNamed, key.id
	m := key.macs.Get().(hash.Hash)
	m.Reset()
	var n [8]byte
	binary.BigEndian.PutUint64(n[:], uint64(len(scope)))
	m.Write([]byte("name"))
	m.Write(n[:])
	m.Write([]byte(scope))
	m.Write(name)
	var full [sha256.Size]byte
	sum := m.Sum(full[:0])
	key.macs.Put(m)
	binary.BigEndian.PutUint16(b[2:], binary.BigEndian.Uint16(sum[16:])%ring.Slots)
	copy(b[8:idPayload], sum[:16])
	key.sum(&b, b[idPayload:])
	return ID(idText.EncodeToString(b[:]))
}

// Named reports whether the id has the format of a named id, or of a key's: those may be
// created again after their end.
func (id ID) Named() bool {
	if id.IsKey() {
		return true
	}
	var b [3]byte
	if len(id) != IDLen {
		return false
	}
	n, err := idText.Decode(b[:], []byte(id[:4]))
	return err == nil && n == 3 && b[0] == idNamed
}

// Issued reports whether the id has the format of ids that clients get. It does not verify
// the id.
func (id ID) Issued() bool { return len(id) == IDLen && !id.Named() && !id.IsOwn() }

// newKeyed returns a function that creates HMACs with a secret.
func newKeyed(secret []byte) func() any {
	return func() any { return hmac.New(sha256.New, secret) }
}
