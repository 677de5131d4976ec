package command

import (
	"math/bits"
)

// bitCommands treat a string as an array of bits. The highest bit of a byte comes first.
var bitCommands = []Command{
	{Name: "getbit", Arity: 3, reads: named, run: getbit},
	{Name: "setbit", Arity: 4, Writes: true, run: setbit},
	{Name: "bitcount", Arity: -2, run: bitcount},
	{Name: "bitpos", Arity: -3, run: bitpos},
	{Name: "bitfield", Arity: -2, Writes: true, run: func(c *call) { bitfield(c, true) }},
	{Name: "bitfield_ro", Arity: -2, run: func(c *call) { bitfield(c, false) }},
}

func bitAt(v []byte, i int64) int64 {
	if i/8 >= int64(len(v)) {
		return 0
	}
	return int64(v[i/8] >> (7 - i%8) & 1)
}

func putBit(v []byte, i, bit int64) { v[i/8] = v[i/8]&^(0x80>>(i%8)) | byte(bit)<<(7-i%8) }

// bitOffset parses an offset that counts units of some bits.
func (c *call) bitOffset(arg []byte, unit int64) (int64, bool) {
	n, ok := parseInt(arg)
	if !ok || n < 0 || n >= 1<<32 || n*unit >= 1<<32 {
		c.fail("ERR bit offset is not an integer or out of range")
		return 0, false
	}
	return n * unit, true
}

func getbit(c *call) {
	if i, ok := c.bitOffset(c.args[2], 1); ok && c.is(String) {
		c.number(bitAt(c.value(), i))
	}
}

func setbit(c *call) {
	i, ok := c.bitOffset(c.args[2], 1)
	switch bit, isNumber := parseInt(c.args[3]); {
	case !ok:
	case !isNumber || bit&^1 != 0:
		c.fail("ERR bit is not an integer or out of range")
	case c.is(String):
		if v, ok := c.padded(uint64(i/8 + 1)); ok {
			c.number(bitAt(v, i))
			putBit(v, i, bit)
			c.put(v)
		}
	}
}

// bitSpan returns the bits between two indexes. The argument i, if there is one, is their unit.
func (c *call) bitSpan(start, end int64, i int) (from, to int, ok bool) {
	unit := 8
	if i < len(c.args) && IsWord(c.args[i], "BIT") {
		unit = 1
	} else if i < len(c.args) && !IsWord(c.args[i], "BYTE") {
		c.fail(errSyntax)
		return 0, 0, false
	}
	from, to = stringSpan(start, end, len(c.value())*8/unit)
	return from * unit, to * unit, true
}

// bitMask returns those bits of byte i that are in a span.
func bitMask(i, from, to int) byte {
	return byte(0xff) >> max(from-8*i, 0) & (0xff << max(8*i+8-to, 0))
}

func bitcount(c *call) {
	start, end, ok := int64(0), int64(-1), c.is(String)
	switch {
	case !ok, c.key.Type == None, len(c.args) == 2:
	case len(c.args) == 4, len(c.args) == 5:
		start, end, ok = c.integers(2)
	default:
		c.fail(errSyntax)
		return
	}
	if !ok {
		return
	}
	if c.key.Type == None || end < start && start < 0 {
		c.number(0)
	} else if from, to, ok := c.bitSpan(start, end, 4); ok {
		n, v := 0, c.value()
		c.change.Searched = (to - from) / 8
		for i := from / 8; 8*i < to; i++ {
			n += bits.OnesCount8(v[i] & bitMask(i, from, to))
		}
		c.number(int64(n))
	}
}

func bitpos(c *call) {
	switch bit, ok := c.integer(2); {
	case !ok:
	case bit&^1 != 0:
		c.fail("ERR The bit argument must be 1 or 0.")
	case !c.is(String):
	case c.key.Type == None:
		c.number(-bit)
	case len(c.args) > 6:
		c.fail(errSyntax)
	default:
		c.findBit(byte(bit))
	}
}

func (c *call) findBit(bit byte) {
	start, end, ok := int64(0), int64(-1), true
	hasEnd := len(c.args) > 4
	if hasEnd {
		start, end, ok = c.integers(3)
	} else if len(c.args) == 4 {
		start, ok = c.integer(3)
	}
	if !ok {
		return
	}
	from, to, ok := c.bitSpan(start, end, 5)
	if !ok {
		return
	}
	v, invert := c.value(), bit-1
	c.change.Searched = (to - from) / 8
	for i := from / 8; 8*i < to; i++ {
		if found := (v[i] ^ invert) & bitMask(i, from, to); found != 0 {
			c.number(int64(8*i + bits.LeadingZeros8(found)))
			return
		}
	}
	if bit == 0 && !hasEnd && from < to {
		c.number(int64(to)) // zeros follow the string
	} else {
		c.number(-1)
	}
}
