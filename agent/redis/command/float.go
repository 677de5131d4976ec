package command

import (
	"bytes"
	"math/big"
	"strconv"
	"strings"
)

// Redis adds with the long double of x86, which is why 0.1 and 0.2 make 0.3 there.
const (
	longPrecision = 64
	longExponent  = 16384   // of 2
	maxFloatText  = 5 << 10 // bytes
)

func parseLong(b []byte) (*big.Float, bool) {
	if len(b) >= maxFloatText || bytes.ContainsRune(b, '_') {
		return nil, false
	}
	text := strings.Replace(strings.ToLower(string(b)), "infinity", "inf", 1)
	if _, exponent, has := strings.Cut(text, "e"); has {
		if _, err := strconv.ParseInt(exponent, 10, 16); err != nil {
			return nil, false
		}
	}
	f, _, err := big.ParseFloat(text, 10, longPrecision, big.ToNearestEven)
	return f, err == nil && !strings.Contains(text, "p") && max(f.MantExp(nil), -f.MantExp(nil)) <= longExponent
}

func incrbyfloat(c *call) {
	by, ok := parseLong(c.args[2])
	switch {
	case !c.is(String):
	case !ok:
		c.fail(errFloat)
	default:
		if v, ok := c.floatSum(StringField, by, errFloat); ok {
			c.put(v)
		}
	}
}

func hincrbyfloat(c *call) {
	by, ok := parseLong(c.args[3])
	switch name := string(c.args[2]); {
	case !ok:
		c.fail(errFloat)
	case by.IsInf():
		c.fail("ERR value is NaN or Infinity")
	case c.is(Hash):
		if v, ok := c.floatSum(name, by, "ERR hash value is not a float"); ok {
			c.change.Rewrites = true
			c.add(Hash, []Field{{Name: name, Value: v}})
		}
	}
}

// floatSum replies with the sum of a field's value and a number, and returns it.
func (c *call) floatSum(field string, by *big.Float, notNumber string) ([]byte, bool) {
	sum := new(big.Float)
	if old, exists := c.key.Fields.Get(field); exists {
		var ok bool
		if sum, ok = parseLong(old); !ok {
			c.fail(notNumber)
			return nil, false
		}
	}
	if sum.IsInf() || by.IsInf() || sum.Add(sum, by).MantExp(nil) > longExponent {
		c.fail("ERR increment would produce NaN or Infinity")
		return nil, false
	}
	text := strings.TrimSuffix(strings.TrimRight(sum.Text('f', 17), "0"), ".")
	if text == "-0" {
		text = "0"
	}
	c.text(text)
	return []byte(text), true
}
