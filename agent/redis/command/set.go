package command

import (
	"iter"
	"slices"
	"strconv"

	"github.com/rondel-project/rondel/agent/redis/resp"
	"github.com/rondel-project/rondel/agent/store/session/keyvalue"
)

var setCommands = []Command{
	{Name: "sadd", Arity: -3, Writes: true, Cheap: true, run: sadd},
	{Name: "srem", Arity: -3, Writes: true, Cheap: true, run: func(c *call) { c.remove(Set) }},
	{Name: "smembers", Arity: 2, Cheap: true, run: smembers},
	{Name: "scard", Arity: 2, Cheap: true, reads: named, run: func(c *call) { c.count(Set) }},
	{Name: "sismember", Arity: 3, Cheap: true, reads: named, run: func(c *call) { c.has(Set) }},
	{Name: "smismember", Arity: -3, Cheap: true, reads: named, run: smismember},
	{Name: "spop", Arity: -2, Writes: true, run: spop},
	{Name: "srandmember", Arity: -2, reads: sampled, run: func(c *call) { c.random(Set, "") }},
	{Name: "sscan", Arity: -3, reads: ranged, counts: scanned, run: func(c *call) { c.scan(Set) }},
}

func sadd(c *call) {
	if !c.is(Set) {
		return
	}
	set := make([]Field, 0, len(c.args)-2)
	for _, name := range c.args[2:] {
		set = append(set, Field{Name: string(name)})
	}
	if added, ok := c.add(Set, set); ok {
		c.number(int64(added))
	}
}

func smembers(c *call) {
	if c.is(Set) {
		c.reply = resp.AppendSet(c.reply, c.key.Fields.Len())
		c.names()
	}
}

func smismember(c *call) {
	if !c.is(Set) {
		return
	}
	c.array(len(c.args) - 2)
	for _, name := range c.args[2:] {
		_, exists := c.key.Fields.Get(string(name))
		c.flag(exists)
	}
}

// isIntegerSet reports whether Redis would keep a set as numbers.
func isIntegerSet(f Fields) bool {
	if f.Len() > keyvalue.MaxSmall {
		return false
	}
	for x := range f.Range(keyvalue.ByName, 0, true) {
		if _, ok := parseInt([]byte(x.Name)); !ok {
			return false
		}
	}
	return true
}

// listed yields all fields in the order in which Redis lists them.
func (c *call) listed() iter.Seq2[string, []byte] {
	if c.key.Type != Set || !isIntegerSet(c.key.Fields) {
		return c.key.Fields.All()
	}
	numbers := make([]int64, 0, c.key.Fields.Len())
	for name := range c.key.Fields.All() {
		n, _ := parseInt([]byte(name))
		numbers = append(numbers, n)
	}
	slices.Sort(numbers)
	return func(yield func(string, []byte) bool) {
		for _, n := range numbers {
			if !yield(strconv.FormatInt(n, 10), nil) {
				return
			}
		}
	}
}
