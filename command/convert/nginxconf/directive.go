package nginxconf

import (
	"fmt"
	"strconv"
	"strings"
)

// Directive is a statement or a block. An include remains in the tree only if its file is missing.
type Directive struct {
	Name  string
	Args  []string
	Block []*Directive // nil unless it has braces
	File  string
	Line  int
	Index int // its place among all directives, in the order in which nginx reads them
}

// Arg returns an argument, or "" if there are fewer.
func (d *Directive) Arg(i int) string {
	if d == nil || i >= len(d.Args) {
		return ""
	}
	return d.Args[i]
}

// Option returns the value of an argument such as "weight=5", and whether the name is there at all.
func (d *Directive) Option(name string) (string, bool) {
	for _, arg := range d.Args {
		if key, value, _ := strings.Cut(arg, "="); key == name {
			return value, true
		}
	}
	return "", false
}

// String returns the directive on one line, without its block.
func (d *Directive) String() string {
	words := make([]string, len(d.Args))
	for i, arg := range d.Args {
		if words[i] = arg; arg == "" || strings.ContainsAny(arg, " \t\n;") {
			words[i] = strconv.Quote(arg)
		}
	}
	args := strings.Join(words, " ")
	if d.Name == "if" {
		args = "(" + args + ")"
	}
	return strings.TrimSpace(d.Name + " " + args)
}

// Errorf returns an error that begins with the directive's file and line.
func (d *Directive) Errorf(format string, args ...any) error {
	return fmt.Errorf("%s:%d: %s", d.File, d.Line, fmt.Sprintf(format, args...))
}
