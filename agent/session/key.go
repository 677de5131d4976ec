package session

import (
	"bytes"
	"encoding/json"
	"iter"
	"strconv"
	"strings"
	"time"

	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/session/keyvalue"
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

// fields are the attributes of a key. Pointers to them cost no allocation in a keyvalue.Key.
type fields Attrs

var noFields fields

func (f *fields) Get(name string) ([]byte, bool) {
	if a := Attrs(*f).get(name); a != nil && !a.Dead {
		return a.Value, true
	}
	return nil, false
}

func (f *fields) Len() int { return Attrs(*f).Len() - len(Attrs(*f).removed()) }

func (f *fields) All() iter.Seq2[string, []byte] {
	return func(yield func(string, []byte) bool) {
		for a := range Attrs(*f).All {
			if !a.Dead && !yield(a.Name, a.Value) {
				return
			}
		}
	}
}

// maxReply is the size of the largest reply that a record remembers. A client that repeats a
// command with a larger one gets an empty reply.
const maxReply = maxID

// maxReplies bounds the replies to one request: two must fit into the queue between two agents. A
// transaction may read a large value many times.
const maxReplies = 8 << 20

// maxWork bounds a request with MayYield. Each command counts the memory of the key, which it may copy or sort.
const maxWork = 16 << 20

// run runs the request's commands on the record. c.Next is their result, c.Left the time that the
// key has left. It reports whether the record changes. If it does not, c.Left is positive if the
// deadline moves to it.
func (c *Change) run(rec *Record, req *Request, env Env, resp *Response) (changed bool) {
	next, left := c.Next, env.Left
	now := time.UnixMilli(env.Wall)
	exists, extends, work := rec != nil, false, 0
	for _, args := range req.Commands {
		if c.yields = req.MayYield && work > maxWork; c.yields {
			return false
		}
		work += next.Size() + attrMemory*next.Attrs.Len()
		key := AsKey(nil, 0)
		if exists {
			key = AsKey(next, left)
		}
		var ch keyvalue.Change
		if resp.Value, ch = env.Run(key, args, now, resp.Value); len(resp.Value) > maxReplies {
			break
		}
		if c.yields = ch.Yield; c.yields {
			return false
		}
		resp.Wrote = resp.Wrote || ch.Rewrites || ch.Expire
		if ch.Delete {
			exists, changed, c.Full = false, true, true
			next.Attrs = Attrs{}
			continue
		}
		if ch.Put || len(ch.Set)+len(ch.Remove) > 0 {
			if !exists {
				left, next.TTL, next.NoExpiry, c.Full = Forever, Forever, true, true
			}
			changed = true
			c.edit(ch, env)
			exists = (*fields)(&next.Attrs).Len() > 0
		}
		if !ch.Expire || !exists {
			continue
		}
		to, noExpiry := ch.Left, ch.Left == keyvalue.NoEnd
		if noExpiry {
			to = Forever
		}
		switch {
		case noExpiry && next.NoExpiry:
		case noExpiry == next.NoExpiry && (to == next.TTL || to >= left && to < next.TTL):
			extends = true // as a use of a session does
		default:
			next.TTL, next.NoExpiry, c.Full, changed = to, noExpiry, true, true
		}
		left = to
	}
	if len(req.Commands) > 1 {
		c.Set = lastOfEach(c.Set)
	}
	c.ends, resp.Wrote = !exists, resp.Wrote || changed
	if rec == nil && !exists {
		return false // a transaction has deleted the key that it created
	}
	if changed || extends {
		c.Left = left
	}
	return changed
}

// edit applies the change of one command to the fields.
func (c *Change) edit(ch keyvalue.Change, env Env) {
	next := c.Next
	before := len(c.Set) // of earlier commands
	if before == 0 {
		c.Set = c.room[:0]
	}
	if ch.Put {
		ch.Type = keyvalue.String
		a := Attr{Name: keyvalue.StringField, Value: bytes.Clone(ch.Value), Stamp: env.Stamp}
		a.sum = a.checksum()
		c.Set = append(c.Set, c.small.hold(a))
		for a := range next.Attrs.All {
			if !a.Dead && a.Name != keyvalue.StringField {
				ch.Remove = append(ch.Remove, a.Name)
			}
		}
	}
	for _, f := range ch.Set {
		c.Set = append(c.Set, NewAttr(f.Name, bytes.Clone(f.Value), "", false, env.Stamp))
	}
	if l := next.Labels(); l.Type != ch.Type && len(c.Set) > before {
		l.Type, c.Full = ch.Type, true
		next.SetLabels(l)
	}
	for _, name := range ch.Remove {
		c.Set = append(c.Set, NewAttr(name, nil, "", true, env.Stamp))
	}
	sortAttrs(c.Set[before:])
	next.Attrs = next.Attrs.with(c.Set[before:], env.KeepRemoved)
}
