package command

import (
	"cmp"
	"fmt"
	"math"
	"math/big"
	"slices"
	"strconv"
	"strings"

	"github.com/rondel-project/rondel/agent/store/session/keyvalue"
)

// The elements of a list are named by ascending positions of eight hexadecimal digits. Positions begin in the middle
// and may have gaps, and an insertion adds further digits, as to a fraction. So a command replicates only the
// elements that it concerns. An imported list may have any names: beside those, a position follows a prefix.
const (
	middlePosition = 1 << 31
	minDigits      = 8
	maxDigits      = 24 // enough for 64 insertions at one place
	maxPrefix      = 64 // bytes
	hexDigits      = "0123456789abcdef"
)

func positionName(position int64) string { return fmt.Sprintf("%08x", position) }

func isPosition(name string) bool {
	return len(name) >= minDigits && len(name) <= maxDigits && strings.Trim(name, hexDigits) == ""
}

// numberFrom gives elements consecutive positions.
func numberFrom(first int64, list []Field) {
	for i := range list {
		list[i].Name = positionName(first + int64(i))
	}
}

// numberBeside gives elements consecutive positions, from an offset to a neighbor's. It reports whether there
// are such positions.
func numberBeside(neighbor string, offset int, list []Field) bool {
	position, _ := strconv.ParseInt(neighbor[:min(len(neighbor), minDigits)], 16, 64)
	first := position + int64(offset)
	numberFrom(first, list)
	return strings.HasPrefix(neighbor, positionName(position)) && first >= 0 && first <= math.MaxUint32-int64(len(list))
}

// insert inserts elements at an index. If their neighbors leave no room, it renames one on each side, then two,
// then four, until it finds enough.
func (c *call) insert(at int, added []Field) {
	n := c.key.Fields.Len()
	c.change.Type, c.change.Set = List, added
	if n > 0 && (at == 0 && numberBeside(c.fieldAt(0).Name, -len(added), added) || at == n && numberBeside(c.fieldAt(n-1).Name, +1, added)) {
		return
	}
	for reach := 0; ; reach = max(1, 2*reach) {
		from, to := max(at-reach, 0), min(at+reach, n)
		var old []Field
		for e := range c.items(stretch{keyvalue.ByName, forward, from, to - from}) {
			old = append(old, Field{Name: e.Name, Value: e.Value})
		}
		list := slices.Concat(old[:at-from], added, old[at-from:])
		if c.nameInstead(from, to, list) {
			c.replaceElements(old, list)
			return
		}
	}
}

func (c *call) replaceElements(old, list []Field) {
	c.change.Set = list
	for _, e := range old {
		if _, stays := slices.BinarySearchFunc(list, e.Name, func(f Field, name string) int { return strings.Compare(f.Name, name) }); !stays {
			c.change.Remove = append(c.change.Remove, e.Name)
		}
	}
}

// nameInstead names elements that replace those from one index up to another. It reports whether there is enough room.
func (c *call) nameInstead(from, to int, list []Field) bool {
	g := gap{hasLow: from > 0, hasHigh: to < c.key.Fields.Len()}
	if !g.hasLow && !g.hasHigh {
		numberFrom(middlePosition, list)
		return true
	}
	if g.hasLow {
		g.low = c.fieldAt(from - 1).Name
	}
	if g.hasHigh {
		g.high = c.fieldAt(to).Name
	}
	// The more elements are renamed, the further apart they have to end up. Then many insertions pass before as many
	// are renamed again, and an insertion renames a few on average.
	renamed := int64(to - from)
	g.minStep = big.NewInt(max(1, renamed*renamed<<20))
	base := cmp.Or(g.low, g.high)
	if isPosition(base) && isPosition(cmp.Or(g.high, base)) {
		return g.spread("", list)
	}
	for n := range base + " " { // between characters, and at the end
		if n <= maxPrefix && g.spread(base[:n], list) {
			return true
		}
	}
	return false
}

// gap is the room between two names, or between one and an end of the list.
type gap struct {
	low, high       string
	hasLow, hasHigh bool
	minStep         *big.Int // between the fractions of new names
}

// spread gives elements names in the gap that have a prefix and are evenly spaced. It reports whether they fit.
func (g gap) spread(prefix string, list []Field) bool {
	steps := big.NewInt(int64(len(list) + 1))
	// Towards an open end the elements take whole positions, which leaves the rest for pushes.
	width := new(big.Int).Lsh(steps, 4*(maxDigits-minDigits))
	low, high := fraction(strings.TrimPrefix(g.low, prefix)), fraction(strings.TrimPrefix(g.high, prefix))
	switch {
	case !g.hasLow && high.Cmp(width) > 0:
		low.Sub(high, width)
	case !g.hasHigh || !strings.HasPrefix(g.high, prefix):
		if high.Add(low, width).BitLen() > 4*maxDigits {
			high.Lsh(big.NewInt(1), 4*maxDigits)
		}
	}
	step := high.Quo(high.Sub(high, low), steps)
	if step.Cmp(g.minStep) < 0 {
		return false
	}
	zeros := uint(step.BitLen() - 1) // multiples of a power of two have the shortest names
	low.Rsh(low, zeros)
	for i := range list {
		n := big.NewInt(int64(i + 1))
		digits := fmt.Sprintf("%0*x", maxDigits, n.Lsh(n.Add(n, low), zeros))
		list[i].Name = prefix + digits[:minDigits] + strings.TrimRight(digits[minDigits:], "0")
	}
	return g.low < list[0].Name && (!g.hasHigh || list[len(list)-1].Name < g.high)
}

// fraction returns the number of maxDigits digits that sorts nearest to a name.
func fraction(name string) *big.Int {
	digits, fill := []byte(name[:min(len(name), maxDigits)]), "0"
	for i, char := range digits {
		below, isDigit := slices.BinarySearch([]byte(hexDigits), char)
		if isDigit {
			continue
		}
		if digits = digits[:i]; below > 0 {
			digits, fill = append(digits, hexDigits[below-1]), "f"
		}
		break
	}
	n, _ := new(big.Int).SetString(string(digits)+strings.Repeat(fill, maxDigits-len(digits)), 16)
	return n
}
