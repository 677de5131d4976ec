package command

import (
	"cmp"
	"math"
	"slices"
)

// operation is a way to combine sets.
type operation int

const (
	union operation = iota
	intersection
	difference // the members of the first set that no other one has
)

// combination says how the members of some sets or sorted sets are combined. Those of a set have the score 1.
type combination struct {
	operation
	inputs    []input
	aggregate func(a, b float64) float64 // of a member's scores in two inputs
	limit     int                        // of an intersection's members; 0: none
}

// input is an operand with the factor for its scores.
type input struct {
	operand
	weight float64
}

// scored is a member of a result.
type scored struct {
	name  string
	score float64
}

func newCombination(op operation, operands []operand) *combination {
	x := &combination{operation: op, aggregate: addScore}
	for _, o := range operands {
		x.inputs = append(x.inputs, input{o, 1})
	}
	return x
}

// score returns the weighted score of a member with this value.
func (in input) score(value []byte) float64 {
	if in.Type == Set {
		return in.weight
	}
	score, _ := parseScore(value)
	return in.weight * score
}

// zeroIfNaN is what Redis makes of inf-inf and 0*inf.
func zeroIfNaN(f float64) float64 {
	if math.IsNaN(f) {
		return 0
	}
	return f
}

func addScore(a, b float64) float64 { return zeroIfNaN(a + b) }

// lowerScore and higherScore ignore a second score that is NaN, which min and max do not.
func lowerScore(a, b float64) float64 {
	if b < a {
		return b
	}
	return a
}

func higherScore(a, b float64) float64 {
	if b > a {
		return b
	}
	return a
}

// memberEffort is the work for one member of one input.
func memberEffort(name string) int { return 2 + len(name)/256 }

// combine returns the members of a combination. It reports false if the command has to give up.
func (c *compoundCall) combine(x *combination) ([]scored, bool) {
	if x.operation != difference { // Redis adds in this order too, so sums are rounded alike
		slices.SortStableFunc(x.inputs, func(a, b input) int { return cmp.Compare(a.Len(), b.Len()) })
	}
	if x.operation == union {
		return c.unite(x)
	}
	if x.operation == difference && !c.joinSubtrahends(x) {
		return nil, false
	}
	var all []scored
	for name, value := range x.inputs[0].All() {
		if !c.spend(len(x.inputs) * memberEffort(name)) {
			return nil, false
		}
		if score, stays := x.filter(name, value); stays {
			all = append(all, scored{name, score})
		}
		if x.limit > 0 && len(all) == x.limit {
			break
		}
	}
	return all, true
}

// joinSubtrahends makes one input of all but the first, if that costs less than to search each of them for every
// member. So the work is never more than the sum of the inputs' lengths. It reports false if the command has to give up.
func (c *compoundCall) joinSubtrahends(x *combination) bool {
	others, total := x.inputs[1:], 0
	for _, in := range others {
		total += in.Len()
	}
	if len(others) < 2 || x.inputs[0].Len()*len(others) <= total {
		return true
	}
	joined := memberMap{}
	for _, in := range others {
		for name := range in.All() {
			if joined[name] = nil; !c.spend(memberEffort(name)) {
				return false
			}
		}
	}
	x.inputs = []input{x.inputs[0], {operand{Set, joined}, 1}}
	return true
}

// filter reports whether a member of the first input is in an intersection or difference, and with which score.
func (x *combination) filter(name string, value []byte) (score float64, stays bool) {
	score = zeroIfNaN(x.inputs[0].score(value))
	for _, in := range x.inputs[1:] {
		other, has := in.Get(name)
		if has != (x.operation == intersection) {
			return 0, false
		}
		if has {
			score = x.aggregate(score, in.score(other))
		}
	}
	return score, true
}

func (c *compoundCall) unite(x *combination) (all []scored, ok bool) {
	at := map[string]int{}
	for _, in := range x.inputs {
		for name, value := range in.All() {
			if !c.spend(2 * memberEffort(name)) {
				return nil, false
			}
			score := zeroIfNaN(in.score(value))
			if i, seen := at[name]; seen {
				all[i].score = x.aggregate(all[i].score, score)
			} else {
				at[name], all = len(all), append(all, scored{name, score})
			}
		}
	}
	return all, true
}

// maxListed bounds the names in a reply.
const maxListed = 64 << 20

// mayList reports whether the command may reply with a result.
func (c *compoundCall) mayList(result []scored) bool {
	size := 0
	for _, m := range result {
		size += len(m.name)
	}
	if size > maxListed {
		c.fail(errLongResult + ": a reply can have 64 MiB")
	}
	return size <= maxListed
}

// are reports whether all operands that exist have one of some types. Else it replies with an error.
func (c *compoundCall) are(operands []operand, types ...Type) bool {
	for _, o := range operands {
		if o.Type != None && !slices.Contains(types, o.Type) {
			c.fail(errWrongType)
			return false
		}
	}
	return true
}
