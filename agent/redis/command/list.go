package command

import (
	"bytes"
	"iter"
	"slices"

	"github.com/rondel-project/rondel/agent/redis/resp"
	"github.com/rondel-project/rondel/agent/store/session/keyvalue"
)

// The elements of a list are fields, in the order of their names. positions.go chooses these.
var listCommands = []Command{
	{Name: "lpush", Arity: -3, Writes: true, run: func(c *call) { push(c, forward) }},
	{Name: "rpush", Arity: -3, Writes: true, run: func(c *call) { push(c, backward) }},
	{Name: "lpushx", Arity: -3, Writes: true, run: func(c *call) { pushIfExists(c, forward) }},
	{Name: "rpushx", Arity: -3, Writes: true, run: func(c *call) { pushIfExists(c, backward) }},
	{Name: "lpop", Arity: -2, Writes: true, run: func(c *call) { pop(c, forward) }},
	{Name: "rpop", Arity: -2, Writes: true, run: func(c *call) { pop(c, backward) }},
	{Name: "llen", Arity: 2, reads: named, run: func(c *call) { c.count(List) }},
	{Name: "lindex", Arity: 3, reads: named, run: lindex},
	{Name: "lrange", Arity: 4, reads: ranged, counts: lrangeCount, run: lrange},
	{Name: "lpos", Arity: -3, run: lpos},
	{Name: "lset", Arity: 4, Writes: true, run: lset},
	{Name: "linsert", Arity: 5, Writes: true, run: linsert},
	{Name: "lrem", Arity: 4, Writes: true, run: lrem},
	{Name: "ltrim", Arity: 4, Writes: true, run: ltrim},
}

// elements yields the elements with their indexes from one end, for a search.
func (c *call) elements(d direction) iter.Seq2[int, keyvalue.Item] {
	return func(yield func(int, keyvalue.Item) bool) {
		i := 0
		if d == backward {
			i = c.key.Fields.Len() - 1
		}
		for e := range c.key.Fields.Range(keyvalue.ByName, 0, d == backward) {
			if c.change.Searched += fieldMemory; !yield(i, e) {
				return
			}
			i += int(d)
		}
	}
}

func push(c *call, d direction) {
	if !c.is(List) {
		return
	}
	added := make([]Field, len(c.args)-2)
	for i := range added {
		added[i].Value = c.args[2+i]
	}
	c.number(int64(c.key.Fields.Len() + len(added)))
	if d == forward {
		slices.Reverse(added)
		c.insert(0, added)
	} else {
		c.insert(c.key.Fields.Len(), added)
	}
}

func pushIfExists(c *call, d direction) {
	if c.key.Type == None {
		c.number(0)
	} else {
		push(c, d)
	}
}

func pop(c *call, d direction) {
	if len(c.args) > 3 {
		c.fail(WrongNumber(string(c.args[0])))
		return
	}
	n, ok := c.popCount()
	switch hasCount := len(c.args) == 3; {
	case !ok || !c.is(List):
		return
	case c.key.Type == None && hasCount:
		c.reply = resp.AppendNullArray(c.reply)
	case c.key.Type == None:
		c.null()
	case hasCount:
		c.array(min(n, c.key.Fields.Len()))
	}
	for e := range c.items(stretch{keyvalue.ByName, d, 0, n}) {
		c.bulk(e.Value)
		c.change.Remove = append(c.change.Remove, e.Name)
	}
}

// element returns the element at the index that follows the key, or nil.
func (c *call) element() (e *Field, ok bool) {
	if !c.is(List) {
		return nil, false
	}
	i, ok := c.integer(2)
	if from, to := span(i, i, c.key.Fields.Len()); from < to {
		e = new(c.fieldAt(from))
	}
	return e, ok
}

func lindex(c *call) {
	if c.key.Type == None {
		c.null()
	} else if e, ok := c.element(); ok && e == nil {
		c.null()
	} else if ok {
		c.bulk(e.Value)
	}
}

func lset(c *call) {
	if c.key.Type == None {
		c.fail("ERR no such key")
	} else if e, ok := c.element(); ok && e == nil {
		c.fail("ERR index out of range")
	} else if ok {
		c.status("OK")
		c.change.Rewrites = true
		c.add(List, []Field{{Name: e.Name, Value: c.args[3]}})
	}
}

func lrangeCount(c *call) int {
	found, _ := c.indexed(List, keyvalue.ByName, forward)
	return found.count
}

func lrange(c *call) {
	if found, ok := c.indexed(List, keyvalue.ByName, forward); ok {
		c.array(found.count)
		for e := range c.items(found) {
			c.bulk(e.Value)
		}
	}
}

func ltrim(c *call) {
	kept, ok := c.indexed(List, keyvalue.ByName, forward)
	if !ok {
		return
	}
	c.removeAll(stretch{keyvalue.ByName, forward, 0, kept.skip})
	c.removeAll(stretch{keyvalue.ByName, backward, 0, c.key.Fields.Len() - kept.skip - kept.count})
	c.status("OK")
	c.change.Rewrites = c.key.Type != None
}

func linsert(c *call) {
	after := IsWord(c.args[2], "AFTER")
	switch {
	case !after && !IsWord(c.args[2], "BEFORE"):
		c.fail(errSyntax)
		return
	case !c.is(List):
		return
	case c.key.Type == None:
		c.number(0)
		return
	}
	for at, e := range c.elements(forward) {
		if bytes.Equal(e.Value, c.args[3]) {
			if after {
				at++
			}
			c.number(int64(c.key.Fields.Len() + 1))
			c.insert(at, []Field{{Value: c.args[4]}})
			return
		}
	}
	c.number(-1)
}

// directed splits a number that counts from the end if it is negative.
func directed(n int64) (direction, int64) {
	if n < 0 {
		return backward, -n
	}
	return forward, n
}

func lrem(c *call) {
	n, ok := c.integer(2)
	if !ok || !c.is(List) {
		return
	}
	d, most := directed(n)
	for _, e := range c.elements(d) {
		if !bytes.Equal(e.Value, c.args[3]) {
			continue
		}
		if c.change.Remove = append(c.change.Remove, e.Name); int64(len(c.change.Remove)) == most {
			break
		}
	}
	c.number(int64(len(c.change.Remove)))
}

func lpos(c *call) {
	rank, count, hasCount, maxLen, ok := int64(1), 1, false, 0, true
	for i := 3; i < len(c.args) && ok; i += 2 {
		switch hasValue := i+1 < len(c.args); {
		case hasValue && IsWord(c.args[i], "RANK"):
			if rank, ok = c.signed(i + 1); ok && rank == 0 {
				c.fail("ERR RANK can't be zero: use 1 to start from the first match, 2 from the second ... or use negative to start from the end of the list")
				return
			}
		case hasValue && IsWord(c.args[i], "COUNT"):
			hasCount = true
			count, ok = c.natural(i+1, "ERR COUNT can't be negative")
		case hasValue && IsWord(c.args[i], "MAXLEN"):
			maxLen, ok = c.natural(i+1, "ERR MAXLEN can't be negative")
		default:
			c.fail(errSyntax)
			return
		}
	}
	if !ok || !c.is(List) {
		return
	}
	d, rank := directed(rank)
	var found []int
	for i, e := range c.elements(d) {
		if bytes.Equal(e.Value, c.args[2]) {
			if rank--; rank <= 0 {
				found = append(found, i)
			}
		}
		if maxLen--; maxLen == 0 || count > 0 && len(found) == count {
			break
		}
	}
	if hasCount {
		c.array(len(found))
	} else if len(found) == 0 {
		c.null()
	}
	for _, i := range found {
		c.number(int64(i))
	}
}
