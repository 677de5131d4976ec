package command

import (
	"cmp"
	"math"
	"slices"
	"strconv"
)

// Of sorted sets there is what Spring Session can keep the ends of its sessions with. The value of
// a member is its score.
var sortedSetCommands = []Command{
	{Name: "zadd", Arity: -4, Writes: true, run: zadd},
	{Name: "zrem", Arity: -3, Writes: true, run: func(c *call) { c.remove(SortedSet) }},
	{Name: "zcard", Arity: 2, run: func(c *call) { c.count(SortedSet) }},
	{Name: "zrangebyscore", Arity: -4, run: func(c *call) { c.rangeByScore(2, 3, +1) }},
	{Name: "zrevrangebyscore", Arity: -4, run: func(c *call) { c.rangeByScore(3, 2, -1) }},
}

func zadd(c *call) {
	var o conditions
	ch, i := false, 2
	for ; i < len(c.args); i++ {
		if IsWord(c.args[i], "INCR") {
			c.fail("ERR this server does not support INCR in ZADD")
			return
		}
		if IsWord(c.args[i], "CH") {
			ch = true
		} else if !o.add(c.args[i]) {
			break
		}
	}
	pairs := c.args[i:]
	switch {
	case len(pairs) == 0 || len(pairs)%2 != 0:
		c.fail(errSyntax)
		return
	case o.nx && o.xx:
		c.fail("ERR XX and NX options at the same time are not compatible")
		return
	case o.gt && (o.nx || o.lt) || o.lt && o.nx:
		c.fail("ERR GT, LT, and/or NX options at the same time are not compatible")
		return
	}
	var added, updated int
	scores := make(map[string]float64, len(pairs)/2)
	for i := 0; i < len(pairs); i += 2 {
		score, ok := parseScore(pairs[i])
		if !ok {
			c.fail("ERR value is not a valid float")
			return
		}
		name := string(pairs[i+1])
		old, exists := scores[name]
		if !exists && c.key.Type == SortedSet {
			old, exists = c.score(name)
		}
		switch {
		case exists && (o.nx || o.gt && score <= old || o.lt && score >= old || score == old), !exists && o.xx:
			continue
		case exists:
			updated++
		default:
			added++
		}
		scores[name] = score
	}
	if !c.is(SortedSet) {
		return
	}
	set := make([]Field, 0, len(scores))
	for name, score := range scores {
		set = append(set, Field{Name: name, Value: strconv.AppendFloat(nil, score, 'g', -1, 64)})
	}
	if _, ok := c.add(SortedSet, set); !ok {
		return
	}
	if ch {
		added += updated
	}
	c.number(int64(added))
}

func parseScore(b []byte) (float64, bool) {
	f, err := strconv.ParseFloat(string(b), 64)
	return f, err == nil && !math.IsNaN(f)
}

func (c *call) score(name string) (score float64, exists bool) {
	v, exists := c.key.Fields.Get(name)
	score, _ = parseScore(v)
	return score, exists
}

// rangeByScore replies with the members between two scores, which are arguments. With order -1 the
// highest one comes first.
func (c *call) rangeByScore(from, to, order int) {
	low, lowOpen, ok1 := parseBound(c.args[from])
	high, highOpen, ok2 := parseBound(c.args[to])
	if !ok1 || !ok2 {
		c.fail("ERR min or max is not a float")
		return
	}
	skip, limit := int64(0), int64(-1)
	for rest := c.args[4:]; len(rest) > 0; rest = rest[3:] {
		if IsWord(rest[0], "WITHSCORES") {
			c.fail("ERR this server does not support WITHSCORES")
			return
		}
		if len(rest) < 3 || !IsWord(rest[0], "LIMIT") {
			c.fail(errSyntax)
			return
		}
		if skip, ok1 = parseInt(rest[1]); ok1 {
			limit, ok1 = parseInt(rest[2])
		}
		if !ok1 {
			c.fail(errInteger)
			return
		}
	}
	if !c.is(SortedSet) {
		return
	}
	type member struct {
		name  string
		score float64
	}
	var found []member
	for name, v := range c.key.Fields.All() {
		score, _ := parseScore(v)
		if score >= low && score <= high && (score != low || !lowOpen) && (score != high || !highOpen) {
			found = append(found, member{name, score})
		}
	}
	slices.SortFunc(found, func(a, b member) int {
		return order * cmp.Or(cmp.Compare(a.score, b.score), cmp.Compare(a.name, b.name))
	})
	if skip < 0 || skip > int64(len(found)) {
		skip = int64(len(found))
	}
	if found = found[skip:]; limit >= 0 && limit < int64(len(found)) {
		found = found[:limit]
	}
	c.array(len(found))
	for _, m := range found {
		c.text(m.name)
	}
}

// parseBound parses the end of a range. With a bracket, it is not a part of the range.
func parseBound(b []byte) (score float64, open, ok bool) {
	if len(b) > 0 && b[0] == '(' {
		b, open = b[1:], true
	}
	score, ok = parseScore(b)
	return score, open, ok
}
