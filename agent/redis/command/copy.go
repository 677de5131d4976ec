package command

import (
	"strconv"
	"time"
)

// MaxChanged bounds the elements that a script, a transaction or RENAME writes. Owner and replicas store them in one step.
const MaxChanged = 1 << 18

// Copy returns the commands that give another key the type, the fields and the time left of this
// one, as one transaction. RENAME and COPY consist of them.
func Copy(from Key, to []byte) [][][]byte {
	list := [][][]byte{newCommand("DEL", to), writeFields(from.Type, to, collect(from.Fields.All()))}
	if from.Left != NoEnd {
		list = append(list, writeExpiry(to, from.Left))
	}
	return list
}

func newCommand(name string, key []byte, words ...string) [][]byte {
	args := [][]byte{[]byte(name), key}
	for _, w := range words {
		args = append(args, []byte(w))
	}
	return args
}

// writeFields returns the command that adds fields to a key, and leaves its expiry.
func writeFields(t Type, key []byte, fields []Field) [][]byte {
	args := newCommand(writers[t], key)
	for _, f := range fields {
		switch t {
		case String:
			args = append(args, f.Value, []byte("KEEPTTL"))
		case List:
			args = append(args, f.Value)
		case Hash:
			args = append(args, []byte(f.Name), f.Value)
		case Set:
			args = append(args, []byte(f.Name))
		case SortedSet:
			args = append(args, f.Value, []byte(f.Name))
		}
	}
	return args
}

// writeExpiry returns the command that sets the time that a key has left.
func writeExpiry(key []byte, left time.Duration) [][]byte {
	if left == NoEnd {
		return newCommand("PERSIST", key)
	}
	ms := max((left+time.Millisecond-1)/time.Millisecond, 1)
	return newCommand("PEXPIRE", key, strconv.FormatInt(int64(ms), 10))
}

// writers has the commands that set the fields of a value.
var writers = map[Type]string{String: "SET", Hash: "HSET", Set: "SADD", SortedSet: "ZADD", List: "RPUSH"}
