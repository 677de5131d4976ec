package pattern

import (
	"iter"
	"regexp"
	"slices"
	"strings"
)

const notASCII = "[^[:ascii:]]"

// addDoubts finds the paths for which the pattern may differ from the expression of PCRE that has these tokens.
// spellsBytes says that some of their bytes have been spelled as characters.
func (p *Pattern) addDoubts(flags string, tokens []token, spellsBytes bool) {
	below := ""
	if len(p.Lead) > 1 {
		below = "^" + Quote(p.Lead) + ".*"
	}
	atoms := slices.DeleteFunc(slices.Clone(tokens), func(t token) bool { return t.kind == group })
	if spellsBytes {
		p.Doubts = append(p.Doubts, below+invalidByte)
	}
	p.CountsBytes = countsBytes(atoms)
	p.MayMatchLess = spellsBytes || p.CountsBytes
	if p.CountsBytes {
		p.Doubts = append(p.Doubts, below+notASCII)
		return
	}
	for i, t := range tokens {
		if t.kind != wide || i == 0 || i == len(tokens)-1 || strings.ContainsAny(tokens[i+1].text[:1], "*+") {
			continue
		}
		doubt := grouped(flags + textOf(takingACharacter(tokens, i)))
		if _, err := regexp.Compile(doubt); err != nil || !strings.Contains(doubt, notASCII) {
			doubt = below + notASCII
		}
		p.Doubts = append(p.Doubts, doubt)
	}
}

// takingACharacter returns an expression for the matches in which a single wide token takes a character outside ASCII,
// of which PCRE takes only one byte. It returns nil if a group repeats that token.
func takingACharacter(tokens []token, at int) []token {
	before, inner, after := slices.Clone(tokens[:at]), []token{{"(?-i:" + notASCII + ")", plain}}, tokens[at+1:]
	if n := len(before); n >= 2 && before[n-2].kind == wide && before[n-1].text == "+" { // in PCRE that may be the character's other bytes
		before[n-1].text = "*"
	}
	for {
		if len(after) > 0 && after[0].kind == quantifier {
			if after[0].text[0] != '?' {
				return nil
			}
			after = after[1:]
		}
		// Of the group around it, only its own alternative stays.
		open, from := edgeOfGroup(slices.Backward(before), ")", -1)
		end, to := edgeOfGroup(slices.All(after), "(", len(after))
		inner = slices.Concat(before[from+1:], inner, after[:to])
		if open < 0 || end == len(after) {
			return inner
		}
		before, inner, after = before[:open], slices.Concat(before[open:open+1], inner, after[end:end+1]), after[end+1:]
	}
}

// edgeOfGroup returns the index of the parenthesis that ends the group in one direction, or else last, and that of the
// token which ends the alternative. Groups within it begin with entering.
func edgeOfGroup(tokens iter.Seq2[int, token], entering string, last int) (edge, choice int) {
	depth, choice := 0, last
	for i, t := range tokens {
		switch isFlag := len(t.text) > 1 && strings.HasSuffix(t.text, ")"); {
		case t.text == "|" && depth == 0 && choice == last:
			choice = i
		case t.kind != group || isFlag:
		case strings.HasPrefix(t.text, entering):
			depth++
		case depth > 0:
			depth--
		case choice == last:
			return i, i
		default:
			return i, choice
		}
	}
	return last, choice
}

// countsBytes reports whether an expression may need several bytes of one character: it has "..", ".{2}" or the like.
func countsBytes(atoms []token) bool {
	needsByte := false // the atom before this one takes exactly one byte, which may be outside ASCII
	for i, t := range atoms {
		repeat := ""
		if i+1 < len(atoms) && atoms[i+1].kind == quantifier {
			repeat = atoms[i+1].text
		}
		switch {
		case t.kind == quantifier:
		case t.kind != wide:
			needsByte = false
		case strings.HasPrefix(repeat, "{"), needsByte && !strings.HasPrefix(repeat, "*"):
			return true
		default:
			needsByte = repeat == "" || needsByte && repeat[0] == '*'
		}
	}
	return false
}
