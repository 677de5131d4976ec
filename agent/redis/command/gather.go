package command

import (
	"iter"
	"maps"
	"math"

	"github.com/rondel-project/rondel/agent/redis/resp"
)

// A Compound that only reads can have its keys in several slots. The client's agent then fetches each, and combines them.

// operand is a key whose members a command combines.
type operand struct {
	Type
	members
}

// members is the part of Fields that such a command needs.
type members interface {
	Get(name string) ([]byte, bool)
	Len() int
	All() iter.Seq2[string, []byte]
}

// fetch replies with the type of a key. The names and values follow if it is a set or a sorted set.
var fetch = &Command{Name: "compound|fetch", Arity: 2, Cheap: true, internal: true, run: func(c *call) {
	if c.key.Type != Set && c.key.Type != SortedSet {
		c.array(1)
		c.text(string(c.key.Type))
		return
	}
	c.array(1 + 2*c.key.Fields.Len())
	c.text(string(c.key.Type))
	for name, value := range c.key.Fields.All() {
		c.text(name)
		c.bulk(value)
	}
}}

// Gather returns a command that only reads as a MultiKey, with the arguments for that.
func (k *Compound) Gather(args [][]byte) (MultiKey, [][]byte) {
	combine := func(replies [][]byte) [][]byte {
		if failure := firstError(replies); failure != nil {
			return failure
		}
		c := &compoundCall{call: call{args: args}, effort: math.MaxInt} // the work is in proportion to the replies, which have a limit
		for _, reply := range replies {
			c.operands = append(c.operands, readOperand(reply))
		}
		k.run(c)
		return [][]byte{c.reply}
	}
	return MultiKey{Each: fetch.Name, Step: 1, Join: combine, Parses: true}, append(args[:1:1], k.Keys(args)...)
}

// readOperand reads a reply of fetch.
func readOperand(reply []byte) operand {
	head, rest := resp.Next(reply)
	kind, rest := resp.Next(rest)
	all := make(memberMap, head.Elements/2)
	for len(rest) > 0 {
		var name, value resp.Item
		name, rest = resp.Next(rest)
		value, rest = resp.Next(rest)
		all[string(name.Text)] = value.Text
	}
	return operand{Type(kind.Text), all}
}

// memberMap implements members.
type memberMap map[string][]byte

func (f memberMap) Get(name string) ([]byte, bool) {
	value, exists := f[name]
	return value, exists
}

func (f memberMap) Len() int { return len(f) }

func (f memberMap) All() iter.Seq2[string, []byte] { return maps.All(f) }
