package script

import (
	"encoding/binary"
	"math"
	"slices"
	"strconv"
	"strings"

	lua "github.com/yuin/gopher-lua"
)

// structFunctions are the library struct, with the sizes and the byte order of x86-64.
var structFunctions = functions{"pack": structPack, "unpack": structUnpack, "size": structSize}

// structField is one option of a format that stands for bytes.
type structField struct {
	option    byte
	size      int // 0: the value decides
	align     int
	bigEndian bool
}

var structSizes = map[byte]int{'b': 1, 'B': 1, 'h': 2, 'H': 2, 'l': 8, 'L': 8, 'T': 8, 'i': 4, 'I': 4, 'f': 4, 'd': 8, 'x': 1, 'c': 1, 's': 0}

// eachStructField calls f for the fields of the format in the first argument.
func eachStructField(m *machine, f func(structField)) {
	format := m.text(1)
	number := func(otherwise int) int {
		digits := format[:len(format)-len(strings.TrimLeft(format, "0123456789"))]
		if format = format[len(digits):]; digits == "" {
			return otherwise
		}
		n, err := strconv.ParseInt(digits, 10, 32)
		if err != nil {
			m.fail("integral size overflow")
		}
		return int(n)
	}
	for x := (structField{align: 1}); format != ""; {
		m.step()
		x.option, format = format[0], format[1:]
		size, isField := structSizes[x.option]
		switch x.option {
		case '<', '>':
			x.bigEndian = x.option == '>'
		case '!':
			if x.align = number(8); x.align == 0 || x.align&(x.align-1) != 0 {
				m.fail("alignment %d is not a power of 2", x.align)
			}
		case 'c':
			size = number(size)
		case 'i', 'I':
			if size = number(size); size > 32 {
				m.fail("integral size %d is larger than limit of 32", size)
			}
		default:
			if !isField && x.option != ' ' {
				m.ArgError(1, "invalid format option '"+string(x.option)+"'")
			}
		}
		if x.size = size; isField {
			f(x)
		}
	}
}

// padding returns the bytes between an offset and the field.
func (x structField) padding(offset int) int {
	if x.size == 0 || x.option == 'c' {
		return 0
	}
	unit := min(x.size, x.align)
	return (unit - offset&(unit-1)) & (unit - 1)
}

func (x structField) encode(n float64) []byte {
	bits := uint64(truncate(n))
	switch {
	case x.option == 'f':
		bits = uint64(math.Float32bits(float32(n)))
	case x.option == 'd':
		bits = math.Float64bits(n)
	case n >= 1<<63:
		bits = uint64(truncate(n-1<<63)) ^ 1<<63
	}
	b := make([]byte, max(x.size, 8))
	binary.LittleEndian.PutUint64(b, bits)
	if b = b[:x.size]; x.bigEndian {
		slices.Reverse(b)
	}
	return b
}

func (x structField) decode(data string) float64 {
	b := []byte(data)
	if x.bigEndian {
		slices.Reverse(b)
	}
	bits := binary.LittleEndian.Uint64(append(b, 0, 0, 0, 0, 0, 0, 0, 0))
	switch unused := max(64-8*x.size, 0); {
	case x.option == 'f':
		return float64(math.Float32frombits(uint32(bits)))
	case x.option == 'd':
		return math.Float64frombits(bits)
	case x.option >= 'a': // signed
		return float64(int64(bits) << unused >> unused)
	}
	return float64(bits)
}

func structPack(m *machine) int {
	var b strings.Builder
	arg := 1
	eachStructField(m, func(x structField) {
		m.write(&b, strings.Repeat("\x00", x.padding(b.Len())))
		if x.option == 'x' {
			m.write(&b, "\x00")
			return
		}
		switch arg++; {
		case x.option == 's':
			m.write(&b, m.text(arg))
			m.write(&b, "\x00")
		case x.option != 'c':
			m.write(&b, string(x.encode(m.number(arg))))
		case x.size == 0:
			m.write(&b, m.text(arg))
		case len(m.text(arg)) < x.size:
			m.ArgError(arg, "string too short")
		default:
			m.write(&b, m.text(arg)[:x.size])
		}
	})
	return m.results(lua.LString(b.String()))
}

func structUnpack(m *machine) int {
	data, at := m.text(2), m.optional(3, 1)-1
	if at < 0 {
		m.ArgError(3, "offset must be 1 or greater")
	}
	var values []lua.LValue
	eachStructField(m, func(x structField) {
		at += x.padding(at)
		if x.option == 'c' && x.size == 0 {
			x.size, values = lastAsSize(m, values), values[:len(values)-1]
		}
		if x.size < 0 || at+x.size > len(data) {
			m.ArgError(2, "data string too short")
		}
		switch m.charge(slotSize); x.option {
		case 'x':
		case 'c':
			values = append(values, lua.LString(data[at:at+x.size]))
		case 's':
			text, _, ended := strings.Cut(data[at:], "\x00")
			if !ended {
				m.fail("unfinished string in data")
			}
			values, x.size = append(values, lua.LString(text)), len(text)+1
		default:
			values = append(values, lua.LNumber(x.decode(data[at:at+x.size])))
		}
		at += x.size
	})
	return m.results(append(values, lua.LNumber(at+1))...)
}

// lastAsSize returns the size for the option c0, which is the value before it.
func lastAsSize(m *machine, values []lua.LValue) int {
	if len(values) > 0 {
		if n, ok := asNumber(values[len(values)-1]); ok {
			return int(max(truncate(min(n, math.MaxInt32)), -1))
		}
	}
	return m.fail("format 'c0' needs a previous size")
}

func structSize(m *machine) int {
	size := 0
	eachStructField(m, func(x structField) {
		if x.size == 0 && (x.option == 's' || x.option == 'c') {
			m.ArgError(1, "option '"+string(x.option)+"' has no fixed size")
		}
		size += x.padding(size) + x.size
	})
	return m.results(lua.LNumber(size))
}
