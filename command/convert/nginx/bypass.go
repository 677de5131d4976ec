package nginx

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/rondel-project/rondel/command/convert/pattern"
)

// bypass is a location that nginx chooses for only some of the paths that a template stands for.
type bypass struct {
	location *scope
	uri      string           // the template
	paths    *pattern.Pattern // for which it stands
	cause    *directive       // has given them to the request
}

// bypassing returns a request whose present path may also have had a location.
func (c *converter) bypassing(r request, l *scope) request {
	r.bypassed = append(slices.Clip(r.bypassed), bypass{l, r.uri, c.pathsOf(r), r.cause})
	return r
}

// rewritesAgain reports whether the location is a prefix whose paths all get another one.
func (b bypass) rewritesAgain() bool {
	return b.location.re == nil && slices.ContainsFunc(b.location.script.steps, func(st *step) bool { return st.d.Name == "rewrite" && st.redirectStatus() == 0 })
}

// checkBypassed deals with the locations that nginx chooses for only some of the paths that a request may have been given.
// No route can tell those requests from the others. So if the location has rules that the proxy would not apply, all are denied.
func (c *converter) checkBypassed(r request, a answer) answer {
	for _, b := range r.bypassed {
		l := b.location
		text := fmt.Sprintf("the new path never gets the location of line %d", l.d.Line)
		hasRules := c.restricts(r, l, a.Guards)
		isChecked := hasRules && c.isCheckedName(r, a, b) && c.keepsRules(r, b)
		if hasRules && !isChecked && a.Status < 400 {
			r.pattern, r.when = a.Pattern, a.When
			return r.deny(r.cause, text+", which has rules: give these requests a route of their own")
		}
		if isChecked {
			l.guardsNewPaths, a.needsNewName = true, a.needsNewName || !r.isIndex
		}
		isRejectedEitherWay := l.refusesAll() && (isChecked || a.Status == 403 || a.Status == 404)
		isReportedWithIndex := r.isIndex && (hasRules || !strings.Contains(l.re.Text(), "php")) // by addIndex, unless the location is for scripts
		onlyAddsRules := isChecked && l.answersLike(r.scope)
		if !isRejectedEitherWay && !isReportedWithIndex && !onlyAddsRules {
			a.Notes = append(slices.Clip(a.Notes), note(r.cause, text+": give these requests a route of their own"))
		}
	}
	return a
}

// isCheckedName reports whether the proxy applies a location's rules to the new path by itself. It does for an index, for
// the target of a rewrite, and for the file that it opens, but not for a fallback that replaces the path again.
func (c *converter) isCheckedName(r request, a answer, b bypass) bool {
	if r.isIndex {
		return true
	}
	if slices.ContainsFunc(r.bypassed, bypass.rewritesAgain) { // nginx may apply the rules to yet another path
		return false
	}
	target, _ := cutQuery(a.Rewrite)
	isForFiles := b.location.re != nil && !b.location.re.Anchored
	return target == b.uri || isForFiles && r.uri == b.uri && c.opensOwnFile(r, a)
}

// answersLike reports whether a location sends the same files, or has the same upstream, with the same headers as a scope.
func (l *scope) answersLike(s *scope) bool {
	isSame := func(name string) bool { return l.holder(name) == s.holder(name) }
	return l.handler.Arg(0) == s.handlerInForce().Arg(0) && isSame("root") && isSame("add_header") && isSame("expires") && isSame("proxy_set_header") &&
		!slices.ContainsFunc(l.script.steps, func(st *step) bool { return !mayReject([]*directive{st.d}) })
}

// opensOwnFile reports whether an answer sends or runs nothing but a file that the request's present path names.
func (c *converter) opensOwnFile(r request, a answer) bool {
	isOther := func(f candidate) bool {
		return isFixed(f.path) || f.isScript && (f.path != r.uri || !c.Covers(scriptPath, c.pathsOf(r)))
	}
	return len(a.files) > 0 && !slices.ContainsFunc(a.files, isOther)
}

// keepsRules reports whether a client that asks for the new path itself gets a route with the location's rules. The proxy knows no others.
func (c *converter) keepsRules(r request, b bypass) bool {
	if c.replacesRefusal(r, b.location) {
		return false
	}
	if b.cause.Name != "rewrite" { // nginx runs the server's steps for the new path too
		return true
	}
	paths := []*pattern.Pattern{b.paths, b.location.re}
	if b.location.re == nil {
		paths[1] = c.prefix(b.location.path)
	}
	hasPassed := true
	for _, st := range r.server.script.steps {
		if c.diverts(r, st, paths, hasPassed) {
			return false
		}
		if endsScript := b.cause.Arg(2) != ""; endsScript && st.contains(b.cause) {
			hasPassed = false
		}
	}
	return true
}

// replacesRefusal reports whether an error_page gives the clients that a scope rejects a redirect, or the answer of another location.
func (c *converter) replacesRefusal(r request, s *scope) bool {
	if s == nil {
		return false
	}
	isReplaced := func(status int) bool {
		target, newStatus := pageOf(s.errorPage(status))
		return isURL(target) || takesStatusOfPage(newStatus)
	}
	inStep := func(st *step) bool {
		status, _ := strconv.Atoi(st.d.Arg(0)) // otherwise it has no page
		return st.d.Name == "return" && isReplaced(status) || c.replacesRefusal(r, st.body)
	}
	r.scope = s
	return s.last("internal") != nil && isReplaced(404) || isReplaced(403) && c.accessOf(r).closed ||
		slices.ContainsFunc(s.script.steps, inStep) || c.replacesRefusal(r, s.limit)
}

// diverts reports whether a server's step may keep a client's request for one of these paths from its location, without rejecting it.
// hasPassed says that the step has let r pass, so only a difference in the path can change that.
func (c *converter) diverts(r request, st *step, paths []*pattern.Pattern, hasPassed bool) bool {
	matches := func() bool { return c.Overlap(append(paths, st.re)...) }
	switch st.d.Name {
	case "return":
		return !hasPassed && !mayReject([]*directive{st.d})
	case "set":
		return !hasPassed && slices.Contains(r.server.tested, nameOf(st.d.Arg(0)))
	case "rewrite":
		if st.re == nil || !matches() || c.isSpent(st.d) {
			return false
		}
		return !hasPassed || st.redirectStatus() == 0 || !c.Covers(st.re, c.prefix(r.zone), r.pattern)
	case "if":
		if c.testsPresentPath(st.d) {
			if hasPassed = false; st.d.Arg(0) == "$uri" && !strings.HasPrefix(st.d.Arg(1), "!") && !matches() {
				return false
			}
		}
		return slices.ContainsFunc(st.body.script.steps, func(inner *step) bool { return c.diverts(r, inner, paths, hasPassed) })
	}
	return false
}

// testsPresentPath reports whether a condition depends on the path. $request_uri does not count, since a route tests it as it was sent.
func (c *converter) testsPresentPath(condition *directive) bool {
	text := strings.Join(condition.Args, " ")
	if m := c.maps[nameOf(condition.Arg(0))]; m != nil {
		text = m.d.Arg(0)
	}
	return namesPath.MatchString(strings.ReplaceAll(text, "request_uri", ""))
}

// contains reports whether a directive is the step, or in its block.
func (st *step) contains(d *directive) bool { return st.d == d || slices.Contains(st.d.Block, d) }
