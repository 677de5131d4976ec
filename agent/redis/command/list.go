package command

import (
	"bytes"
	"fmt"
	"iter"
	"math"
	"slices"
	"strconv"

	"github.com/rondel-project/rondel/agent/redis/resp"
)

// The elements of a list are fields, named by ascending positions of eight hexadecimal digits.
// Positions begin in the middle and may have gaps, so a push or a removal replicates only the
// elements that it concerns.
var listCommands = []Command{
	{Name: "lpush", Arity: -3, Writes: true, run: func(c *call) { push(c, forward) }},
	{Name: "rpush", Arity: -3, Writes: true, run: func(c *call) { push(c, backward) }},
	{Name: "lpushx", Arity: -3, Writes: true, run: func(c *call) { pushIfExists(c, forward) }},
	{Name: "rpushx", Arity: -3, Writes: true, run: func(c *call) { pushIfExists(c, backward) }},
	{Name: "lpop", Arity: -2, Writes: true, run: func(c *call) { pop(c, forward) }},
	{Name: "rpop", Arity: -2, Writes: true, run: func(c *call) { pop(c, backward) }},
	{Name: "llen", Arity: 2, reads: named, run: func(c *call) { c.count(List) }},
	{Name: "lindex", Arity: 3, run: lindex},
	{Name: "lrange", Arity: 4, run: lrange},
	{Name: "lpos", Arity: -3, run: lpos},
	{Name: "lset", Arity: 4, Writes: true, run: lset},
	{Name: "linsert", Arity: 5, Writes: true, run: linsert},
	{Name: "lrem", Arity: 4, Writes: true, run: lrem},
	{Name: "ltrim", Arity: 4, Writes: true, run: ltrim},
}

const middlePosition = 1 << 31

func positionName(position int64) string { return fmt.Sprintf("%08x", position) }

// numberFrom gives elements consecutive positions.
func numberFrom(first int64, list []Field) []Field {
	for i := range list {
		list[i].Name = positionName(first + int64(i))
	}
	return list
}

// renumber replaces the list by these elements.
func (c *call) renumber(list []Field) {
	c.change.Type = List
	c.change.Set, c.change.Remove = difference(c.key.Fields, numberFrom(middlePosition, list))
}

// elements iterates over the list from one end.
func (c *call) elements(d direction) iter.Seq2[int, Field] {
	if d == backward {
		return slices.Backward(collect(c.key.Fields))
	}
	return slices.All(collect(c.key.Fields))
}

func push(c *call, d direction) {
	if !c.is(List) {
		return
	}
	old, added := collect(c.key.Fields), make([]Field, len(c.args)-2)
	for i := range added {
		added[i].Value = c.args[2+i]
	}
	c.number(int64(len(old) + len(added)))
	at, neighbor, offset := len(old), len(old)-1, 1
	if d == forward {
		slices.Reverse(added)
		at, neighbor, offset = 0, 0, -len(added)
	}
	if len(old) > 0 {
		position, _ := strconv.ParseInt(old[neighbor].Name, 16, 64)
		first := position + int64(offset)
		// An imported list may have any names.
		if old[neighbor].Name == positionName(position) && first >= 0 && first <= math.MaxUint32-int64(len(added)) {
			c.change.Type, c.change.Set = List, numberFrom(first, added)
			return
		}
	}
	c.renumber(slices.Insert(old, at, added...))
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
	for _, e := range c.elements(d) {
		if len(c.change.Remove) == n {
			break
		}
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
	all := collect(c.key.Fields)
	if from, to := span(i, i, len(all)); from < to {
		e = &all[from]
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

func lrange(c *call) {
	start, end, ok := c.integers(2)
	if !ok || !c.is(List) {
		return
	}
	all := collect(c.key.Fields)
	from, to := span(start, end, len(all))
	c.array(to - from)
	for _, e := range all[from:to] {
		c.bulk(e.Value)
	}
}

func ltrim(c *call) {
	start, end, ok := c.integers(2)
	if !ok || !c.is(List) {
		return
	}
	from, to := span(start, end, c.key.Fields.Len())
	for i, e := range c.elements(forward) {
		if i < from || i >= to {
			c.change.Remove = append(c.change.Remove, e.Name)
		}
	}
	c.status("OK")
	c.change.Rewrites = c.key.Type != None
}

func linsert(c *call) {
	all, after := collect(c.key.Fields), IsWord(c.args[2], "AFTER")
	at := slices.IndexFunc(all, func(e Field) bool { return bytes.Equal(e.Value, c.args[3]) })
	switch {
	case !after && !IsWord(c.args[2], "BEFORE"):
		c.fail(errSyntax)
	case !c.is(List):
	case c.key.Type == None:
		c.number(0)
	case at < 0:
		c.number(-1)
	default:
		if after {
			at++
		}
		c.number(int64(len(all) + 1))
		c.renumber(slices.Insert(all, at, Field{Value: c.args[4]}))
	}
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
		if bytes.Equal(e.Value, c.args[3]) && (most <= 0 || int64(len(c.change.Remove)) < most) {
			c.change.Remove = append(c.change.Remove, e.Name)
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
