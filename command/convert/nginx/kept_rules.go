package nginx

import (
	"slices"
	"strconv"
	"strings"

	"github.com/rondel-project/rondel/command/convert/pattern"
)

// The proxy judges a new path by the routes that a client gets who asks for that path itself. Such a client may have another
// way through the file than the rewritten request, and then no route has the rules.

// keepsRules reports whether the routes for a client's own request for the new path have the rules that nginx applies to r.
func keepsRules(r request, b bypass) bool {
	return !guardsOtherwise(r, b.location) && hasPlainRules(r, b.location) && reachesDirectly(r, b)
}

// hasPlainRules reports whether a scope's steps do nothing but reject requests, for reasons that a rewrite has not changed.
// An error page must not replace such a refusal either.
func hasPlainRules(r request, s *scope) bool {
	if s == nil {
		return true
	}
	r.scope = s
	if s.last("internal") != nil && s.replaces(404) || s.replaces(403) && accessOf(r).closed {
		return false
	}
	for _, st := range s.script.steps {
		isPlain := st.d.Name == "if" && hasPlainRules(r, st.body) || st.d.Name == "set" || s.refusesBy(st.d)
		if !isPlain || readsChange(r, st.d) {
			return false
		}
	}
	return hasPlainRules(r, s.limit)
}

// replaces reports whether an error_page gives a redirect, or the answer of another location, instead of a status.
func (s *scope) replaces(status int) bool {
	target, newStatus := pageOf(s.errorPage(status))
	return isURL(target) || takesStatusOfPage(newStatus)
}

// refusesBy reports whether a step of the scope is a return that clients get an error from.
func (s *scope) refusesBy(d *directive) bool {
	status, _ := strconv.Atoi(d.Arg(0)) // otherwise it is a URL
	return d.Name == "return" && status >= 400 && !s.replaces(status)
}

// readsChange reports whether a step names a variable to which a request's way so far has given another value.
func readsChange(r request, d *directive) bool {
	return slices.ContainsFunc(r.site.variablesIn(strings.Join(d.Args, " ")), func(name string) bool {
		_, isSet := r.variables[name]
		isOfQuery := strings.HasPrefix(name, "arg_") || name == "args" || name == "query_string" || name == "is_args"
		return isSet || r.settings[name] != nil || isOfQuery && r.query != vQuery
	})
}

// reachesDirectly reports whether the server's own steps let a client's request for the new path get to the location.
func reachesDirectly(r request, b bypass) bool {
	if b.from.cause.Name != "rewrite" { // after all other causes, nginx runs these steps for the new path too
		return true
	}
	paths := []*pattern.Pattern{b.paths, b.location.re}
	if b.location.re == nil {
		paths[1] = r.patterns.Prefix(b.location.path)
	}
	if hasSlashTwiceAfterVariable(*b.from) { // the proxy looks up the path with one of them
		paths[0] = r.patterns.Prefix((*b.from).pathLead())
	}
	hasPassed := true
	for _, st := range r.server.script.steps {
		if (st.d != b.from.cause || !b.isDenied) && diverts(r, st, paths, hasPassed) {
			return false
		}
		if endsScript := b.from.cause.Arg(2) != ""; endsScript && (st.d == b.from.cause || slices.Contains(st.d.Block, b.from.cause)) {
			hasPassed = false
		}
	}
	return true
}

// diverts reports whether a server's step may keep a client's request for one of these paths from its location, without rejecting it.
// hasPassed says that the step has let r pass. It then lets the other request pass too, unless it tests the path.
func diverts(r request, st *step, paths []*pattern.Pattern, hasPassed bool) bool {
	matches := func() bool { return r.patterns.Overlap(append(paths, st.re)...) }
	switch st.d.Name {
	case "return":
		return !hasPassed && !r.server.refusesBy(st.d)
	case "set":
		return !hasPassed && slices.Contains(r.server.tested, nameOf(st.d.Arg(0)))
	case "rewrite":
		if st.re == nil || !matches() || r.conv.isSpent(st.d) {
			return false
		}
		return !hasPassed || st.redirectStatus() == 0 || !r.patterns.Covers(st.re, r.zonePaths(), r.pattern)
	case "if":
		if isFileTest := len(st.d.Args) == 2; isFileTest { // the routes for a missing file have the rules of its location too
			return false
		}
		if st.d.Arg(0) == "$uri" && !strings.HasPrefix(st.d.Arg(1), "!") && !matches() {
			return false
		}
		testsPath := slices.ContainsFunc(r.site.variablesIn(strings.Join(st.d.Args, " ")), isPresentPath)
		return slices.ContainsFunc(st.body.script.steps, func(inner *step) bool { return diverts(r, inner, paths, hasPassed && !testsPath) })
	}
	return false
}

// isPresentPath reports whether a variable has the path. $request_uri does not count, since a route tests it as it was sent.
func isPresentPath(name string) bool { return name != "request_uri" && namesPath.MatchString("$"+name) }
