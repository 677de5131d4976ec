package pattern

import (
	"regexp/syntax"
	"slices"
	"strings"
)

// Head is a whole path or, if Open, the beginning of paths.
type Head struct {
	Text string
	Open bool

	ended bool // by "$" or ".*": no more text can follow
}

const maxHeads = 32

// headsOf lists what an expression matches. If that is not complete, the heads are only how its matches begin.
func headsOf(re *syntax.Regexp) (heads []Head, complete bool) {
	return extend([]Head{{Open: true}}, re)
}

func extend(heads []Head, re *syntax.Regexp) ([]Head, bool) {
	switch {
	case isAnything(re):
		return each(heads, func(h *Head) { h.ended = true }), true
	case re.Op == syntax.OpEmptyMatch:
		return heads, true
	case re.Op == syntax.OpBeginText:
		return heads, !slices.ContainsFunc(heads, func(h Head) bool { return h.Text != "" || h.ended })
	case re.Op == syntax.OpEndText:
		return each(heads, func(h *Head) { h.Open, h.ended = h.Open && h.ended, true }), true
	case re.Op == syntax.OpLiteral:
		text := string(re.Rune)
		if re.Flags&syntax.FoldCase != 0 && strings.ToLower(text) != strings.ToUpper(text) || slices.ContainsFunc(heads, func(h Head) bool { return h.ended }) {
			return heads, false
		}
		return each(heads, func(h *Head) { h.Text += text }), true
	case re.Op == syntax.OpConcat, re.Op == syntax.OpCapture:
		for _, sub := range re.Sub {
			var complete bool
			if heads, complete = extend(heads, sub); !complete {
				return heads, false
			}
		}
		return heads, true
	}
	var all []Head
	for _, choice := range choices(re) {
		more, complete := extend(heads, choice)
		if all = append(all, more...); !complete || len(all) > maxHeads {
			return heads, false
		}
	}
	if all == nil {
		return heads, false
	}
	return all, true
}

// choices returns the alternatives that an expression consists of, or nil.
func choices(re *syntax.Regexp) (list []*syntax.Regexp) {
	switch re.Op {
	case syntax.OpAlternate:
		return re.Sub
	case syntax.OpQuest:
		return []*syntax.Regexp{re.Sub[0], {Op: syntax.OpEmptyMatch}}
	case syntax.OpCharClass:
		for bounds := range slices.Chunk(re.Rune, 2) {
			for r := bounds[0]; r <= bounds[1]; r++ {
				if list = append(list, &syntax.Regexp{Op: syntax.OpLiteral, Rune: []rune{r}}); len(list) > 8 {
					return nil
				}
			}
		}
	}
	return list
}

// isAnything reports whether an expression is ".*" or "(.+)?".
func isAnything(re *syntax.Regexp) bool {
	if re.Op == syntax.OpQuest {
		if re = re.Sub[0]; re.Op == syntax.OpCapture {
			re = re.Sub[0]
		}
		return re.Op == syntax.OpPlus && re.Sub[0].Op == syntax.OpAnyChar
	}
	return re.Op == syntax.OpStar && re.Sub[0].Op == syntax.OpAnyChar
}

func each(heads []Head, change func(*Head)) []Head {
	heads = slices.Clone(heads)
	for i := range heads {
		change(&heads[i])
	}
	return heads
}

func commonLead(heads []Head) string {
	lead := heads[0].Text
	for _, h := range heads {
		for !strings.HasPrefix(h.Text, lead) {
			lead = lead[:len(lead)-1]
		}
	}
	return strings.ToValidUTF8(lead, "")
}
