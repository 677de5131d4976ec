package pattern

import (
	"regexp/syntax"
	"slices"
	"strconv"
	"strings"
	"unicode"
)

// The limits of work, in steps of one pattern by one character.
const (
	maxSteps    = 100_000   // of one comparison
	maxAllSteps = 5_000_000 // of a Comparer
)

// Comparer answers questions about sets of paths, and remembers the answers. It ignores Except, and nil stands for all paths.
type Comparer struct {
	known    map[string]bool
	compiled map[string]*Pattern
	steps    int
}

// Compiled returns the pattern for an expression that the converter has built, or nil, for all paths, if that is too large.
// One expression always gives the same pointer.
func (c *Comparer) Compiled(source string) *Pattern {
	p, known := c.compiled[source]
	if !known {
		if c.compiled == nil {
			c.compiled = map[string]*Pattern{}
		}
		p, _ = Compile(source)
		c.compiled[source] = p
	}
	return p
}

// Prefix returns the pattern for the paths that begin with a text.
func (c *Comparer) Prefix(text string) *Pattern { return c.Compiled("^" + Quote(text)) }

// Overlap reports whether a path may match all patterns.
func (c *Comparer) Overlap(all ...*Pattern) bool { return c.exists(all, nil) }

// Covers reports whether wide certainly matches every path that matches all the others.
func (c *Comparer) Covers(wide *Pattern, all ...*Pattern) bool {
	return wide == nil || slices.ContainsFunc(all, func(p *Pattern) bool { return p != nil && p.Source == wide.Source }) || !c.exists(all, wide)
}

// exists reports whether a path may match all patterns, but not the other one.
func (c *Comparer) exists(all []*Pattern, other *Pattern) bool {
	lead := ""
	for _, p := range all {
		if p == nil {
			continue
		}
		if !agree(lead, p.Lead) {
			return false
		}
		lead = max(lead, p.Lead)
	}
	if other != nil && !agree(lead, other.Lead) {
		return true
	}
	all = slices.DeleteFunc(slices.Clone(all), func(p *Pattern) bool { return p == nil })
	key := other.Text()
	for _, p := range all {
		key += "\x00" + p.Source
	}
	found, ok := c.known[key]
	if !ok && c.steps > maxAllSteps {
		return true
	}
	if !ok {
		if found = c.search(all, other); c.known == nil {
			c.known = map[string]bool{}
		}
		c.known[key] = found
	}
	return found
}

func agree(a, b string) bool { return strings.HasPrefix(a, b) || strings.HasPrefix(b, a) }

// progress is how far a pattern has got in a path: the instructions that are next, unless it has matched.
type progress struct {
	next    []uint32
	matched bool
}

// search runs the patterns side by side over all paths, until no path leads to a new state.
func (c *Comparer) search(all []*Pattern, other *Pattern) bool {
	type state struct {
		each []progress
		last rune
	}
	patterns := all
	if other != nil {
		patterns = append(patterns, other)
	}
	letters, limit := alphabet(patterns), c.steps+maxSteps
	c.steps += 100 * len(patterns)
	queue, seen := []state{{make([]progress, len(patterns)), -1}}, map[string]bool{}
	for ; len(queue) > 0; queue = queue[1:] {
		s, wanted := queue[0], queue[0].last >= 0
		for i, p := range patterns {
			wanted = wanted && p.step(s.each[i], s.last, -1).matched == (i < len(all))
		}
		if wanted || c.steps > limit {
			return true
		}
		for _, r := range letters {
			if s.last < 0 && r != '/' {
				continue
			}
			next, key, alive := state{last: r}, strconv.AppendBool(nil, syntax.IsWordChar(r)), true
			for i, p := range patterns {
				got := p.step(s.each[i], s.last, r)
				c.steps += 1 + len(got.next)/8
				next.each, key = append(next.each, got), strconv.AppendBool(key, got.matched)
				for _, pc := range got.next {
					key = append(strconv.AppendUint(key, uint64(pc), 36), ' ')
				}
				if i < len(all) && p.Anchored && !got.matched && len(got.next) == 0 || i == len(all) && got.matched {
					alive = false
				}
			}
			if alive && !seen[string(key)] {
				seen[string(key)], queue = true, append(queue, next)
			}
		}
	}
	return false
}

// step takes one more character, or -1 for the end of the path. A match may begin at any character.
func (p *Pattern) step(from progress, last, r rune) progress {
	if from.matched {
		return from
	}
	var to progress
	context, seen := syntax.EmptyOpContext(last, r), make([]bool, len(p.prog.Inst))
	for todo := append(slices.Clone(from.next), uint32(p.prog.Start)); len(todo) > 0; {
		pc := todo[len(todo)-1]
		if todo = todo[:len(todo)-1]; seen[pc] {
			continue
		}
		seen[pc] = true
		switch inst := &p.prog.Inst[pc]; inst.Op {
		case syntax.InstMatch:
			return progress{matched: true}
		case syntax.InstAlt, syntax.InstAltMatch:
			todo = append(todo, inst.Out, inst.Arg)
		case syntax.InstCapture, syntax.InstNop:
			todo = append(todo, inst.Out)
		case syntax.InstEmptyWidth:
			if syntax.EmptyOp(inst.Arg)&^context == 0 {
				todo = append(todo, inst.Out)
			}
		default:
			if r >= 0 && inst.MatchRune(r) {
				to.next = append(to.next, inst.Out)
			}
		}
	}
	slices.Sort(to.next)
	to.next = slices.Compact(to.next)
	return to
}

// alphabet returns one character of each kind that the patterns tell apart.
func alphabet(patterns []*Pattern) []rune {
	candidates, tests := []rune{'/', 0x100}, []*syntax.Inst{}
	for r := ' '; r <= '~'; r++ {
		candidates = append(candidates, r)
	}
	for _, p := range patterns {
		for i := range p.prog.Inst {
			if inst := &p.prog.Inst[i]; len(inst.Rune) > 0 {
				tests = append(tests, inst)
				for _, r := range inst.Rune[:min(len(inst.Rune), 16)] {
					candidates = append(candidates, r, min(r+1, unicode.MaxRune)) // a range may end there
					for other := unicode.SimpleFold(r); other != r; other = unicode.SimpleFold(other) {
						candidates = append(candidates, other)
					}
				}
			}
		}
	}
	slices.Sort(candidates)
	kinds := map[string]bool{}
	return slices.DeleteFunc(slices.Compact(candidates), func(r rune) bool {
		kind := strconv.AppendBool(strconv.AppendBool(nil, r == '/'), syntax.IsWordChar(r))
		for i, inst := range tests {
			if inst.MatchRune(r) {
				kind = append(kind, byte(i), byte(i>>8))
			}
		}
		known := kinds[string(kind)]
		kinds[string(kind)] = true
		return known
	})
}
