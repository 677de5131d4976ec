package nginx

import (
	"slices"
	"strconv"
	"strings"
)

// withOnlyPath returns a jump's template, in which a text that no rule is about stands for the variables that have nothing of the path.
func (c *converter) withOnlyPath(j jump) string {
	return mark.ReplaceAllStringFunc(j.to, func(written string) string {
		if slices.ContainsFunc(c.variablesIn(strings.Replace(written, "?", "", 1)), j.in.server.mayHavePath) {
			return written
		}
		return "-"
	})
}

// mayHavePath reports whether a variable of a server may hold a part of the request's path.
func (s *server) mayHavePath(name string) bool {
	return isCapture(name) || namesPath.MatchString("$"+name) || slices.Contains(s.pathVariables, name)
}

func isCapture(name string) bool {
	_, err := strconv.Atoi(name)
	return err == nil
}

// notePathCaptures notes the named captures of an expression for paths.
func (s *server) notePathCaptures(source string) {
	for _, group := range namedGroup.FindAllStringSubmatch(source, -1) {
		s.pathVariables = append(s.pathVariables, nameOf(group[1]))
	}
}

// notePathCopy notes the variable of a set if that may copy a part of the path. Within an if, numbered captures are parts of what that tests.
func (s *scope) notePathCopy(set *directive) {
	for _, name := range namesIn(set.Arg(1)) {
		if isCapture(name) && s.d.Name == "if" {
			name = nameOf(s.d.Arg(0))
		}
		if s.server.mayHavePath(name) {
			s.server.pathVariables = unique(append(s.server.pathVariables, nameOf(set.Arg(0))))
		}
	}
}
