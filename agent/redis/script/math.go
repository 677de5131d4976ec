package script

import (
	"fmt"
	"math"
	"math/bits"
	"math/rand/v2"

	lua "github.com/yuin/gopher-lua"
)

var mathFunctions = functions{
	"random": random,
	"randomseed": func(m *machine) int {
		m.seed = uint64(uint32(truncate(m.number(1))))<<16 | 0x330e
		return 0
	},
}

// borrowMath returns the library math of gopher-lua. All its functions take numbers, and get them
// converted.
func borrowMath(m *machine) map[string]lua.LValue {
	all := map[string]lua.LValue{"huge": lua.LNumber(math.Inf(1)), "pi": lua.LNumber(math.Pi)}
	for name, v := range entries(m.GetGlobal("math").(*lua.LTable)) {
		if f, ok := v.(*lua.LFunction); ok {
			all[name.String()] = m.function(func(m *machine) int {
				for i := 1; i <= m.GetTop(); i++ {
					if n, ok := asNumber(m.Get(i)); ok {
						m.Replace(i, lua.LNumber(n))
					}
				}
				return f.GFunction(m.LState)
			})
		}
	}
	all["mod"] = all["fmod"]
	return all
}

// random uses POSIX's lrand48, so that a seed gives the same numbers as in Redis.
func random(m *machine) int {
	if m.seed == 0 {
		m.seed = rand.Uint64()
	}
	m.seed = (m.seed*0x5deece66d + 11) % (1 << 48)
	r := float64(m.seed>>17%math.MaxInt32) / math.MaxInt32
	if m.GetTop() == 0 {
		return m.results(lua.LNumber(r))
	}
	low, high := 1, m.integer(1)
	if m.GetTop() > 1 {
		low, high = high, m.integer(2)
	}
	if low > high {
		m.ArgError(m.GetTop(), "interval is empty")
	}
	return m.results(lua.LNumber(math.Floor(r*float64(high-low+1)) + float64(low)))
}

// bitFunctions calculate with 32 bits, and return signed numbers.
var bitFunctions = functions{
	"tobit":   unary(func(a uint32) uint32 { return a }),
	"bnot":    unary(func(a uint32) uint32 { return ^a }),
	"bswap":   unary(bits.ReverseBytes32),
	"band":    fold(func(a, b uint32) uint32 { return a & b }),
	"bor":     fold(func(a, b uint32) uint32 { return a | b }),
	"bxor":    fold(func(a, b uint32) uint32 { return a ^ b }),
	"lshift":  shift(func(a uint32, n int) uint32 { return a << n }),
	"rshift":  shift(func(a uint32, n int) uint32 { return a >> n }),
	"arshift": shift(func(a uint32, n int) uint32 { return uint32(int32(a) >> n) }),
	"rol":     shift(bits.RotateLeft32),
	"ror":     shift(func(a uint32, n int) uint32 { return bits.RotateLeft32(a, -n) }),
	"tohex": func(m *machine) int {
		format, digits := "%08x", m.optional(2, 8)
		if digits < 0 {
			format, digits = "%08X", -digits
		}
		return m.results(lua.LString(fmt.Sprintf(format, word(m, 1))[8-min(digits, 8):]))
	},
}

func word(m *machine, i int) uint32 { return uint32(truncate(math.RoundToEven(m.number(i)))) }

func unary(f func(uint32) uint32) func(*machine) int {
	return func(m *machine) int { return m.results(lua.LNumber(int32(f(word(m, 1))))) }
}

func shift(f func(uint32, int) uint32) func(*machine) int {
	return func(m *machine) int { return m.results(lua.LNumber(int32(f(word(m, 1), int(word(m, 2)%32))))) }
}

func fold(f func(a, b uint32) uint32) func(*machine) int {
	return func(m *machine) int {
		result := word(m, 1)
		for i := 2; i <= m.GetTop(); i++ {
			result = f(result, word(m, i))
		}
		return m.results(lua.LNumber(int32(result)))
	}
}
