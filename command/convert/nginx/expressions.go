package nginx

import (
	"strings"

	"github.com/rondel-project/rondel/command/convert/pattern"
)

// checkExpressions ends the conversion if a directive has a regular expression with which nginx would not start.
func (rd *reader) checkExpressions(d *directive) {
	check := func(line *directive, source string) {
		if err := pattern.CheckPCRE(source); err != nil {
			rd.log.Fail(line, "the regular expression is not valid: %v", err)
		}
	}
	switch {
	case d.Name == "rewrite":
		check(d, d.Arg(0))
	case d.Name == "if" && strings.Contains(d.Arg(1), "~") && len(d.Args) == 3:
		check(d, d.Arg(2))
	case d.Name == "location" && strings.HasPrefix(d.Arg(0), "~"):
		check(d, withoutTilde(d.Arg(0))+d.Arg(1))
	case d.Name == "map":
		for _, line := range d.Block {
			if strings.HasPrefix(line.Name, "~") {
				check(line, withoutTilde(line.Name))
			}
		}
	}
}

// withoutTilde removes the "~" or "~*" before an expression.
func withoutTilde(text string) string { return strings.TrimPrefix(text[1:], "*") }
