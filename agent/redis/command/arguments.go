package command

import (
	"bytes"
	"math"
	"strconv"
	"time"
)

// IsWord reports whether an argument is this word in any case.
func IsWord(arg []byte, word string) bool {
	return len(arg) == len(word) && bytes.EqualFold(arg, []byte(word))
}

// parseInt parses a number as Redis does: no sign but one minus, no zeros before it.
func parseInt(b []byte) (int64, bool) {
	if len(b) == 0 || len(b) > 20 || b[0] == '+' || b[0] == '0' && len(b) > 1 || b[0] == '-' && (len(b) == 1 || b[1] == '0') {
		return 0, false
	}
	n, err := strconv.ParseInt(string(b), 10, 64)
	return n, err == nil
}

// integer returns an argument that must be a number. If it is none, it replies with an error.
func (c *call) integer(i int) (int64, bool) {
	n, ok := parseInt(c.args[i])
	if !ok {
		c.fail(errInteger)
	}
	return n, ok
}

// integers is integer for an argument and the next one.
func (c *call) integers(i int) (a, b int64, ok bool) {
	if a, ok = c.integer(i); ok {
		b, ok = c.integer(i + 1)
	}
	return a, b, ok
}

// natural returns an argument that must be a number and not negative, or replies with this error.
func (c *call) natural(i int, invalid string) (int, bool) {
	n, ok := parseInt(c.args[i])
	if !ok || n < 0 {
		c.fail(invalid)
		return 0, false
	}
	return int(min(n, math.MaxInt32)), true
}

// signed returns an argument whose sign selects a mode, and which therefore must have a negation.
func (c *call) signed(i int) (int64, bool) {
	n, ok := c.integer(i)
	if ok && n == math.MinInt64 {
		c.fail("ERR value is out of range, value must between -9223372036854775807 and 9223372036854775807")
		return 0, false
	}
	return n, ok
}

// popCount returns how many elements a command like SPOP removes.
func (c *call) popCount() (int, bool) {
	switch len(c.args) {
	case 2:
		return 1, true
	case 3:
		return c.natural(2, errPositive)
	}
	c.fail(errSyntax)
	return 0, false
}

// span returns the slice bounds for a first and a last index into n elements. Negative indexes
// count from the end.
func span(start, end int64, n int) (from, to int) {
	if start < 0 {
		start = max(start+int64(n), 0)
	}
	if end < 0 {
		end += int64(n)
	}
	if end = min(end, int64(n)-1); start > end {
		return 0, 0
	}
	return int(start), int(end) + 1
}

// clock is how an option or command gives the time when a key ends.
type clock struct {
	unit time.Duration
	at   bool // a time since 1970, not from now on
}

var (
	ex   = clock{unit: time.Second}
	px   = clock{unit: time.Millisecond}
	exat = clock{unit: time.Second, at: true}
	pxat = clock{unit: time.Millisecond, at: true}
)

// clockOf returns the clock of an option like EX.
func clockOf(option []byte) (clock, bool) {
	switch {
	case IsWord(option, "EX"):
		return ex, true
	case IsWord(option, "PX"):
		return px, true
	case IsWord(option, "EXAT"):
		return exat, true
	case IsWord(option, "PXAT"):
		return pxat, true
	}
	return clock{}, false
}

// maxLifetime bounds the time until a key ends, so that sums with it do not overflow.
const maxLifetime = 100 * 365 * 24 * time.Hour

// until returns the time left until n on the clock, which may be over. It reports whether Redis
// could count it.
func (k clock) until(n int64, now time.Time) (time.Duration, bool) {
	units := int64(k.unit / time.Millisecond)
	if n > math.MaxInt64/units || n < math.MinInt64/units {
		return 0, false
	}
	n *= units
	if k.at {
		n = max(n, 0) - now.UnixMilli()
	} else if n > math.MaxInt64-now.UnixMilli() {
		return 0, false
	}
	most := maxLifetime.Milliseconds()
	return time.Duration(min(max(n, -most), most)) * time.Millisecond, true
}

// lifetime returns the time left that an argument gives a key with a new value.
func (c *call) lifetime(k clock, arg []byte) (time.Duration, bool) {
	n, ok := parseInt(arg)
	if !ok {
		c.fail(errInteger)
		return 0, false
	}
	left, ok := k.until(n, c.now)
	if !ok || n <= 0 {
		c.failExpireTime()
		return 0, false
	}
	return left, true
}

func (c *call) failExpireTime() {
	c.fail("ERR invalid expire time in '" + string(bytes.ToLower(c.args[0])) + "' command")
}
