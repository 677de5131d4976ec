package nginx

import (
	"slices"
	"strconv"
	"strings"
)

// The target of a jump that no route applies may have variables. This file says what they may stand for.

// maxTargets limits the result of withLiterals.
const maxTargets = 64

// findLiterals notes the first values without variables that a set or a map gives its variable.
func (rd *reader) findLiterals(d *directive) {
	add := func(written, value string) {
		if name := nameOf(written); !strings.Contains(value, "$") && len(rd.site.literals[name]) < maxTargets && !slices.Contains(rd.site.literals[name], value) {
			rd.site.literals[name] = append(rd.site.literals[name], value)
		}
	}
	switch d.Name {
	case "set":
		add(d.Arg(0), d.Arg(1))
	case "map", "geo":
		for _, line := range d.Block {
			add(d.Arg(max(len(d.Args)-1, 0)), line.Arg(0))
		}
	}
}

// withLiterals returns the target of a jump, and the forms that it has with the values which the file gives its variables.
func (s *server) withLiterals(target string) []string {
	targets := []string{target}
	for _, written := range unique(variable.FindAllString(target, -1)) {
		for _, earlier := range targets {
			for _, value := range s.literals[nameOf(written)] {
				targets = append(targets, variable.ReplaceAllStringFunc(earlier, func(found string) string {
					if found == written {
						return value
					}
					return found
				}))
			}
		}
		targets = targets[:min(len(targets), maxTargets)]
	}
	return targets
}

// withOnlyPath returns a jump's template with "-" for each variable that cannot hold a part of the path.
func (all *Site) withOnlyPath(j jump) string {
	return mark.ReplaceAllStringFunc(j.to, func(written string) string {
		name := mark.FindStringSubmatch(written)[1]
		if slices.ContainsFunc(all.variablesIn("${"+name+"}"), j.in.server.mayHavePath) {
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
