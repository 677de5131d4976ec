package command

import (
	"bytes"
	"strings"
)

// bitOperation is one operation of BITFIELD.
type bitOperation struct {
	verb, overflow       string // in upper case
	signed               bool
	width, offset, value int64
}

func bitfield(c *call, mayWrite bool) {
	list, ok := c.bitOperations()
	size := int64(0)
	for _, o := range list {
		if o.verb != "GET" {
			size = max(size, (o.offset+o.width+7)/8)
		}
	}
	if size > 0 && !mayWrite {
		c.fail("ERR BITFIELD_RO only supports the GET subcommand")
		return
	}
	if !ok || !c.is(String) {
		return
	}
	v, ok := c.padded(uint64(size))
	if !ok {
		return
	}
	c.array(len(list))
	for _, o := range list {
		if n, ok := o.apply(v); ok {
			c.number(n)
		} else {
			c.null()
		}
	}
	if size > 0 {
		c.put(v)
	}
}

var bitOperands = map[string]int{"OVERFLOW": 1, "GET": 2, "SET": 3, "INCRBY": 3}

func (c *call) bitOperations() (list []bitOperation, ok bool) {
	o := bitOperation{overflow: "WRAP"}
	for i := 2; i < len(c.args); i += 1 + bitOperands[o.verb] {
		o.verb = strings.ToUpper(string(c.args[i]))
		if n := bitOperands[o.verb]; n == 0 || i+n >= len(c.args) {
			c.fail(errSyntax)
			return nil, false
		}
		word := string(c.args[i+1])
		if o.verb == "OVERFLOW" {
			if o.overflow = strings.ToUpper(word); o.overflow != "WRAP" && o.overflow != "SAT" && o.overflow != "FAIL" {
				c.fail("ERR Invalid OVERFLOW type specified")
				return nil, false
			}
			continue
		}
		o.signed, o.width = strings.HasPrefix(word, "i"), 0
		if o.signed || strings.HasPrefix(word, "u") {
			o.width, _ = parseInt([]byte(word[1:]))
		}
		if o.width < 1 || o.width > 64 || word == "u64" {
			c.fail("ERR Invalid bitfield type. Use something like i16 u8. Note that u64 is not supported but i64 is.")
			return nil, false
		}
		unit := int64(1)
		offset, inFields := bytes.CutPrefix(c.args[i+2], []byte("#"))
		if inFields {
			unit = o.width
		}
		if o.offset, ok = c.bitOffset(offset, unit); ok && o.verb != "GET" {
			o.value, ok = c.integer(i + 3)
		}
		if !ok {
			return nil, false
		}
		list = append(list, o)
	}
	return list, true
}

// wrap cuts a number to the field's width.
func (o *bitOperation) wrap(n int64) int64 {
	if o.signed {
		return n << (64 - o.width) >> (64 - o.width)
	}
	return n & (1<<o.width - 1)
}

// apply changes v and returns the operation's reply. It reports false if an overflow fails it.
func (o *bitOperation) apply(v []byte) (reply int64, ok bool) {
	var old int64
	for i := range o.width {
		old = old<<1 | bitAt(v, o.offset+i)
	}
	if old = o.wrap(old); o.verb == "GET" {
		return old, true
	}
	// SET reads a negative number for an unsigned field as a very large one.
	next, upward, carried := o.value, o.value >= 0 || !o.signed, false
	if o.verb == "INCRBY" {
		next, upward = old+o.value, o.value >= 0
		carried = upward != (next >= old)
	}
	lowest := min(o.wrap(1<<(o.width-1)), 0)
	switch {
	case o.overflow == "WRAP", !carried && o.wrap(next) == next:
		next = o.wrap(next)
	case o.overflow == "FAIL":
		return 0, false
	case upward:
		next = o.wrap(lowest - 1)
	default:
		next = lowest
	}
	for i := range o.width {
		putBit(v, o.offset+i, next>>(o.width-1-i)&1)
	}
	if o.verb == "SET" {
		return old, true
	}
	return next, true
}
