package session

import (
	"encoding/json"
	"strconv"
	"strings"
	"time"

	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/store/session/keyvalue"
)

// KeyPrefix begins the ids of sessions that applications keep under keys of their own, as
// Redis does. Then follow the number of the key space, a colon, and the key's bytes.
const KeyPrefix = "key:"

// MaxKeyLen is the maximum length of a key.
const MaxKeyLen = keyvalue.MaxName

// The byte after the number of the key space says which slot has a key. Clients and exports see only the first.
const (
	sharded   = ':'
	unsharded = '!' // one slot has the whole database
)

// KeyID returns the id of the session under a key of a sharded database. It is like a named id (see Keyring.Name),
// but the key can be read from it.
func KeyID(space int, key []byte) ID { return KeyIn(0, space, key) }

// KeyIn is KeyID in a cluster with some unsharded databases.
func KeyIn(whole ring.Databases, space int, key []byte) ID {
	var b strings.Builder
	b.Grow(len(KeyPrefix) + 3 + len(key))
	b.WriteString(KeyPrefix)
	b.WriteString(strconv.Itoa(space))
	if whole.Has(space) {
		b.WriteByte(unsharded)
	} else {
		b.WriteByte(sharded)
	}
	b.Write(key)
	return ID(b.String())
}

// In returns the id as KeyIn would. Other texts stay as they are.
func (id ID) In(whole ring.Databases) ID {
	if space, key, ok := id.Key(); ok && whole.Has(space) != id.IsUnsharded() {
		return KeyIn(whole, space, []byte(key))
	}
	return id
}

// keyStart returns where the name begins in the id of a key, or zero.
func (id ID) keyStart() int {
	if !id.IsKey() {
		return 0
	}
	for i := len(KeyPrefix); i < len(id); i++ {
		if id[i] == sharded || id[i] == unsharded {
			return i + 1
		}
	}
	return 0
}

// IsUnsharded reports whether the id is that of a key in an unsharded database.
func (id ID) IsUnsharded() bool {
	start := id.keyStart()
	return start > 0 && id[start-1] == unsharded
}

// Sibling returns the id of another key in the same database. The id must be that of a key.
func (id ID) Sibling(key string) ID { return id[:id.keyStart()] + ID(key) }

// ClusterSlot returns an id that is the same for all keys that one script or transaction may use together.
func (id ID) ClusterSlot() ID {
	if id.IsUnsharded() {
		return id.Sibling("")
	}
	return id.Sibling(strconv.Itoa(KeySlot(string(id[id.keyStart():]))))
}

// SharesSlot reports whether two keys have the same ClusterSlot.
func (id ID) SharesSlot(o ID) bool {
	start := id.keyStart()
	return start <= len(o) && id[:start] == o[:start] && (id.IsUnsharded() || KeySlot(string(id[start:])) == KeySlot(string(o[start:])))
}

// Key returns the key space and the key of an id that KeyIn has returned.
func (id ID) Key() (space int, key string, ok bool) {
	start := id.keyStart()
	if start == 0 {
		return 0, "", false
	}
	number := string(id[len(KeyPrefix) : start-1])
	space, err := strconv.Atoi(number)
	return space, string(id[start:]), err == nil && space >= 0 && strconv.Itoa(space) == number && len(id) <= maxID
}

// MarshalJSON encodes the id as bytes: a key may have any.
func (id ID) MarshalJSON() ([]byte, error) { return json.Marshal([]byte(id)) }

// UnmarshalJSON reads what MarshalJSON has written.
func (id *ID) UnmarshalJSON(text []byte) error {
	var b []byte
	err := json.Unmarshal(text, &b)
	*id = ID(b)
	return err
}

// IsKey reports whether the id has the format of those that KeyID returns.
func (id ID) IsKey() bool { return strings.HasPrefix(string(id), KeyPrefix) }

// KeySlots is the number of slots of a Redis Cluster.
const KeySlots = 16384

// KeySlot returns the slot that a key has in a Redis Cluster: if it contains a part in braces,
// that part alone decides.
func KeySlot(key string) int {
	if _, after, ok := strings.Cut(key, "{"); ok {
		if tag, _, ok := strings.Cut(after, "}"); ok && tag != "" {
			key = tag
		}
	}
	crc := uint16(0)
	for i := range len(key) {
		crc = crc<<8 ^ crcTable[byte(crc>>8)^key[i]]
	}
	return int(crc % KeySlots)
}

// crcTable is for CRC-16/XMODEM.
var crcTable = func() (t [256]uint16) {
	for i := range t {
		crc := uint16(i) << 8
		for range 8 {
			if crc&0x8000 != 0 {
				crc = crc<<1 ^ 0x1021
			} else {
				crc <<= 1
			}
		}
		t[i] = crc
	}
	return t
}()

func (id ID) keySlot() (ring.Slot, bool) {
	space, key, ok := id.Key()
	if ok && id[len(id)-len(key)-1] == unsharded {
		return ring.Slot(space % Databases * (ring.Slots / Databases)), true
	}
	return ring.Slot(KeySlot(key) / (KeySlots / ring.Slots)), ok
}

// AsKey returns a record as the value of a key, for the commands that read and write it. left is
// the time until it expires; rec may be nil.
func AsKey(rec *Record, left time.Duration) keyvalue.Key {
	if rec == nil || rec.Dead {
		return keyvalue.Key{Type: keyvalue.None, Fields: &noFields}
	}
	if rec.NoExpiry {
		left = keyvalue.NoEnd
	}
	return keyvalue.Key{Type: rec.Labels().Type, Fields: (*fields)(&rec.Attrs), Left: left}
}

// Forever stands for the TTL and the time left of a key that does not expire, where a duration is needed.
// Its encoding has to stay within the ten years that clients of the HTTP API read.
const Forever = NamedMaxAge - time.Hour
