package command

import (
	"iter"
	"math"
	"strconv"
	"strings"

	"github.com/rondel-project/rondel/agent/redis/glob"
	"github.com/rondel-project/rondel/agent/redis/resp"
	"github.com/rondel-project/rondel/agent/store/session/keyvalue"
)

// ScanOptions are the options of SCAN.
type ScanOptions struct {
	Pattern string
	Count   int
	Type    Type // empty: any
}

// ParseScan returns the options behind SCAN's cursor, or the error for them.
func ParseScan(args [][]byte) (o ScanOptions, problem string) {
	for o = (ScanOptions{Pattern: "*", Count: 10}); len(args) > 0; args = args[2:] {
		var err error
		switch {
		case len(args) == 1:
			return o, errSyntax
		case IsWord(args[0], "MATCH"):
			o.Pattern = string(args[1])
		case IsWord(args[0], "TYPE"):
			o.Type = Type(strings.ToLower(string(args[1])))
		case IsWord(args[0], "COUNT"):
			if o.Count, err = strconv.Atoi(string(args[1])); err != nil {
				return o, errInteger
			} else if o.Count < 1 {
				return o, errSyntax
			}
		default:
			return o, errSyntax
		}
	}
	return o, ""
}

// scanOptions returns the options of HSCAN and its like.
func (c *call) scanOptions() (pattern string, count int, ok bool) {
	pattern, count = "*", 10
	for i := 3; i < len(c.args) && c.key.Type != None; i += 2 {
		switch hasValue := i+1 < len(c.args); {
		case hasValue && IsWord(c.args[i], "MATCH"):
			pattern = string(c.args[i+1])
		case hasValue && IsWord(c.args[i], "COUNT"):
			if _, ok := c.integer(i + 1); !ok {
				return "", 0, false
			}
			if count, _ = c.natural(i+1, errSyntax); count == 0 {
				c.fail(errSyntax)
				return "", 0, false
			}
		default:
			c.fail(errSyntax)
			return "", 0, false
		}
	}
	return pattern, count, true
}

// scanned returns how many fields a page has.
func scanned(c *call) int {
	if n := c.key.Fields.Len(); n <= keyvalue.MaxSmall {
		return n
	}
	_, count, _ := c.scanOptions()
	return min(count, c.key.Fields.Len())
}

// scanPage yields the fields from a cursor on, and sets the cursor of the next page. As in Redis, the first page
// has all fields of a small key.
func (c *call) scanPage(cursor *uint64, count int) iter.Seq2[string, []byte] {
	f, from := c.key.Fields, *cursor
	if *cursor = 0; f.Len() <= keyvalue.MaxSmall {
		return c.listedForScan()
	}
	return func(yield func(string, []byte) bool) {
		for x := range f.Range(keyvalue.ByHash, f.Index(keyvalue.ByHash, from, ""), false) {
			if count <= 0 && x.Key != from { // a cursor cannot point between equal hashes
				*cursor = x.Key
				return
			}
			if count, from = count-1, x.Key; !yield(x.Name, x.Value) {
				return
			}
		}
	}
}

func (c *call) listedForScan() iter.Seq2[string, []byte] {
	if c.key.Type != SortedSet {
		return c.listed()
	}
	return func(yield func(string, []byte) bool) {
		for x := range c.key.Fields.Range(keyvalue.ByScore, 0, false) {
			if !yield(x.Name, x.Value) {
				return
			}
		}
	}
}

// scan is HSCAN and its like.
func (c *call) scan(t Type) {
	cursor, err := strconv.ParseUint(string(c.args[2]), 10, 64)
	if err != nil {
		c.fail("ERR invalid cursor")
		return
	}
	if !c.is(t) {
		return
	}
	pattern, count, ok := c.scanOptions()
	if !ok {
		return
	}
	var found []string
	var budget glob.Budget
	for name, v := range c.scanPage(&cursor, count) {
		c.change.Searched += len(name) + fieldMemory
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
	c.text(strconv.FormatUint(cursor, 10))
	c.array(len(found))
	for _, text := range found {
		c.text(text)
	}
}
