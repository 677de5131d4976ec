package command

import (
	"math"
	"math/rand/v2"

	"github.com/rondel-project/rondel/agent/redis/resp"
)

// sample returns up to n different fields, chosen at random.
func (c *call) sample(n int64) []Field {
	all := collect(c.key.Fields)
	if n >= int64(len(all)) {
		return all
	}
	for i := range int(n) {
		j := i + rand.IntN(len(all)-i)
		all[i], all[j] = all[j], all[i]
	}
	return all[:n]
}

func spop(c *call) {
	n, ok := c.popCount()
	if !ok || !c.is(Set) {
		return
	}
	found := c.sample(int64(n))
	if len(c.args) == 3 {
		c.reply = resp.AppendSet(c.reply, len(found))
	} else if len(found) == 0 {
		c.null()
	}
	for _, f := range found {
		c.text(f.Name)
		c.change.Remove = append(c.change.Remove, f.Name)
	}
}

// random is SRANDMEMBER and its like. option is the word that asks for values, if the type has any.
func (c *call) random(t Type, option string) {
	switch {
	case len(c.args) > 3 && option == "":
		c.fail(errSyntax)
	case len(c.args) > 2:
		c.randomList(t, option)
	case c.key.Type == None:
		c.null()
	case c.is(t):
		c.text(c.sample(1)[0].Name)
	}
}

// Limits of a negative count, which lets a short command ask for a reply of any length.
const (
	maxRepeated      = 100_000
	maxRepeatedBytes = 4 << 20
)

// meanSize returns the bytes that a field adds to a reply on average.
func meanSize(f Fields, withValues bool) int64 {
	size := 0
	for name, v := range f.All() {
		if size += len(name); withValues {
			size += len(v)
		}
	}
	return int64(size / max(f.Len(), 1))
}

func (c *call) randomList(t Type, option string) {
	n, ok := c.signed(2)
	withValues := len(c.args) > 3
	switch {
	case !ok:
	case len(c.args) > 4, withValues && !IsWord(c.args[3], option):
		c.fail(errSyntax)
	case withValues && max(n, -n) > math.MaxInt64/2:
		c.fail("ERR value is out of range")
	case !c.is(t):
	case n >= 0, c.key.Type == None:
		c.listFields(c.sample(max(n, 0)), withValues)
	case n < -maxRepeated:
		c.fail("ERR value is out of range, this server repeats at most 100000 elements")
	case -n*meanSize(c.key.Fields, withValues) > maxRepeatedBytes:
		c.fail("ERR value is out of range, this server repeats at most 4 MiB")
	default:
		all, found := collect(c.key.Fields), make([]Field, -n)
		for i := range found {
			found[i] = all[rand.IntN(len(all))]
		}
		c.listFields(found, withValues)
	}
}

func (c *call) listFields(list []Field, withValues bool) {
	if withValues {
		c.reply = resp.AppendPairs(c.reply, len(list))
	} else {
		c.array(len(list))
	}
	for _, f := range list {
		if withValues {
			c.reply = resp.AppendPair(c.reply)
		}
		c.text(f.Name)
		if withValues && c.key.Type == SortedSet {
			score, _ := parseScore(f.Value)
			c.double(score)
		} else if withValues {
			c.bulk(f.Value)
		}
		if len(c.reply)-c.start > maxReply {
			c.fail("ERR the reply would be larger than 16 MiB: ask for fewer elements")
			return
		}
	}
}
