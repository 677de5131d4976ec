package nginxconf

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	crossplane "github.com/nginxinc/nginx-go-crossplane"
)

// tables are the blocks whose lines are data, not directives.
var tables = []string{"charset_map", "geo", "map", "split_clients", "types"}

// unescape does what nginx does to every word. The lexer leaves that to its caller.
var unescape = strings.NewReplacer(`\\`, `\`, `\"`, `"`, `\'`, `'`, `\t`, "\t", `\r`, "\r", `\n`, "\n")

func lexOptions() crossplane.LexOptions {
	return crossplane.LexOptions{Lexers: []crossplane.RegisterLexer{new(crossplane.Lua).RegisterLexer()}}
}

// parse reads one file, which is included in the block of that name.
func parse(name, text, within string) (crossplane.Directives, error) {
	if strings.ContainsRune(text, 0) {
		return nil, fmt.Errorf("%s is a binary file, not a configuration of nginx", name)
	}
	hasHTTP, err := measure(name, text)
	if err != nil {
		return nil, err
	}
	// The parser counts a directive's arguments only in a context that it knows.
	if !slices.Contains(tables, within) {
		within = "http"
	}
	if !hasHTTP {
		text = within + " { " + text + "\n}"
	}
	payload, err := crossplane.Parse(name, &crossplane.ParseOptions{
		Open:       func(string) (io.ReadCloser, error) { return io.NopCloser(strings.NewReader(text)), nil },
		SingleFile: true, SkipDirectiveContextCheck: true, LexOptions: lexOptions(),
	})
	if err == nil && len(payload.Errors) > 0 {
		err = payload.Errors[0].Error
	}
	if err != nil {
		return nil, syntaxError(name, err)
	}
	parsed := payload.Config[0].Parsed
	if !hasHTTP && len(parsed) > 0 {
		parsed = parsed[0].Block
	}
	return parsed, nil
}

// measure finds what the parser overlooks or has no limit for. It reports whether the text has a block http.
func measure(name, text string) (hasHTTP bool, err error) {
	var open []int // the lines of the blocks around a token
	words, line := 0, 1
	fail := func(what string) {
		if err == nil {
			err = fmt.Errorf("%s:%d: %s", name, line, what)
		}
	}
	// The final word shows whether a quote is still open. The lexer's goroutine exits only after its last token.
	for token := range crossplane.LexWithOptions(strings.NewReader(text+"\n\x00"), lexOptions()) {
		sign := token.Value
		if token.IsQuoted {
			sign = "word"
		}
		if words == 0 {
			line = token.Line
		}
		switch {
		case token.Error != nil:
			if err == nil {
				err = syntaxError(name, token.Error)
			}
		case sign == "\x00" && words == 0 && len(open) > 0:
			line = open[len(open)-1]
			fail(`the "}" for this block is missing`)
		case sign == "\x00" && words == 0, strings.HasPrefix(sign, "#"):
		case sign == "\x00", sign == "}" && words > 0:
			fail(`a ";" is missing`)
		case strings.Contains(token.Value, "\x00"):
			fail("a quote is not closed")
		case (sign == "{" || sign == ";") && words == 0:
			fail(fmt.Sprintf("unexpected %q", sign))
		case sign == "{":
			if open, words = append(open, line), 0; len(open) > MaxDepth {
				fail(fmt.Sprintf("blocks are nested more than %d deep", MaxDepth))
			}
		case sign == "}":
			open = open[:max(len(open)-1, 0)]
		case sign == ";":
			words = 0
		default:
			hasHTTP = hasHTTP || len(open) == 0 && words == 0 && token.Value == "http"
			words++
		}
	}
	return hasHTTP, err
}

func syntaxError(name string, err error) error {
	if p, ok := errors.AsType[*crossplane.ParseError](err); ok && p.Line != nil {
		return fmt.Errorf("%s:%d: %.200s", name, *p.Line, p.What)
	}
	return fmt.Errorf("%s: %w", name, err)
}
