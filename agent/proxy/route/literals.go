package route

import (
	"bytes"
	"regexp/syntax"
	"slices"
	"unicode"
	"unicode/utf8"
)

// Most patterns can match only a text that contains one of a few words. Looking for those first is what makes a list of
// 500 crawlers cheap: a browser's User-Agent has none of them, and no regular expression runs.

// literals are folded words. Nil stands for a pattern that needs none.
type literals []literal

type literal struct {
	word        []byte
	first, last uint16 // the hashes of its first and last three bytes, if it has so many
}

// literalsOf returns words of which each match of a pattern contains one.
func literalsOf(tree *syntax.Regexp) (list literals) {
	words, _ := wordsOf(tree)
	if shortest(words) == 0 {
		return nil
	}
	for _, word := range words {
		l := literal{word: []byte(word)}
		if len(word) >= 3 {
			l.first, l.last = hashTriple(l.word), hashTriple(l.word[len(word)-3:])
		}
		list = append(list, l)
	}
	return list
}

// maxProduct bounds the words that the parts of a sequence are multiplied to, if several of them have more than one.
const maxProduct = 64

// wordsOf returns folded words of which each match contains one; "" stands for anything. With whole, each match is one of them.
func wordsOf(re *syntax.Regexp) (words []string, whole bool) {
	switch re.Op {
	case syntax.OpLiteral:
		return []string{string(fold(nil, []byte(string(re.Rune))))}, true
	case syntax.OpEmptyMatch, syntax.OpBeginText, syntax.OpEndText, syntax.OpBeginLine, syntax.OpEndLine, syntax.OpWordBoundary, syntax.OpNoWordBoundary:
		return []string{""}, true
	case syntax.OpCharClass:
		return wordsOfClass(re.Rune)
	case syntax.OpCapture:
		return wordsOf(re.Sub[0])
	case syntax.OpQuest:
		words, whole = wordsOf(re.Sub[0])
		return append(words, ""), whole
	case syntax.OpPlus, syntax.OpRepeat:
		if re.Op == syntax.OpPlus || re.Min > 0 {
			words, _ = wordsOf(re.Sub[0])
			return words, false
		}
	case syntax.OpAlternate:
		whole = true
		for _, sub := range re.Sub {
			more, isWhole := wordsOf(sub)
			words, whole = append(words, more...), whole && isWhole
		}
		return words, whole
	case syntax.OpConcat:
		return wordsOfSequence(re.Sub)
	}
	return []string{""}, false
}

// wordsOfClass returns the characters of a small class. ranges has the first and the last one of each range.
func wordsOfClass(ranges []rune) (words []string, whole bool) {
	const most = 16
	for i := 0; i < len(ranges); i += 2 {
		for r := ranges[i]; r <= ranges[i+1]; r++ {
			if words = union(words, string(foldRune(r))); len(words) > most {
				return []string{""}, false
			}
		}
	}
	return words, true
}

// wordsOfSequence joins the words of neighbouring parts where it can, and returns those whose shortest is longest.
func wordsOfSequence(parts []*syntax.Regexp) (best []string, whole bool) {
	best, whole = []string{""}, true
	consider := func(words []string) {
		if shortest(words) > shortest(best) {
			best = words
		}
	}
	joined := best
	for _, part := range parts {
		words, isWhole := wordsOf(part)
		if isWhole && len(joined)*len(words) <= max(maxProduct, len(words)) {
			joined = product(joined, words)
			continue
		}
		consider(joined)
		if joined, whole = words, false; !isWhole {
			consider(words)
			joined = []string{""}
		}
	}
	if whole {
		return joined, true
	}
	consider(joined)
	return best, false
}

func product(firsts, seconds []string) (all []string) {
	for _, first := range firsts {
		for _, second := range seconds {
			all = append(all, first+second)
		}
	}
	return all
}

func shortest(words []string) int {
	if len(words) == 0 {
		return 0
	}
	return len(slices.MinFunc(words, func(a, b string) int { return len(a) - len(b) }))
}

// fold appends a text with one character for all that differ only in case. Like package regexp, it reads an invalid
// byte as U+FFFD.
func fold(dst, text []byte) []byte {
	for len(text) > 0 {
		if b := text[0]; b < utf8.RuneSelf {
			if 'a' <= b && b <= 'z' {
				b -= 'a' - 'A'
			}
			dst, text = append(dst, b), text[1:]
			continue
		}
		r, n := utf8.DecodeRune(text)
		dst, text = utf8.AppendRune(dst, foldRune(r)), text[n:]
	}
	return dst
}

// foldRune returns the lowest character that equals r if case is ignored.
func foldRune(r rune) rune {
	lowest := r
	for other := unicode.SimpleFold(r); other != r; other = unicode.SimpleFold(other) {
		lowest = min(lowest, other)
	}
	return lowest
}

// haystack is text in which many literals are looked for.
type haystack struct {
	folded  []byte
	triples [1 << tripleBits / 64]uint64 // a bit for the hash of any three bytes in it
}

const tripleBits = 12

func hashTriple(b []byte) uint16 {
	return uint16((uint32(b[0]) | uint32(b[1])<<8 | uint32(b[2])<<16) * 0x9e3779b1 >> (32 - tripleBits))
}

func (h *haystack) reset() { *h = haystack{folded: h.folded[:0]} }

func (h *haystack) add(text []byte) {
	at := len(h.folded)
	for h.folded = fold(h.folded, text); at+3 <= len(h.folded); at++ {
		hash := hashTriple(h.folded[at:])
		h.triples[hash/64] |= 1 << (hash % 64)
	}
}

func (h *haystack) hasTriple(hash uint16) bool { return h.triples[hash/64]&(1<<(hash%64)) != 0 }

// mayMatch reports whether the haystack has one of the literals that a pattern needs. It adds its cost to work.
func (s *Site) mayMatch(p *pattern, h *haystack, work *int) bool {
	*work += len(p.literals) / 8
	for i := range p.literals {
		l := &p.literals[i]
		if len(l.word) >= 3 && (!h.hasTriple(l.first) || !h.hasTriple(l.last)) {
			continue
		}
		if !s.spend(work, 1+len(h.folded)/bytesPerWork) || bytes.Contains(h.folded, l.word) {
			return true
		}
	}
	return p.literals == nil
}
