package command

import (
	"cmp"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/agent/redis/resp"
	"github.com/rondel-project/rondel/agent/store/session/keyvalue"
)

const (
	errKeyCount      = "ERR numkeys should be greater than 0"
	errNegativeLimit = "ERR LIMIT can't be negative"
)

func (c *compoundCall) combineSets(op operation, operands []operand) ([]scored, bool) {
	if !c.are(operands, Set) {
		return nil, false
	}
	return c.combine(newCombination(op, operands))
}

// listSet is SUNION and its like.
func (c *compoundCall) listSet(op operation) {
	result, ok := c.combineSets(op, c.operands)
	if !ok || !c.mayList(result) {
		return
	}
	if len(result) <= keyvalue.MaxSmall { // Redis sorts integers; others then have one order wherever their keys are
		slices.SortFunc(result, func(a, b scored) int {
			x, _ := parseInt([]byte(a.name))
			y, _ := parseInt([]byte(b.name))
			return cmp.Or(cmp.Compare(x, y), strings.Compare(a.name, b.name))
		})
	}
	c.reply = resp.AppendSet(c.reply, len(result))
	for _, m := range result {
		c.text(m.name)
	}
}

// storeSet is SUNIONSTORE and its like.
func (c *compoundCall) storeSet(op operation) {
	if result, ok := c.combineSets(op, c.operands[1:]); ok {
		fields := make([]Field, len(result))
		for i, m := range result {
			fields[i].Name = m.name
		}
		c.store(Set, fields)
	}
}

// positive returns an argument that must be a number above zero, or replies with this error.
func (c *call) positive(i int, invalid string) (int, bool) {
	n, ok := c.natural(i, invalid)
	if ok && n == 0 {
		c.fail(invalid)
	}
	return n, n > 0
}

func sintercard(c *compoundCall) {
	n, ok := c.positive(1, errKeyCount)
	if !ok {
		return
	}
	if n > len(c.args)-2 {
		c.fail("ERR Number of keys can't be greater than number of args")
		return
	}
	x := newCombination(intersection, c.operands)
	if _, ok := c.readOptions(x, 2+n, "LIMIT"); ok && c.are(c.operands, Set) {
		c.replyCount(x)
	}
}

func (c *compoundCall) replyCount(x *combination) {
	if result, ok := c.combine(x); ok {
		c.number(int64(len(result)))
	}
}

// readSorted reads the arguments of a command about sorted sets from the count of its keys on.
func (c *compoundCall) readSorted(op operation, at int, options ...string) (x *combination, withScores, ok bool) {
	operands := c.operands[at-1:] // a target stands before the count
	switch n, ok := c.integer(at); {
	case !ok:
	case n < 1:
		c.fail("ERR at least 1 input key is needed for '" + strings.ToLower(string(c.args[0])) + "' command")
	case len(operands) == 0:
		c.fail(errSyntax)
	case c.are(operands, Set, SortedSet):
		x = newCombination(op, operands)
		withScores, ok = c.readOptions(x, at+1+len(operands), options...)
		return x, withScores, ok
	}
	return nil, false, false
}

// scoreOptions returns the options that say how an operation combines scores.
func scoreOptions(op operation) []string {
	if op == difference {
		return nil
	}
	return []string{"WEIGHTS", "AGGREGATE"}
}

var aggregates = map[string]func(a, b float64) float64{"SUM": addScore, "MIN": lowerScore, "MAX": higherScore}

// readOptions reads the options of a combination from an argument on.
func (c *compoundCall) readOptions(x *combination, from int, allowed ...string) (withScores, ok bool) {
	for i := from; i < len(c.args); i++ {
		is := func(option string, values int) bool {
			return IsWord(c.args[i], option) && i+values < len(c.args) && slices.Contains(allowed, option)
		}
		switch {
		case is("WITHSCORES", 0):
			withScores = true
		case is("WEIGHTS", len(x.inputs)):
			for k := range x.inputs {
				i++
				if x.inputs[k].weight, ok = parseScore(c.args[i]); !ok {
					c.fail("ERR weight value is not a float")
					return false, false
				}
			}
		case is("AGGREGATE", 1):
			i++
			if x.aggregate = aggregates[strings.ToUpper(string(c.args[i]))]; x.aggregate == nil {
				c.fail(errSyntax)
				return false, false
			}
		case is("LIMIT", 1):
			i++
			if x.limit, ok = c.natural(i, errNegativeLimit); !ok {
				return false, false
			}
		default:
			c.fail(errSyntax)
			return false, false
		}
	}
	return withScores, true
}

// sortEffort is the work to sort one member.
const sortEffort = 2

// listSorted is ZUNION and its like.
func (c *compoundCall) listSorted(op operation) {
	x, withScores, ok := c.readSorted(op, 1, append(scoreOptions(op), "WITHSCORES")...)
	if !ok {
		return
	}
	result, ok := c.combine(x)
	if !ok || !c.mayList(result) || !c.spend(sortEffort*len(result)) {
		return
	}
	slices.SortFunc(result, func(a, b scored) int { return cmp.Or(cmp.Compare(a.score, b.score), strings.Compare(a.name, b.name)) })
	if !withScores {
		c.array(len(result))
		for _, m := range result {
			c.text(m.name)
		}
		return
	}
	c.reply = resp.AppendPairs(c.reply, len(result))
	for _, m := range result {
		c.reply = resp.AppendPair(c.reply)
		c.text(m.name)
		c.double(m.score)
	}
}

// storeSorted is ZUNIONSTORE and its like.
func (c *compoundCall) storeSorted(op operation) {
	x, _, ok := c.readSorted(op, 2, scoreOptions(op)...)
	if !ok {
		return
	}
	if result, ok := c.combine(x); ok {
		fields := make([]Field, len(result))
		for i, m := range result {
			fields[i] = scoreField(m.name, m.score)
		}
		c.store(SortedSet, fields)
	}
}

func zintercard(c *compoundCall) {
	if x, _, ok := c.readSorted(intersection, 1, "LIMIT"); ok {
		c.replyCount(x)
	}
}

func zrangestore(c *compoundCall) {
	c.key, c.args = c.keys[1].Key, c.args[1:] // as for ZRANGE
	if slices.ContainsFunc(c.args[4:], func(arg []byte) bool { return IsWord(arg, "WITHSCORES") }) {
		c.fail(errSyntax)
		return
	}
	found, _, ok := c.selectRange(0, 0)
	if !ok || !c.spend(found.count) {
		return
	}
	var fields []Field
	for m := range c.items(found) {
		fields = append(fields, Field{Name: m.Name, Value: m.Value})
	}
	c.store(SortedSet, fields)
}
