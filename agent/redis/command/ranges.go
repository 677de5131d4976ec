package command

import (
	"bytes"
	"cmp"

	"github.com/rondel-project/rondel/agent/store/session/keyvalue"
)

// rangeCommands select a range of a sorted set with the two arguments after the key.
var rangeCommands = []Command{
	listing("zrange", 0, 0),
	listing("zrevrange", byRank, backward),
	listing("zrangebyscore", byScore, forward),
	listing("zrevrangebyscore", byScore, backward),
	listing("zrangebylex", byLex, forward),
	listing("zrevrangebylex", byLex, backward),
	{Name: "zcount", Arity: 4, reads: named, run: func(c *call) { c.countRange(byScore) }},
	{Name: "zlexcount", Arity: 4, reads: named, run: func(c *call) { c.countRange(byLex) }},
	{Name: "zremrangebyrank", Arity: 4, Writes: true, run: func(c *call) { c.removeAll(c.countRange(byRank)) }},
	{Name: "zremrangebyscore", Arity: 4, Writes: true, run: func(c *call) { c.removeAll(c.countRange(byScore)) }},
	{Name: "zremrangebylex", Arity: 4, Writes: true, run: func(c *call) { c.removeAll(c.countRange(byLex)) }},
}

// rangeKind says what the ends of a range are.
type rangeKind int

const (
	byRank rangeKind = iota + 1
	byScore
	byLex
)

// listing returns a command that replies with the members of a range. Options select the kind and the
// direction if these are zero.
func listing(name string, kind rangeKind, d direction) Command {
	return Command{
		Name: name, Arity: -4, reads: ranged,
		counts: func(c *call) int {
			found, _, _ := c.selectRange(kind, d)
			return found.count
		},
		run: func(c *call) {
			switch found, withScores, ok := c.selectRange(kind, d); {
			case !ok:
			case withScores:
				c.withScores(found)
			default:
				c.array(found.count)
				for m := range c.items(found) {
					c.text(m.Name)
				}
			}
		},
	}
}

// selectRange returns the members that the arguments of a listing select.
func (c *call) selectRange(kind rangeKind, d direction) (found stretch, withScores, ok bool) {
	skip, limit := int64(0), int64(-1)
	for i := 4; i < len(c.args); i++ {
		switch arg := c.args[i]; {
		case IsWord(arg, "WITHSCORES"):
			withScores = true
		case IsWord(arg, "LIMIT") && i+2 < len(c.args):
			if skip, limit, ok = c.integers(i + 1); !ok {
				return found, false, false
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
			return found, false, false
		}
	}
	kind, d = cmp.Or(kind, byRank), cmp.Or(d, forward)
	switch {
	case kind == byRank && limit != -1:
		c.fail("ERR syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX")
		return found, false, false
	case kind == byLex && withScores:
		c.fail("ERR syntax error, WITHSCORES not supported in combination with BYLEX")
		return found, false, false
	}
	if found, ok = c.inRange(kind, d); kind != byRank {
		found = found.page(skip, limit)
	}
	return found, withScores, ok
}

// page applies the option LIMIT.
func (s stretch) page(skip, limit int64) stretch {
	if skip < 0 || skip > int64(s.count) {
		return stretch{}
	}
	if s.skip, s.count = s.skip+int(skip), s.count-int(skip); limit >= 0 && limit < int64(s.count) {
		s.count = int(limit)
	}
	return s
}

// countRange replies with the number of members in a range, and returns them.
func (c *call) countRange(kind rangeKind) stretch {
	found, ok := c.inRange(kind, forward)
	if ok {
		c.number(int64(found.count))
	}
	return found
}

// inRange returns the members of a range. Redis defines ranges by name only for equal scores, so they ignore the scores.
func (c *call) inRange(kind rangeKind, d direction) (stretch, bool) {
	if kind == byRank {
		return c.indexed(SortedSet, keyvalue.ByScore, d)
	}
	order, parse, invalid := keyvalue.ByScore, scoreBound, "ERR min or max is not a float"
	if kind == byLex {
		order, parse, invalid = keyvalue.ByName, lexBound, "ERR min or max not valid string range item"
	}
	low, ok1 := parse(c.args[2], d == backward)
	high, ok2 := parse(c.args[3], d == forward)
	if !ok1 || !ok2 {
		c.fail(invalid)
		return stretch{}, false
	}
	if !c.is(SortedSet) {
		return stretch{}, false
	}
	if d == backward {
		low, high = high, low
	}
	f := c.key.Fields
	from, to := low.index(f, order), high.index(f, order)
	found := stretch{order, d, from, max(to-from, 0)}
	if d == backward {
		found.skip = f.Len() - to
	}
	return found, true
}

// bound is a place between two members: before a key and a name, or after all.
type bound struct {
	key    uint64
	name   string
	isLast bool
}

func (b bound) index(f Fields, o keyvalue.Order) int {
	if b.isLast {
		return f.Len()
	}
	return f.Index(o, b.key, b.name)
}

// scoreBound parses one end of a range of scores.
func scoreBound(arg []byte, isUpper bool) (bound, bool) {
	arg, open := bytes.CutPrefix(arg, []byte("("))
	score, ok := parseScore(arg)
	b := bound{key: keyvalue.ScoreKey(score)}
	if open != isUpper { // it lies after the members with this score
		b.key++
	}
	return b, ok || len(arg) == 0
}

// lexBound parses one end of a range of names.
func lexBound(arg []byte, isUpper bool) (bound, bool) {
	switch text := string(arg); {
	case text == "-", text == "+":
		return bound{isLast: text == "+"}, true
	case text != "" && (text[0] == '(' || text[0] == '['):
		name := text[1:]
		if open := text[0] == '('; open != isUpper {
			name += "\x00"
		}
		return bound{key: keyvalue.ByName.Key(name, nil), name: name}, true
	}
	return bound{}, false
}
