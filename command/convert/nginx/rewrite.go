package nginx

import (
	"slices"
	"strconv"
	"strings"

	"github.com/rondel-project/rondel/command/convert/nginx/answer"
	"github.com/rondel-project/rondel/command/convert/nginx/condition"
	"github.com/rondel-project/rondel/command/convert/nginx/request"
	"github.com/rondel-project/rondel/command/convert/nginx/site"
	"github.com/rondel-project/rondel/command/convert/nginx/tmpl"
	"github.com/rondel-project/rondel/command/convert/pattern"
)

// runSteps runs steps, and continues the requests that they do not answer.
func runSteps(r request.Request, steps []*site.Step, done answer.Way) []answer.Answer {
	for len(steps) > 0 && r.URI == tmpl.Path && steps[0].IsElsewhere(r.Zone) { // a shortcut, since every zone meets every rewrite of the server
		r, steps = r.WithoutCaptures(), steps[1:]
	}
	if len(steps) == 0 {
		return done(r)
	}
	st := steps[0]
	if r.Conv.IsSpent(st.Directive) {
		return nil
	}
	next := func(r request.Request) []answer.Answer { return runSteps(r, steps[1:], done) }
	switch st.Directive.Name {
	case "set":
		r = r.BindMaps(st.Directive.Arg(1))
		name, value := tmpl.NameOf(st.Directive.Arg(0)), r.Expand(st.Directive.Arg(1))
		switch name {
		case "args":
			r = r.CheckQuery(st.Directive, value)
			r.Query, r.Cause = value, st.Directive
			return next(r)
		case "limit_rate":
			r = r.With(site.Note(st.Directive, site.RowOf(name).Differs))
		}
		return next(r.Set(name, value))
	case "break":
		r.Broken, r.Rewritten = r.Broken || r.Rewritten, false
		return done(r)
	case "return":
		return condition.ByMaps(r, st.Directive.Args, r.Scope.HeaderTexts(), func(r request.Request) []answer.Answer { return answerReturn(r, st.Directive) })
	case "if":
		return runIf(r, st, func(r request.Request) []answer.Answer {
			// Needed by: if ($arg_a) { include missing.conf; }
			if r.Scope == r.Server.Scope && st.Body.Guards != nil { // in a location, the block's scope has them
				return []answer.Answer{answer.Deny(r, st.Body.Guards[0], answer.WhyLost(st.Body.Guards[0]))}
			}
			if r.Condition = st.Directive; r.Scope != r.Server.Scope { // the block's other directives hold from now on
				r = r.CheckHandlerOfIf(st)
				r.Scope = st.Body
			}
			return runSteps(r, slices.Concat(st.Body.Script.Steps, steps[1:]), done)
		}, next)
	}
	if r = r.WithoutCaptures(); st.Regex == nil {
		return skipRewrite(r, st, "its regular expression has no form in RE2: write a route with a pattern by hand", next, done)
	}
	missed := func(r request.Request) []answer.Answer {
		if r.URI == tmpl.Path && st.Regex.Except == nil { // an exception does match the expression
			r = r.Without(st.Regex)
		}
		return next(r)
	}
	return condition.ByPattern(r, st.Regex, func(r request.Request) []answer.Answer { return runRewrite(r, st, next, done) }, missed, func(r request.Request) []answer.Answer {
		return skipRewrite(r, st, "a route has one pattern, for the client's path: join the expressions by hand", next, done)
	})
}

func runRewrite(r request.Request, st *site.Step, next, done answer.Way) []answer.Answer {
	var headers []string
	if st.RedirectStatus() != 0 {
		headers = r.Scope.HeaderTexts()
	}
	return condition.ByMaps(r.BindMaps(st.Directive.Arg(1)), []string{st.Directive.Arg(1)}, headers, func(r request.Request) []answer.Answer { return applyRewrite(r, st, next, done) })
}

func applyRewrite(r request.Request, st *site.Step, next, done answer.Way) []answer.Answer {
	written, dropsQuery := strings.CutSuffix(st.Directive.Arg(1), "?")
	target := r.Expand(written)
	uri, query := tmpl.CutQuery(target)
	writtenPath, _, _ := strings.Cut(written, "?")
	switch isInternal := st.RedirectStatus() == 0; {
	case isInternal && strings.Contains(tmpl.Mark.ReplaceAllString(r.Expand(writtenPath), ""), "?"): // Needed by: set $a /b?c; rewrite ^ $a last;
		return []answer.Answer{answer.Unable(r, st.Directive, `nginx takes a "?" in a variable for a part of the path: write the query in this line`)}
	case isInternal && uri == "" && !tmpl.Numbered.MatchString(written): // nginx fails; answer.ForwardValid has the case of a capture
		// Needed by: rewrite ^ ?a last;
		return []answer.Answer{answer.Respond(r, 500)}
	case strings.Contains(target, tmpl.IsArgs) && isInternal: // Needed by: rewrite ^ /a$is_args$args last;
		r = r.With(site.Note(st.Directive, "nginx makes the query a part of the new path, and Rondel does not: remove $is_args and $args, since a rewrite keeps the query"))
	case dropsQuery: // only the line's own query is left
	case !strings.Contains(query, tmpl.Query):
		query = tmpl.JoinQueries(query, r.Query)
	case r.Query != "": // Needed by: rewrite ^ /a?$args last;
		r = r.With(site.Note(st.Directive, "the new query has the client's parameters once, where nginx appends them a second time: check that the application does not count on that"))
	}
	r.IsFromTarget = tmpl.HasTargetInPath(target) || r.IsFromTarget && !tmpl.IsFixed(uri)
	if status := st.RedirectStatus(); status != 0 {
		return answer.Redirect(r, st.Directive, status, strings.TrimSuffix(uri+"?"+query, "?"))
	}
	if tmpl.IsUnknown(uri + query) {
		return []answer.Answer{answer.Unable(r, st.Directive, r.Site.Lacks(st.Directive, uri+query))}
	}
	if !r.Exact {
		uri = r.Whole(uri)
	}
	r = r.CheckQuery(st.Directive, query).CheckEscapes(st.Directive, target)
	r.URI, r.Query, r.Cause, r.Internal, r.Rewritten, r.IsDecoded = uri, query, st.Directive, true, true, true
	switch st.Directive.Arg(2) {
	case "break":
		r.Broken, r.Rewritten = r.Scope != r.Server.Scope, false
		return done(r)
	case "last":
		return done(r)
	}
	return next(r)
}

// skipRewrite continues a request without a rewrite that cannot be kept, unless that decides which scripts may run, or leads to further rules.
// Needed by: rewrite ^/a(?<!b) /c last;
func skipRewrite(r request.Request, st *site.Step, reason string, next, done answer.Way) []answer.Answer {
	if h := r.Scope.Location().Handler; h != nil && h.Name == "fastcgi_pass" {
		return []answer.Answer{answer.Deny(r, st.Directive, "the rewrite may keep scripts from running, and "+reason)}
	}
	takesAny := false
	apply := func(r request.Request) []answer.Answer {
		takesAny = true
		for _, name := range tmpl.NamesIn(st.Directive.Arg(1)) {
			if value := r.ValueOf(name); value == "" || tmpl.IsUnknown(value) { // a capture, which may be any text
				r = r.Set(name, tmpl.Rest)
			}
		}
		return runRewrite(r, st, next, done)
	}
	rewritten := apply
	if st.Regex == nil {
		rewritten = func(r request.Request) []answer.Answer {
			return condition.ByPattern(r, st.Wide, apply, func(request.Request) []answer.Answer { return nil }, apply)
		}
	}
	var taken *pattern.Pattern
	if r.URI != tmpl.Path && !r.IsTrial {
		if taken = r.OriginsOf("", st.Paths()); taken == pattern.Nothing {
			return next(r)
		}
	}
	answers, deniesAll := answer.LeaveOut(r, site.DenialNote(st.Directive, "the rewrite leads to further rules, and "+reason), taken, rewritten, next)
	if takesAny && !deniesAll { // the note stands at no route, since all later ones would have it
		what := "the rewrite is left out"
		if r.URI != tmpl.Path {
			what += " for a path that has already changed, such as to a directory's index"
		}
		r.Conv.Log.Report(st.Directive, what+": "+reason)
		answers = answer.HideFiles(r, hiddenBy(r.Patterns, r.Scope, []*site.Step{st}, nil), answers)
		if j, isJump := r.Scope.JumpOf(st); isJump {
			answers = withPathsToRulesDenied(r, []site.Jump{j}, answers)
		}
	}
	return answers
}

func answerReturn(r request.Request, d *site.Directive) []answer.Answer {
	status, err := strconv.Atoi(d.Arg(0))
	text := d.Arg(1)
	switch {
	case err != nil && site.IsURL(d.Arg(0)):
		status, text = 302, d.Arg(0)
	case err != nil:
		r.Conv.Log.Fail(d, "%q is no status and no URL", d.Arg(0))
		return nil
	}
	if slices.Contains([]int{301, 302, 303, 307, 308}, status) {
		return answer.Redirect(r, d, status, r.Expand(text))
	}
	if status == 444 || (status == 408 || status == 499) && text == "" { // nginx closes the connection
		a := answer.Respond(r, 403)
		if a.MaxBody != "" { // before that, it may send 413 with the location's headers
			answer.AddHeaders(r, &a)
		}
		return []answer.Answer{a}
	}
	if status >= 400 && text == "" {
		return answerError(r, status)
	}
	a := answer.Respond(r, status)
	if text = r.Settled(r.Expand(text)); !tmpl.IsFixed(text) { // Needed by: return 200 $remote_addr;
		a.Notes = append(a.Notes, site.Note(d, "the body lacks its variables: "+r.Site.Lacks(d, text)))
		text = tmpl.Mark.ReplaceAllString(text, "")
	}
	if status != 204 {
		a.Text = &text
	}
	answer.AddHeaders(r, &a)
	return []answer.Answer{answer.UnlessLostGuard(r, a)}
}

// runIf follows the requests for which a condition holds, and then the others.
func runIf(r request.Request, st *site.Step, then, otherwise answer.Way) []answer.Answer {
	d := st.Directive
	unsure := func(r request.Request) []answer.Answer { return skipIf(r, st, then, otherwise) }
	if len(d.Args) == 2 {
		if part, states := request.SwitchOf(r, d); part != "" {
			return condition.BySwitch(r, st, part, states, then, otherwise, unsure)
		}
		switch d.Arg(0) {
		case "-f", "-e":
			return condition.ByFile(r, d, then, otherwise, unsure)
		case "!-f", "!-e":
			return condition.ByFile(r, d, otherwise, then, unsure)
		}
	}
	operator, isNegated := strings.CutPrefix(d.Arg(1), "!")
	t := site.Test{Text: d.Arg(2), IsNegated: isNegated}
	r = r.BindMaps(d.Arg(0))
	value, name := r.Expand(d.Arg(0)), tmpl.NameOf(d.Arg(0))
	if r.Site.IsFromClient(value) { // so a load balancer is likely to stand in front
		r.Conv.Log.Add(r.Conv.ForwardingNote(d))
	}
	if name == request.InvalidReferer && r.Referers == nil {
		r.Referers = r.Scope
	}
	switch {
	case name == "fastcgi_script_name" && r.Scope.Last("fastcgi_split_path_info") != nil:
		// Needed by: location / { fastcgi_split_path_info ^(.+\.php)(/.*)$; if ($fastcgi_script_name ~ a) { return 403; } }
		return unsure(r)
	case len(d.Args) == 1:
		t.IsRegex, t.Regex = true, site.IsSet
	case len(d.Args) == 3 && operator == "=":
		if t.Regex, t.Text = st.Regex, r.Settled(r.Expand(t.Text)); !tmpl.IsFixed(t.Text) {
			return unsure(r)
		}
	case len(d.Args) == 3 && (operator == "~" || operator == "~*"):
		t.IsRegex, t.IgnoresCase, t.Regex = true, operator == "~*", st.Regex
		r = r.WithoutCaptures()
		if matched := otherwise; isNegated && t.HasGroups() { // a match fills the captures, although the block does not apply
			otherwise = func(r request.Request) []answer.Answer { return matched(r.WithLostCaptures()) }
		}
	default:
		return unsure(r)
	}
	if settings := r.Settings[name]; settings != nil {
		return condition.BySettings(r, name, slices.Concat(settings.LastFirst(), request.LastSettings(r, value)), t, then, otherwise, unsure)
	}
	if part := r.RawPart(value); part != "" && condition.SetsFlags(r, st) && r.Conv.ListOf(t) != nil {
		if t.HasGroups() {
			r = r.WithLostCaptures()
		}
		return otherwise(condition.WithSettings(r, st, part, r.Conv.ListOf(t)))
	}
	return condition.ByTest(r, value, t, then, otherwise, unsure)
}

// skipIf continues a request as if a condition that cannot be kept were false, unless it may keep clients out.
// Needed by: if ($remote_port = 1) { expires 1h; }
func skipIf(r request.Request, st *site.Step, then, otherwise answer.Way) []answer.Answer {
	reason := "the converter cannot translate this condition: write the routes by hand, or let the application decide"
	if m := r.Site.Maps[tmpl.NameOf(st.Directive.Arg(0))]; m != nil {
		reason = "no routes can test " + st.Directive.Arg(0) + " here: " + site.WhyNoMap(m)
	} else if strings.Contains(st.Directive.Arg(1), "~") && st.Regex == nil {
		reason = "the regular expression " + site.HasNoForm
	}
	isAboutFiles := len(st.Directive.Args) == 2 // as for a maintenance page, which keeps nobody in particular out
	file := r.Expand(st.Directive.Arg(1))
	isOneFile := !site.NamesPath.MatchString(st.Directive.Arg(1)) && tmpl.IsFixed(strings.ReplaceAll(file, tmpl.Host, ""))
	isSwitch := isAboutFiles && isOneFile && !site.Refuses(st.Directive.Block)
	isCache := isAboutFiles && !st.RedirectsOrRewrites() && !st.Body.MayReject() && !tmpl.IsUnknown(file) && file != r.ValueOf("request_filename") // a copy of the page, which is taken to be missing
	if isSwitch {
		// Needed by: if (-f /down/$host) { return 503; }
		reason = "a route can only test with -f, -d or -e for a file whose absolute path is fixed: write the test in that form"
	} else if st.Body.MayReject() || st.Body.LeadsToRules(st.Body.Own["error_page"]) || request.SortsClients(r, st) {
		return []answer.Answer{answer.Deny(r, st.Directive, reason)}
	}
	skip := func(r request.Request) []answer.Answer {
		for _, inner := range st.Body.Script.Steps {
			if name := tmpl.NameOf(inner.Directive.Arg(0)); inner.Directive.Name == "set" && !isSwitch && !isCache {
				r = r.Set(name, tmpl.Uncertain(name))
			}
		}
		return otherwise(r.With(site.Note(st.Directive, "the block never applies: "+reason)))
	}
	changesWay := func(s *site.Step) bool { // skip has made the other variables uncertain
		return s.Directive.Name != "set" || tmpl.NameOf(s.Directive.Arg(0)) == "args" || isSwitch || isCache
	}
	if !slices.ContainsFunc(st.Body.Script.Steps, changesWay) {
		return skip(r)
	}
	applied := func(r request.Request) []answer.Answer {
		return slices.DeleteFunc(then(r), func(a answer.Answer) bool { return a.Status >= 500 && isAboutFiles })
	}
	answers, deniesAll := answer.LeaveOut(r, site.DenialNote(st.Directive, reason), nil, applied, skip)
	onlyIfFileExists := isAboutFiles && !strings.HasPrefix(st.Directive.Arg(0), "!") // without the block, nobody gets that file
	if deniesAll || onlyIfFileExists {
		return answers
	}
	if tmpl.NameOf(st.Directive.Arg(0)) == "uri" { // otherwise clients get those files under other conditions
		answers = answer.HideFiles(r, hiddenBy(r.Patterns, r.Scope, st.Body.Script.Steps, st.TestedPaths()), answers)
	}
	return withPathsToRulesDenied(r, append(st.Body.Rewrites(), st.Body.JumpsBy(st.Body.Own["error_page"])...), answers)
}
