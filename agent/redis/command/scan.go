package command

import (
	"math"
	"strconv"

	"github.com/rondel-project/rondel/agent/redis/glob"
	"github.com/rondel-project/rondel/agent/redis/resp"
)

// scan is HSCAN and its like. The first page has all fields, as in Redis for small values: each
// further page would fetch the whole key from its owner again.
func (c *call) scan(t Type) {
	if _, err := strconv.ParseUint(string(c.args[2]), 10, 64); err != nil {
		c.fail("ERR invalid cursor")
		return
	}
	if !c.is(t) {
		return
	}
	pattern := "*"
	for i := 3; i < len(c.args) && c.key.Type != None; i += 2 {
		switch hasValue := i+1 < len(c.args); {
		case hasValue && IsWord(c.args[i], "MATCH"):
			pattern = string(c.args[i+1])
		case hasValue && IsWord(c.args[i], "COUNT"):
			if n, ok := c.integer(i + 1); !ok {
				return
			} else if n < 1 {
				c.fail(errSyntax)
				return
			}
		default:
			c.fail(errSyntax)
			return
		}
	}
	var found []string
	var budget glob.Budget
	for name, v := range c.key.Fields.All() {
		switch matches := budget.Match(pattern, name); {
		case budget.Spent():
			c.fail("ERR " + glob.ErrCostly.Error())
			return
		case !matches:
		case t == Set:
			found = append(found, name)
		case t == Hash:
			found = append(found, name, string(v))
		default:
			score, _ := parseScore(v)
			digits := 17
			if score == math.Trunc(score) && math.Abs(score) <= 1<<62 {
				digits = 19 // Redis keeps such a score as an integer, which only this command shows
			}
			found = append(found, name, resp.FormatFloat(score, digits))
		}
	}
	c.array(2)
	c.text("0")
	c.array(len(found))
	for _, text := range found {
		c.text(text)
	}
}
