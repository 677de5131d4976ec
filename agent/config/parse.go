package config

import (
	"bytes"
	"fmt"
	"slices"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	hcljson "github.com/hashicorp/hcl/v2/json"
)

// HCL's parsers have no limits of their own: they recurse until the stack overflows, which no
// recover can stop, and need hundreds of bytes for each token. So a text is measured first.
const (
	maxTokens    = 1_000_000 // names, values and signs of a file
	maxDepth     = 64        // of brackets and templates within each other
	maxOperators = 10_000    // of one top-level block or option, with its brackets and template parts
	maxWord      = 256       // characters of a name or a number
	maxJoining   = 1 << 30   // bytes that the parser copies to join the lines of texts
	maxProblems  = 100       // that are reported of one file

	lexStep = 512 << 10 // see measureHCL
)

var (
	ruleTokens    = fmt.Sprintf("has more than %d names, values and signs: split the file", maxTokens)
	ruleDepth     = fmt.Sprintf("is nested more than %d levels deep", maxDepth)
	ruleOperators = fmt.Sprintf("has more than %d brackets, operators and template parts in one block or option: it is too large or nested too deeply", maxOperators)
	ruleWord      = fmt.Sprintf("has a name or a number of more than %d characters", maxWord)
)

// parseHCL parses a text unless it exceeds a limit.
func parseHCL(name string, text []byte) (*hcl.File, hcl.Diagnostics, *Problem) {
	cuts, diags, p := measureHCL(text)
	if p != nil || diags != nil {
		return nil, diags, p
	}
	// After an error the parser skips closing brackets, so its depth could add up over the blocks of
	// a large file. Each part of one must be free of errors by itself.
	whole, from := &hclsyntax.Body{Attributes: hclsyntax.Attributes{}}, hcl.InitialPos
	repeats := false // two parts set the same option
	for _, to := range append(cuts, hcl.Pos{Byte: len(text)}) {
		part, diags := hclsyntax.ParseConfig(text[from.Byte:to.Byte], name, from)
		if diags.HasErrors() {
			return nil, diags, nil
		}
		body := part.Body.(*hclsyntax.Body)
		for name, attribute := range body.Attributes {
			repeats = repeats || whole.Attributes[name] != nil
			whole.Attributes[name] = attribute
		}
		whole.Blocks, from = append(whole.Blocks, body.Blocks...), to
	}
	if !repeats {
		return &hcl.File{Body: whole}, nil, nil
	}
	file, diags := hclsyntax.ParseConfig(text, name, hcl.InitialPos) // it reports the option that is set twice
	return file, diags, nil
}

// measureHCL checks the limits of HCL, and returns the cuts of measureTokens. Since the lexer cannot
// stop, it gets ever longer beginnings of the text. Its errors are returned only if they are too many.
func measureHCL(text []byte) ([]hcl.Pos, hcl.Diagnostics, *Problem) {
	for end := lexStep; ; end += lexStep {
		end = min(end, len(text))
		// Without an end of comment, the lexer would search the whole rest again at each "/*".
		tokens, diags := hclsyntax.LexConfig(slices.Concat(text[:end], []byte("\n */")), "", hcl.InitialPos)
		cuts, p := measureTokens(tokens)
		switch last := tokens[len(tokens)-2]; { // the very last one is the end of the file
		case p != nil:
			return nil, nil, p
		case len(diags) > maxProblems:
			return nil, diags[:maxProblems], nil
		case end < len(text):
		case last.Type == hclsyntax.TokenComment:
			return nil, nil, problemAt(last.Range.Start.Line, "has a comment that begins with /* and has no end")
		default:
			return slices.DeleteFunc(cuts, func(at hcl.Pos) bool { return at.Byte > end }), nil, nil
		}
	}
}

// closers has the token that ends what another one begins.
var closers = map[hclsyntax.TokenType]hclsyntax.TokenType{
	hclsyntax.TokenOBrace: hclsyntax.TokenCBrace, hclsyntax.TokenOBrack: hclsyntax.TokenCBrack, hclsyntax.TokenOParen: hclsyntax.TokenCParen,
	hclsyntax.TokenTemplateInterp: hclsyntax.TokenTemplateSeqEnd, hclsyntax.TokenTemplateControl: hclsyntax.TokenTemplateSeqEnd,
}

// operators are the other tokens by which an expression gets deeper.
var operators = []hclsyntax.TokenType{
	hclsyntax.TokenQuestion, hclsyntax.TokenBang, hclsyntax.TokenDot, hclsyntax.TokenAnd, hclsyntax.TokenOr,
	hclsyntax.TokenPlus, hclsyntax.TokenMinus, hclsyntax.TokenStar, hclsyntax.TokenSlash, hclsyntax.TokenPercent,
	hclsyntax.TokenEqualOp, hclsyntax.TokenNotEqual, hclsyntax.TokenLessThan, hclsyntax.TokenLessThanEq, hclsyntax.TokenGreaterThan, hclsyntax.TokenGreaterThanEq,
}

// measureTokens checks the limits of HCL. It returns the places between top-level blocks that divide a
// large text into parts with a few thousand operators.
func measureTokens(tokens hclsyntax.Tokens) (cuts []hcl.Pos, _ *Problem) {
	var open []hclsyntax.TokenType
	var inItem, inPart, joined, joining int
	for i, t := range tokens {
		closer, opens := closers[t.Type]
		literal := t.Type == hclsyntax.TokenQuotedLit || t.Type == hclsyntax.TokenStringLit
		if !literal {
			joined = 0
		}
		switch {
		case literal:
			joining, joined = joining+joined, joined+len(t.Bytes)+16 // it moves the list of parts, too
		case opens:
			open, inItem = append(open, closer), inItem+1
		case len(open) > 0 && t.Type == open[len(open)-1]:
			open = open[:len(open)-1]
		case slices.Contains(operators, t.Type):
			inItem++
		case len(open) == 0 && t.Type == hclsyntax.TokenNewline, len(open) == 0 && t.Type == hclsyntax.TokenComment && bytes.HasSuffix(t.Bytes, []byte("\n")):
			if inPart, inItem = inPart+inItem, 0; inPart > maxOperators/2 {
				cuts, inPart = append(cuts, t.Range.End), 0
			}
		}
		switch line := t.Range.Start.Line; {
		case i > maxTokens:
			return nil, problemAt(line, ruleTokens)
		case len(open) > maxDepth:
			return nil, problemAt(line, ruleDepth)
		case inItem > maxOperators:
			return nil, problemAt(line, ruleOperators)
		case len(t.Bytes) > maxWord && (t.Type == hclsyntax.TokenIdent || t.Type == hclsyntax.TokenNumberLit):
			return nil, problemAt(line, ruleWord)
		case joining > maxJoining:
			return nil, problemAt(line, "has texts with too many lines, or too many $ and % signs")
		}
	}
	return cuts, nil
}

// parseJSON parses a text unless it exceeds a limit. It returns the text to which positions refer.
func parseJSON(name string, text []byte) (*hcl.File, []byte, hcl.Diagnostics, *Problem) {
	p := measureJSON(text)
	if p == nil {
		p = jsonProblem(text)
	}
	if p != nil {
		return nil, text, nil, p
	}
	text = escapeBeforeQuotes(text)
	file, diags := hcljson.Parse(text, name)
	return file, text, diags, nil
}

// measureJSON checks the limits of JSON.
func measureJSON(text []byte) *Problem {
	var tokens, depth, word int
	var quoted, escaped bool
	for i, b := range text {
		switch {
		case quoted:
			quoted, escaped = escaped || b != '"', !escaped && b == '\\'
			continue
		case b <= ' ':
			word = 0
			continue
		case b == '[' || b == '{':
			depth, word = depth+1, 0
		case b == ']' || b == '}':
			depth, word = depth-1, 0
		case b == '"' || b == ',' || b == ':':
			quoted, word = b == '"', 0
		default:
			word++
		}
		if word <= 1 {
			tokens++
		}
		var rule string
		switch {
		case depth > maxDepth:
			rule = ruleDepth
		case tokens > maxTokens:
			rule = ruleTokens
		case word > maxWord:
			rule = ruleWord
		default:
			continue
		}
		return problemAt(1+bytes.Count(text[:i], []byte("\n")), rule)
	}
	return nil
}

// escapeBeforeQuotes writes a character as an escape if it could swallow the quote or backslash
// after it. HCL's parser reads JSON by grapheme clusters, and would see other strings than
// measureJSON. No character below U+0600 joins the next one.
func escapeBeforeQuotes(text []byte) []byte {
	out := make([]byte, 0, len(text))
	for i, b := range text {
		if b == '"' || b == '\\' {
			if r, size := utf8.DecodeLastRune(text[:i]); r >= 0x600 && size > 1 {
				out = out[:len(out)-size]
				for _, unit := range utf16.AppendRune(nil, r) {
					out = fmt.Appendf(out, `\u%04x`, unit)
				}
			}
		}
		out = append(out, b)
	}
	return out
}

// problemAt returns a problem whose source the caller sets.
func problemAt(line int, rule string) *Problem {
	return &Problem{Origin: Origin{Line: line}, Rule: rule}
}
