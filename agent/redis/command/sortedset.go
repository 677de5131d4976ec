package command

import (
	"math"
	"slices"
	"strconv"

	"github.com/rondel-project/rondel/agent/redis/resp"
	"github.com/rondel-project/rondel/agent/store/session/keyvalue"
)

// The members of a sorted set are fields, whose values are their scores.
var sortedSetCommands = []Command{
	{Name: "zadd", Arity: -4, Writes: true, Cheap: true, run: func(c *call) { c.addScores(false) }},
	{Name: "zrem", Arity: -3, Writes: true, Cheap: true, run: func(c *call) { c.remove(SortedSet) }},
	{Name: "zcard", Arity: 2, Cheap: true, reads: named, run: func(c *call) { c.count(SortedSet) }},
	{Name: "zincrby", Arity: 4, Writes: true, run: func(c *call) { c.addScores(true) }},
	{Name: "zscore", Arity: 3, reads: named, run: zscore},
	{Name: "zmscore", Arity: -3, reads: named, run: zmscore},
	{Name: "zrank", Arity: 3, reads: named, run: func(c *call) { rank(c, forward) }},
	{Name: "zrevrank", Arity: 3, reads: named, run: func(c *call) { rank(c, backward) }},
	{Name: "zpopmin", Arity: -2, Writes: true, run: func(c *call) { popMembers(c, forward) }},
	{Name: "zpopmax", Arity: -2, Writes: true, run: func(c *call) { popMembers(c, backward) }},
	{Name: "zrandmember", Arity: -2, reads: sampled, run: func(c *call) { c.random(SortedSet, "WITHSCORES") }},
	{Name: "zscan", Arity: -3, reads: ranged, counts: scanned, run: func(c *call) { c.scan(SortedSet) }},
}

// addScores is ZADD, and with incr ZINCRBY.
func (c *call) addScores(incr bool) {
	var o conditions
	ch, i := false, 2
	for ; i < len(c.args); i++ {
		if IsWord(c.args[i], "INCR") {
			incr = true
		} else if IsWord(c.args[i], "CH") {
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
	case incr && len(pairs) > 2:
		c.fail("ERR INCR option supports a single increment-element pair")
		return
	case incr:
		c.increaseScore(o, pairs[0], string(pairs[1]))
		return
	}
	var added, updated int
	scores, set := make(map[string]float64, len(pairs)/2), make([]Field, 0, len(pairs)/2)
	for i := 0; i < len(pairs); i += 2 {
		score, ok := parseScore(pairs[i])
		if !ok {
			c.fail(errFloat)
			return
		}
		name := string(pairs[i+1])
		old, exists := scores[name]
		if !exists && c.key.Type == SortedSet {
			old, exists = c.score(name)
		}
		switch {
		case o.rejects(exists, old, score), exists && score == old:
			continue
		case exists:
			updated++
		default:
			added++
		}
		scores[name], set = score, append(set, scoreField(name, score))
	}
	if !c.is(SortedSet) {
		return
	}
	if _, ok := c.add(SortedSet, set); !ok {
		return
	}
	if ch {
		added += updated
	}
	c.number(int64(added))
}

// rejects reports whether the options of ZADD keep a member from getting a score.
func (o *conditions) rejects(exists bool, old, score float64) bool {
	return exists && (o.nx || o.gt && score <= old || o.lt && score >= old) || !exists && o.xx
}

func (c *call) increaseScore(o conditions, by []byte, name string) {
	score, ok := parseScore(by)
	if !ok {
		c.fail(errFloat)
		return
	}
	old, exists := c.score(name)
	if exists {
		score += old
	}
	switch {
	case !c.is(SortedSet):
	case o.rejects(exists, old, score):
		c.null()
	case math.IsNaN(score):
		c.fail("ERR resulting score is not a number (NaN)")
	default:
		c.double(score)
		c.add(SortedSet, []Field{scoreField(name, score)})
	}
}

func scoreField(name string, score float64) Field {
	if score == 0 {
		score = 0 // Redis drops the sign of -0
	}
	return Field{Name: name, Value: strconv.AppendFloat(nil, score, 'g', -1, 64)}
}

func parseScore(b []byte) (float64, bool) {
	f, err := strconv.ParseFloat(string(b), 64)
	return f, err == nil && !math.IsNaN(f) && !slices.Contains(b, '_')
}

func (c *call) score(name string) (score float64, exists bool) {
	v, exists := c.key.Fields.Get(name)
	score, _ = parseScore(v)
	return score, exists
}

func zscore(c *call) {
	if c.is(SortedSet) {
		c.scores()
	}
}

func zmscore(c *call) {
	c.array(len(c.args) - 2)
	zscore(c)
}

// scores replies with the score of each member that the arguments name, or null.
func (c *call) scores() {
	for _, name := range c.args[2:] {
		if score, exists := c.score(string(name)); exists {
			c.double(score)
		} else {
			c.null()
		}
	}
}

// direction is the end from which a command counts the elements of a sorted set or a list.
type direction int

const (
	forward  direction = +1
	backward direction = -1
)

func rank(c *call, d direction) {
	if !c.is(SortedSet) {
		return
	}
	f, name := c.key.Fields, string(c.args[2])
	v, exists := f.Get(name)
	if !exists {
		c.null()
		return
	}
	i := f.Index(keyvalue.ByScore, keyvalue.ByScore.Key(name, v), name)
	if d == backward {
		i = f.Len() - 1 - i
	}
	c.number(int64(i))
}

func popMembers(c *call, d direction) {
	n, ok := c.popCount()
	if !ok || !c.is(SortedSet) {
		return
	}
	found := stretch{keyvalue.ByScore, d, 0, min(n, c.key.Fields.Len())}
	c.removeAll(found)
	if len(c.args) == 3 || found.count == 0 {
		c.withScores(found)
		return
	}
	for m := range c.items(found) {
		c.array(2)
		c.text(m.Name)
		c.double(m.Score())
	}
}

// withScores replies with members and their scores.
func (c *call) withScores(s stretch) {
	c.reply = resp.AppendPairs(c.reply, s.count)
	for m := range c.items(s) {
		c.reply = resp.AppendPair(c.reply)
		c.text(m.Name)
		c.double(m.Score())
	}
}
