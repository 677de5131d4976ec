package nginx

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/rondel-project/rondel/command/convert/draft"
	"github.com/rondel-project/rondel/command/convert/pattern"
)

// script is the directives of a scope that nginx runs in order: if, set, rewrite, return and break.
type script struct {
	steps []*step
	// Redirects of literal paths may be thousands, so they are looked up instead of being tried.
	general  []*step
	literals map[string][]*step
}

type step struct {
	d    *directive
	re   *pattern.Pattern // of a rewrite or a condition; nil if it has no form in RE2
	wide *pattern.Pattern // of a rewrite without re: it matches at least what the expression does
	body *scope           // of an if

	isForMissingFiles bool // it stands in an if that holds only for those
}

// paths returns a pattern for at least those that a rewrite takes.
func (st *step) paths() *pattern.Pattern { return cmp.Or(st.re, st.wide) }

func (rd *reader) readStep(d *directive, s *scope) *step {
	st := &step{d: d, isForMissingFiles: s.d.Name == "if" && strings.HasPrefix(s.d.Arg(0), "!-") && slices.Contains(ownFile, s.d.Arg(1))}
	switch d.Name {
	case "rewrite":
		if st.re = rd.readPattern(d, s.server, d.Arg(0), false); st.re == nil {
			st.wide = pattern.Loosen(d.Arg(0), false)
		}
	case "set":
		s.notePathCopy(d)
		if name := nameOf(d.Arg(0)); s.server.firstSets[name] == nil {
			s.server.firstSets[name] = d
		}
	case "if":
		if s.server.mayHavePath(nameOf(d.Arg(0))) {
			s.server.notePathCaptures(d.Arg(2))
		}
		st.body = rd.readScope(d, s)
		name, operator := nameOf(d.Arg(0)), strings.TrimPrefix(d.Arg(1), "!")
		s.server.tested = append(s.server.tested, name)
		if name == "uri" && operator == "=" && isPlain(d.Arg(2)) {
			st.re = rd.readPattern(d, s.server, pattern.Exact(d.Arg(2)).Source, false)
		} else if operator == "~" || operator == "~*" {
			if name == "uri" {
				st.re = rd.readPattern(d, s.server, d.Arg(2), operator == "~*")
			} else {
				st.re, _ = pattern.FromPCRE(d.Arg(2), operator == "~*") // nil is reported where it is used
			}
		}
	}
	return st
}

func (s *script) index() {
	s.literals = map[string][]*step{}
	samePath := true
	for _, st := range s.steps {
		if samePath && st.redirectsLiterals() {
			for _, h := range st.re.Heads {
				s.literals[h.Text] = append(s.literals[h.Text], st)
			}
			continue
		}
		s.general = append(s.general, st)
		samePath = samePath && !st.goesOnRewritten()
	}
}

// redirectsLiterals reports whether a step redirects only a few whole paths.
func (st *step) redirectsLiterals() bool {
	isOpen := func(h pattern.Head) bool { return h.Open }
	return st.d.Name == "rewrite" && st.redirectStatus() != 0 && st.re != nil && isSpread(st.re) && !slices.ContainsFunc(st.re.Heads, isOpen)
}

// goesOnRewritten reports whether later steps may see another path.
func (st *step) goesOnRewritten() bool {
	if st.body != nil {
		return slices.ContainsFunc(st.body.script.steps, (*step).goesOnRewritten)
	}
	return st.d.Name == "rewrite" && st.d.Arg(2) == "" && st.redirectStatus() == 0
}

// stepsFor returns the steps that may concern a request.
func (s *script) stepsFor(r request) []*step {
	path, _ := r.knownPath()
	if s.literals[path] == nil {
		return s.general
	}
	return slices.SortedFunc(slices.Values(slices.Concat(s.general, s.literals[path])), func(a, b *step) int { return a.d.Index - b.d.Index })
}

func isURL(text string) bool {
	return strings.HasPrefix(text, "http://") || strings.HasPrefix(text, "https://") || strings.HasPrefix(text, "$scheme")
}

// redirectStatus returns the status of a rewrite that redirects the client, or 0.
func (st *step) redirectStatus() int {
	switch {
	case st.d.Arg(2) == "permanent":
		return 301
	case st.d.Arg(2) == "redirect", isURL(st.d.Arg(1)):
		return 302
	}
	return 0
}

// isElsewhere reports whether a step is a rewrite for other paths than those of a zone.
func (st *step) isElsewhere(zone string) bool {
	p := st.paths()
	return st.d.Name == "rewrite" && p.Except == nil && !strings.HasPrefix(zone, p.Lead) && !strings.HasPrefix(p.Lead, zone)
}

// runSteps runs steps, and continues the requests that they do not answer.
func runSteps(r request, steps []*step, done way) []answer {
	for len(steps) > 0 && r.uri == vPath && steps[0].isElsewhere(r.zone) { // a shortcut, since every zone meets every rewrite of the server
		r, steps = r.withoutCaptures(), steps[1:]
	}
	if len(steps) == 0 {
		return done(r)
	}
	st := steps[0]
	if r.conv.isSpent(st.d) {
		return nil
	}
	next := func(r request) []answer { return runSteps(r, steps[1:], done) }
	switch st.d.Name {
	case "set":
		r = r.bindMaps(st.d.Arg(1))
		name, value := nameOf(st.d.Arg(0)), r.expand(st.d.Arg(1))
		switch name {
		case "args":
			r = r.checkQuery(st.d, value)
			r.query, r.cause = value, st.d
			return next(r)
		case "limit_rate":
			r = r.with(note(st.d, rowOf(name).differs))
		}
		return next(r.set(name, value))
	case "break":
		r.broken, r.rewritten = r.broken || r.rewritten, false
		return done(r)
	case "return":
		return byMaps(r, st.d.Args, r.scope.headerTexts(), func(r request) []answer { return answerReturn(r, st.d) })
	case "if":
		return runIf(r, st, func(r request) []answer {
			if r.scope == r.server.scope && st.body.guards != nil { // in a location, the block's scope has them
				return []answer{r.deny(st.body.guards[0], whyLost(st.body.guards[0]))}
			}
			if r.condition = st.d; r.scope != r.server.scope { // the block's other directives hold from now on
				r = r.checkHandlerOfIf(st)
				r.scope = st.body
			}
			return runSteps(r, slices.Concat(st.body.script.steps, steps[1:]), done)
		}, next)
	}
	if r = r.withoutCaptures(); st.re == nil {
		return skipRewrite(r, st, "its regular expression has no form in RE2: write a route with a pattern by hand", next, done)
	}
	missed := func(r request) []answer {
		if r.uri == vPath && st.re.Except == nil { // an exception does match the expression
			r = r.without(st.re)
		}
		return next(r)
	}
	return splitByPattern(r, st.re, func(r request) []answer { return runRewrite(r, st, next, done) }, missed, func(r request) []answer {
		return skipRewrite(r, st, "a route has one pattern, for the client's path: join the expressions by hand", next, done)
	})
}

// checkHandlerOfIf reports a second if that takes away the upstream that an earlier one has set.
func (r request) checkHandlerOfIf(second *step) request {
	if r.scope.handler == nil || second.body.handlerInForce() != nil || second.body.mayReject() || second.redirectsOrRewrites() {
		return r
	}
	return r.with(note(second.d, "requests that also meet the condition before get files, where nginx fails with 500: repeat its "+r.scope.handler.Name+" in this block"))
}

// skipRewrite continues a request without a rewrite that cannot be kept, unless that decides which scripts may run, or leads to further rules.
func skipRewrite(r request, st *step, reason string, next, done way) []answer {
	if h := r.scope.location().handler; h != nil && h.Name == "fastcgi_pass" {
		return []answer{r.deny(st.d, "the rewrite may keep scripts from running, and "+reason)}
	}
	takesAny := false
	apply := func(r request) []answer {
		takesAny = true
		for _, name := range namesIn(st.d.Arg(1)) {
			if value := r.valueOf(name); value == "" || isUnknown(value) { // a capture, which may be any text
				r = r.set(name, vRest)
			}
		}
		return runRewrite(r, st, next, done)
	}
	rewritten := apply
	if st.re == nil {
		rewritten = func(r request) []answer {
			return splitByPattern(r, st.wide, apply, func(request) []answer { return nil }, apply)
		}
	}
	var taken *pattern.Pattern
	if r.uri != vPath && !r.isTrial {
		if taken = r.originsOf("", st.paths()); taken == pattern.Nothing {
			return next(r)
		}
	}
	answers, deniesAll := leaveOut(r, denialNote(st.d, "the rewrite leads to further rules, and "+reason), taken, rewritten, next)
	if takesAny && !deniesAll { // the note stands at no route, since all later ones would have it
		what := "the rewrite is left out"
		if r.uri != vPath {
			what += " for a path that has already changed, such as to a directory's index"
		}
		r.conv.log.Report(st.d, what+": "+reason)
		answers = hideFiles(r, hiddenBy(r.patterns, r.scope, []*step{st}, nil), answers)
		if j, isJump := r.scope.jumpOf(st); isJump {
			answers = withPathsToRulesDenied(r, []jump{j}, answers)
		}
	}
	return answers
}

func runRewrite(r request, st *step, next, done way) []answer {
	var headers []string
	if st.redirectStatus() != 0 {
		headers = r.scope.headerTexts()
	}
	return byMaps(r.bindMaps(st.d.Arg(1)), []string{st.d.Arg(1)}, headers, func(r request) []answer { return applyRewrite(r, st, next, done) })
}

func applyRewrite(r request, st *step, next, done way) []answer {
	written, dropsQuery := strings.CutSuffix(st.d.Arg(1), "?")
	target := r.expand(written)
	uri, query := cutQuery(target)
	writtenPath, _, _ := strings.Cut(written, "?")
	switch {
	case st.redirectStatus() == 0 && strings.Contains(mark.ReplaceAllString(r.expand(writtenPath), ""), "?"):
		return []answer{r.unable(st.d, `nginx takes a "?" in a variable for a part of the path: write the query in this line`)}
	case st.redirectStatus() == 0 && uri == "" && !numbered.MatchString(written): // nginx fails; forwardValid has the case of a capture
		return []answer{r.respond(500)}
	case strings.Contains(target, vIsArgs) && st.redirectStatus() == 0:
		r = r.with(note(st.d, "nginx makes the query a part of the new path, and Rondel does not: remove $is_args and $args, since a rewrite keeps the query"))
	case dropsQuery: // only the line's own query is left
	case !strings.Contains(query, vQuery):
		query = joinQueries(query, r.query)
	case r.query != "":
		r = r.with(note(st.d, "the new query has the client's parameters once, where nginx appends them a second time: check that the application does not count on that"))
	}
	r.isFromTarget = hasTargetInPath(target) || r.isFromTarget && !isFixed(uri)
	if status := st.redirectStatus(); status != 0 {
		return redirectClient(r, st.d, status, strings.TrimSuffix(uri+"?"+query, "?"))
	}
	if isUnknown(uri + query) {
		return []answer{r.unable(st.d, r.site.lacks(st.d, uri+query))}
	}
	if !r.exact {
		uri = r.whole(uri)
	}
	r = r.checkQuery(st.d, query).checkEscapes(st.d, target)
	r.uri, r.query, r.cause, r.internal, r.rewritten, r.isDecoded = uri, query, st.d, true, true, true
	switch st.d.Arg(2) {
	case "break":
		r.broken, r.rewritten = r.scope != r.server.scope, false
		return done(r)
	case "last":
		return done(r)
	}
	return next(r)
}

// whole writes a template that begins with the zone and its rest as the client's path.
func (r request) whole(template string) string {
	if rest, ok := strings.CutPrefix(template, r.zone+vRest); ok {
		return vPath + rest
	}
	return template
}

func answerReturn(r request, d *directive) []answer {
	status, err := strconv.Atoi(d.Arg(0))
	text := d.Arg(1)
	switch {
	case err != nil && isURL(d.Arg(0)):
		status, text = 302, d.Arg(0)
	case err != nil:
		r.conv.log.Fail(d, "%q is no status and no URL", d.Arg(0))
		return nil
	}
	if slices.Contains([]int{301, 302, 303, 307, 308}, status) {
		return redirectClient(r, d, status, r.expand(text))
	}
	if status == 444 || (status == 408 || status == 499) && text == "" { // nginx closes the connection
		a := r.respond(403)
		if a.MaxBody != "" { // before that, it may send 413 with the location's headers
			addHeaders(r, &a)
		}
		return []answer{a}
	}
	if status >= 400 && text == "" {
		return answerError(r, status)
	}
	a := r.respond(status)
	if text = r.settled(r.expand(text)); !isFixed(text) {
		a.Notes = append(a.Notes, note(d, "the body lacks its variables: "+r.site.lacks(d, text)))
		text = mark.ReplaceAllString(text, "")
	}
	if status != 204 {
		a.Text = &text
	}
	addHeaders(r, &a)
	return []answer{r.unlessLostGuard(a)}
}

// redirectClient sends the client to a location.
func redirectClient(r request, d *directive, status int, location string) []answer {
	if strings.HasPrefix(location, "//") && r.scope.last("absolute_redirect").Arg(0) != "off" { // for nginx, it is a path
		location = vScheme + "://" + r.hostHeader() + location
	}
	if rest, ok := strings.CutPrefix(location, vScheme+":"); ok && r.anyScheme {
		location = rest
	}
	if strings.Contains(location, vHostHeader) {
		r, location = r.with(remark(d, "$http_host has the port of the listener, even if a client names another")), strings.ReplaceAll(location, vHostHeader, r.hostHeader())
	}
	if name := unknown("server_name"); strings.Contains(location, name) {
		r, location = r.with(remark(d, "the file has no server_name, so the redirect keeps the request's host")), strings.ReplaceAll(location, name, vHost)
	}
	path, query := cutQuery(location)
	r = checkRedirectSlashes(r.checkQuery(d, query), d, path)
	a := r.respond(status)
	a.Location = strings.ReplaceAll(location, vScheme, r.listener.scheme())
	a.repeatsTarget = r.isFromTarget || hasTargetInPath(location)
	if d.Name == "rewrite" || d.Name == "location" || r.scope == r.server.scope && r.condition == nil {
		a.Cites = append(slices.DeleteFunc(a.Cites, func(p draft.Place) bool { return p.Source == "server" }), place(d))
	}
	if a.At = place(d); r.scope.location() == r.server.scope || d.Name == "location" {
		a.Hint = "redirect"
		if d.Name == "location" {
			a.Hint, a.Notes = "add-slash", slices.Clone(r.notes)
		} else if r.zone != "/" {
			a.Hint = r.zone + "-redirect"
		}
	}
	addHeaders(r, &a)
	return []answer{r.unlessLostGuard(a)}
}
