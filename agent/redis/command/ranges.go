package command

import (
	"bytes"
	"cmp"
	"slices"
)

// rangeCommands select a range of a sorted set with the two arguments after the key.
var rangeCommands = []Command{
	{Name: "zrange", Arity: -4, run: func(c *call) { c.listRange(0, 0) }},
	{Name: "zrevrange", Arity: -4, run: func(c *call) { c.listRange(byRank, backward) }},
	{Name: "zrangebyscore", Arity: -4, run: func(c *call) { c.listRange(byScore, forward) }},
	{Name: "zrevrangebyscore", Arity: -4, run: func(c *call) { c.listRange(byScore, backward) }},
	{Name: "zrangebylex", Arity: -4, run: func(c *call) { c.listRange(byLex, forward) }},
	{Name: "zrevrangebylex", Arity: -4, run: func(c *call) { c.listRange(byLex, backward) }},
	{Name: "zcount", Arity: 4, run: func(c *call) { c.countRange(byScore) }},
	{Name: "zlexcount", Arity: 4, run: func(c *call) { c.countRange(byLex) }},
	{Name: "zremrangebyrank", Arity: 4, Writes: true, run: func(c *call) { c.removeMembers(c.countRange(byRank)) }},
	{Name: "zremrangebyscore", Arity: 4, Writes: true, run: func(c *call) { c.removeMembers(c.countRange(byScore)) }},
	{Name: "zremrangebylex", Arity: 4, Writes: true, run: func(c *call) { c.removeMembers(c.countRange(byLex)) }},
}

// rangeKind says what the ends of a range are.
type rangeKind int

const (
	byRank rangeKind = iota + 1
	byScore
	byLex
)

// listRange replies with the members of a range. Options select the kind and the direction if
// these are zero.
func (c *call) listRange(kind rangeKind, d direction) {
	skip, limit, withScores := int64(0), int64(-1), false
	for i := 4; i < len(c.args); i++ {
		switch arg := c.args[i]; {
		case IsWord(arg, "WITHSCORES"):
			withScores = true
		case IsWord(arg, "LIMIT") && i+2 < len(c.args):
			var ok bool
			if skip, limit, ok = c.integers(i + 1); !ok {
				return
			}
			i += 2
		case IsWord(arg, "REV") && d == 0:
			d = backward
		case IsWord(arg, "BYSCORE") && kind == 0:
			kind = byScore
		case IsWord(arg, "BYLEX") && kind == 0:
			kind = byLex
		default:
			c.fail(errSyntax)
			return
		}
	}
	kind, d = cmp.Or(kind, byRank), cmp.Or(d, forward)
	switch {
	case kind == byRank && limit != -1:
		c.fail("ERR syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX")
		return
	case kind == byLex && withScores:
		c.fail("ERR syntax error, WITHSCORES not supported in combination with BYLEX")
		return
	}
	found, ok := c.inRange(kind, d)
	if !ok {
		return
	}
	if kind != byRank {
		found = page(d.sort(found), skip, limit)
	}
	if withScores {
		c.withScores(found)
		return
	}
	c.array(len(found))
	for _, m := range found {
		c.text(m.name)
	}
}

// page applies the option LIMIT.
func page(all []member, skip, limit int64) []member {
	if skip < 0 || skip > int64(len(all)) {
		return nil
	}
	if all = all[skip:]; limit >= 0 && limit < int64(len(all)) {
		return all[:limit]
	}
	return all
}

// countRange replies with the number of members in a range, and returns them.
func (c *call) countRange(kind rangeKind) []member {
	found, ok := c.inRange(kind, forward)
	if ok {
		c.number(int64(len(found)))
	}
	return found
}

// inRange returns the members of a range. Only those of a range by rank are sorted.
func (c *call) inRange(kind rangeKind, d direction) ([]member, bool) {
	if kind == byRank {
		start, end, ok := c.integers(2)
		if !ok || !c.is(SortedSet) {
			return nil, false
		}
		all := d.sort(c.members())
		from, to := span(start, end, len(all))
		return all[from:to], true
	}
	parse, invalid := scoreBound, "ERR min or max is not a float"
	if kind == byLex {
		parse, invalid = lexBound, "ERR min or max not valid string range item"
	}
	first, ok1 := parse(c.args[2])
	last, ok2 := parse(c.args[3])
	if !ok1 || !ok2 {
		c.fail(invalid)
		return nil, false
	}
	if !c.is(SortedSet) {
		return nil, false
	}
	return slices.DeleteFunc(c.members(), func(m member) bool { return !first.admits(m, d) || !last.admits(m, -d) }), true
}

// bound is one end of a range.
type bound struct {
	compare func(member) int // +1 if the member is above the bound, -1 if it is below
	open    bool             // a member at the bound is outside the range
}

// admits reports whether a member is in the range that extends from the bound in a direction.
func (b bound) admits(m member, d direction) bool {
	side := b.compare(m)
	return side == int(d) || side == 0 && !b.open
}

func scoreBound(arg []byte) (bound, bool) {
	arg, open := bytes.CutPrefix(arg, []byte("("))
	score, ok := parseScore(arg)
	return bound{func(m member) int { return cmp.Compare(m.score, score) }, open}, ok || len(arg) == 0
}

func lexBound(arg []byte) (bound, bool) {
	switch text := string(arg); {
	case text == "-":
		return bound{compare: func(member) int { return +1 }}, true
	case text == "+":
		return bound{compare: func(member) int { return -1 }}, true
	case text != "" && (text[0] == '(' || text[0] == '['):
		return bound{func(m member) int { return cmp.Compare(m.name, text[1:]) }, text[0] == '('}, true
	}
	return bound{}, false
}
