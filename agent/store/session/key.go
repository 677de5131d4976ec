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
const MaxKeyLen = maxID - len(KeyPrefix+"15:")

// KeyID returns the id of the session under a key. It is like a named id (see Keyring.Name),
// but the key can be read from it.
func KeyID(space int, key []byte) ID {
	var b strings.Builder
	b.Grow(len(KeyPrefix) + 3 + len(key))
	b.WriteString(KeyPrefix)
	b.WriteString(strconv.Itoa(space))
	b.WriteByte(':')
	b.Write(key)
	return ID(b.String())
}

// Key returns the key space and the key of an id that KeyID has returned.
func (id ID) Key() (space int, key string, ok bool) {
	rest, ok := strings.CutPrefix(string(id), KeyPrefix)
	if !ok {
		return 0, "", false
	}
	number, key, ok := strings.Cut(rest, ":")
	space, err := strconv.Atoi(number)
	return space, key, ok && err == nil && space >= 0 && strconv.Itoa(space) == number && len(id) <= maxID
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
	_, key, ok := id.Key()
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
