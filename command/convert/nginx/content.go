package nginx

import (
	"cmp"
	"fmt"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/rondel-project/rondel/command/convert/draft"
)

// answerContent answers a request in the scope that it has ended up in.
func answerContent(r request) []answer {
	earlier, headers := slices.Concat(r.site.guardTexts(r.scope), contentTexts(r)), r.scope.headerTexts()
	r.unread = onlyInHeaders(r, headers, earlier)
	return byMaps(r, nil, slices.Concat(earlier, headers), guardedContent)
}

func guardedContent(r request) []answer {
	if r.conv.steps += 20; r.conv.isSpent(r.scope.d) { // an answer is that much more work than a condition
		return nil
	}
	access := accessOf(r)
	if access.lost != nil {
		return []answer{r.with(*access.lost).respond(403)}
	}
	if access.closed {
		return answerError(r, 403)
	}
	guards := access.Guards
	if guards.Login != (draft.Login{}) {
		r.passed.Login, r.passed.SkipFrom = guards.Login, guards.SkipFrom
		r.conv.noteLogin(r.scope)
	}
	if len(guards.Allow)+len(guards.Deny) > 0 {
		r.passed.Allow, r.passed.Deny = guards.Allow, guards.Deny
	}
	answers := refuseWithoutSlash(r, guards)
	if answers != nil {
		return answers
	}
	skipsTryFiles := false
	switch handler := r.scope.handlerInForce(); {
	case handler == nil:
		serve := func(r request) []answer { return tryFiles(r, guards, serveFiles) }
		answers = byMediaType(r, func(r request) []answer { return byIndexConditions(r, serve) })
	case handler.Name == "fastcgi_pass":
		run := func(r request, guards draft.Guards, names []string) answer {
			return runScripts(withRestForCapture(r.answered()), guards, handler, names)
		}
		answers = byScriptEndings(r, guards, func(r request) []answer { return tryFiles(r, guards, run) })
		skipsTryFiles = slices.ContainsFunc(answers, func(a answer) bool { return a.runsOtherScript })
	case handler.Name == "proxy_pass":
		answers, skipsTryFiles = proxyPass(r, guards, handler), true
	default:
		a := r.respond(notKept)
		a.Guards = guards // they are still there when the operator gives the route a service
		return []answer{a}
	}
	for i, a := range answers {
		if a.Status == 0 {
			answers[i] = checkBypassed(r, a)
		}
	}
	if skipsTryFiles {
		return withPathsToRulesDenied(r, r.scope.jumpsBy(r.scope.linesOfFileTest()), answers)
	}
	return answers
}

// handlerInForce returns the directive that passes a scope's requests on, or nil if they get files.
func (s *scope) handlerInForce() *directive { return cmp.Or(s.handler, s.location().handler) }

// beginAnswer returns the answer of a request that reaches files or a service.
func beginAnswer(r request, guards draft.Guards) answer {
	a := r.answer()
	a.Guards, a.root, a.rootKeepsSlash = guards, r.root(), r.rootKeepsSlash()
	addRate(r, &a)
	if r.scope.handlerInForce() == nil || passesToFastCGI(r.scope.location()) {
		a.Notes = append(a.Notes, checkHeadersByQuery(r)...)
	}
	return a
}

// tryFiles answers with the first candidate of try_files that exists, and else as its last argument says.
func tryFiles(r request, guards draft.Guards, serve func(request, draft.Guards, []string) answer) (answers []answer) {
	d, names, last := r.scope.d, []string(nil), "=404"
	if own := r.scope.own["try_files"]; own != nil && len(own[0].Args) > 1 && !r.onlyFiles { // it is not inherited
		d = own[0]
		names, last = d.Args[:len(d.Args)-1], d.Args[len(d.Args)-1]
	}
	if r.onlyFiles && !r.isIndex && r.scope.skipsDirectories() { // try_files tests again what an if has found
		r.noDirAt = r.uri
	}
	if r.scope.alias() == nil && len(names) > 1 { // one without a slash, such as "@app", names nothing in the root
		names = slices.DeleteFunc(slices.Clone(names), func(name string) bool { return strings.HasPrefix(name, "@") })
	}
	if l := r.scope.alias(); l != nil && l.re == nil && strings.Contains(last, "$") {
		if strings.HasPrefix(last, "$uri") || strings.HasPrefix(last, "$request_uri") {
			r = r.with(note(d, "the fallback keeps "+l.path+", which nginx removes because of the alias: write "+l.path+" before it, and convert again"))
		}
		r = r.with(checkShortenedFallback(d, l, last)...)
		last = strings.TrimPrefix(last, l.path) // nginx treats it like a candidate, so files write the prefix twice
	}
	names, isNoneLeft := possibleCandidates(r, names)
	if isNoneLeft {
		serve = serveFiles // nothing is found, but the fallback still gets this location's rules
	}
	first := serve(r, guards, names)
	if first.Status != 0 || r.onlyFiles {
		return []answer{first}
	}
	if first.Service == "" && findsAliasDirectory(r, names) && isDirectory(first.dir) { // nginx never gets to the fallback
		return []answer{first}
	}
	if names != nil && first.runsOtherScript {
		const reason = "a route cannot test a file and then run another script: remove try_files, or run the script that it finds"
		if r.scope.leadsToRules(r.scope.linesOfFileTest()) {
			return []answer{r.deny(d, reason)}
		}
		first.Notes = append(first.Notes, note(d, "the script also runs if no candidate exists, because "+reason))
		return []answer{first}
	}
	isInInternal := r.scope.last("internal") != nil && r.scope.alias() == nil && !isFixed(r.uri) && r.uri != vPath && !r.isIndex
	if first.Service == "" && (isFixed(r.uri) || r.broken) || strings.HasPrefix(r.uri, vPath+".") || isInInternal {
		first = checkTarget(r, first)
	}
	// A fallback is taken to exist, unless there is another one after it.
	if isFixed(r.uri) && last == "=404" && !r.hasPageForMissing() {
		if first.isRewritten && first.Service == "" && first.ErrorPage == "" { // a rewrite's file may be missing
			addErrorPage(r, &first, 404)
		}
		return []answer{first}
	}
	if again, _ := cutQuery(r.expand(last)); isFixed(r.uri) && again == r.uri {
		return []answer{checkLastFallback(d, first)}
	}
	if first.Pattern != r.pattern {
		r = r.narrowed(first.Pattern)
	}
	var otherwise []answer
	if status, err := strconv.Atoi(strings.TrimPrefix(last, "=")); err != nil || !strings.HasPrefix(last, "=") {
		otherwise = redirectInternally(r, d, last)
	} else if names == nil && r.scope.handlerInForce() != nil { // it is a FastCGI server, which responds for a missing script
		return []answer{first}
	} else {
		otherwise = answerError(r, status)
	}
	if otherwise == nil {
		return []answer{first}
	}
	if isFixed(r.uri) && otherwise[0].endsCycle { // the fallback leads to itself, by way of a named location
		return []answer{checkLastFallback(d, first)}
	}
	for _, second := range otherwise {
		answers = append(answers, orRejection(r, d, first, second)...)
	}
	return answers
}

// hasPageForMissing reports whether an error_page would answer in place of a missing file. A script is taken to exist.
func (r request) hasPageForMissing() bool {
	return r.scope.replaces(404) && !r.inErrorPage && r.scope.handlerInForce() == nil
}

// orElse returns one route for the files of an answer, and another answer for when none of them exists.
func orElse(r request, d *directive, first, second answer) answer {
	if second.Status == 403 && !r.patterns.Covers(first.Pattern, r.zonePaths(), second.Pattern) { // a denial may have a wider pattern
		return second
	}
	a := first
	a.Pattern, a.When, a.Notes = second.Pattern, second.When, slices.Concat(first.Notes, second.Notes)
	if a.Pattern != first.Pattern && capture.MatchString(fmt.Sprint(first.files)) {
		r.pattern, r.when = a.Pattern, a.When
		return r.unable(d, "only those that match "+a.Pattern.Text()+", because the files and their fallback need different patterns: if the site has such paths, write try by hand")
	}
	switch {
	case second.Status == 403, second.Status == 404:
		if a.isRewritten && len(a.Scripts) > 1 && r.scope.handlerInForce() == nil && (second.Status == 403 || second.from != a.from) {
			// After its candidates, the route would look for a script at the client's own path.
			a.Scripts, a.Notes = a.Scripts[:1], append(a.Notes, note(d, "after a rewrite, no directory below the root gets a script as its index: give it an exact route"))
		}
		a = a.withPageForMissing(cmp.Or(r.scope.errorPage(502), d), second.ErrorPage)
		for _, name := range lostHeaders(a, second) {
			a.Notes = append(a.Notes, note(d, fmt.Sprintf("the error for a missing file lacks %s of line %d: add it to this location", name, second.At.Line)))
		}
		return a
	case second.Status == notKept: // the notes say why
		for i, n := range a.Notes {
			a.Notes[i].Text = strings.Replace(n.Text, "requests get 501", "a missing file gets 404", 1)
		}
		a.Notes = append(a.Notes, note(d, "only files that exist are sent"))
		return a
	case second.Status != 0 && r.scope.handlerInForce() == nil && second.When.Raw[draft.Method].Excludes(draft.List{"GET", "HEAD"}):
		if a = addGuards(r, d, a, second); a.Status != 0 {
			return a
		}
		second.Guards = a.Guards
		second.Notes = append(a.Notes, note(d, fmt.Sprintf("the methods that get %d for a missing file also get it for a file or directory that exists: check that no client relies on 405 or a redirect there", second.Status)))
		return second
	case second.isDuringMaintenance():
		second.Guards = a.Guards
		second.Notes = append(a.Notes, note(d, "during maintenance, the files that exist get 503 too: if the page needs some, give them a location without a fallback"))
		return second
	case second.Status != 0:
		a.Notes = append(a.Notes, note(d, fmt.Sprintf("a missing file gets 404 instead of %d, which no route can respond with after it has looked for files: pass missing files to the application, or give their paths a location of their own", second.Status)))
		return a
	}
	if notes := r.checkRootOfFallback(d, first, second); notes != nil {
		if a.Notes = append(a.Notes, notes...); second.Service == "" {
			a = a.withPageForMissing(cmp.Or(r.scope.errorPage(502), d), second.ErrorPage)
		}
		return a
	}
	if second.Service != "" && first.Service != "" && second.Service != first.Service {
		remedy := "end try_files with =404 if the scripts matter more"
		if r.scope.handlerInForce() == nil {
			remedy = "link to a directory's script by its name"
		}
		a.Notes = append(a.Notes, note(d, "only the fallback's service runs, since a route has one: "+remedy))
		a.Scripts, a.ChunkedBody, a.files = nil, "", slices.DeleteFunc(slices.Clone(a.files), func(f candidate) bool { return f.isScript })
	}
	if len(first.files) == 1 && first.files[0].isOwnScript() && !slices.ContainsFunc(first.Scripts, isWildcard) && !slices.Equal(first.Scripts, second.Scripts) {
		a.Notes = append(a.Notes, note(d, "if "+first.Scripts[0]+" is missing, it gets 404 instead of the fallback, because a listed script is taken to exist: remove the location if the site lacks it"))
	}
	if a = a.withFallback(d, second); second.Service == "" {
		a = a.withPageForMissing(cmp.Or(r.scope.errorPage(502), d), second.ErrorPage)
	}
	a.fallbackWidensScripts = first.fallbackWidensScripts || second.widensScriptsOf(first)
	a.endsAtService = second.endsAtService || second.Service != "" && second.from.handlerInForce() != nil
	if len(second.Scripts) == 1 && a.Scripts == nil && r.scope.alias() != nil && second.from.alias() == nil && second.Params["SCRIPT_NAME"] == "" {
		second.Params = maps.Clone(second.Params) // the candidate would get this location's prefix
		second.Params["SCRIPT_NAME"] = second.Scripts[0]
	}
	a.Notes = append(a.Notes, r.checkScriptInAlias(d, first, second)...)
	if target, _ := cutQuery(second.Rewrite); target != "" && len(first.files) > 0 && !slices.Contains(a.files, candidate{path: joinFile(first.dir, target)}) {
		a.Notes = append(a.Notes, note(d, "if the fallback's new path names a file, that is sent instead of the application's response: let the application take the original path"))
	} else if target != "" && len(first.files) > 0 && isDirectory(joinFile(first.dir, target)) && target != "/" {
		a.Notes = append(a.Notes, note(d, "the fallback's new path names a directory, whose index is sent instead of the application's response: rename one of them"))
	}
	if name := d.Arg(0); d.Name == "try_files" && second.Service != "" && first.Service == "" && !strings.Contains(name, "$") && path.Ext(name) != "" {
		a.Notes = append(a.Notes, note(d, "while "+name+" exists, a POST still reaches the application: for maintenance, write if (-f $document_root"+name+") { return 503; }, and convert again"))
	}
	return mergeAnswers(r, d, a, second)
}

// addGuards adds the guards of the answer that a route's index or fallback has. It returns a denial if that is not possible.
func addGuards(r request, d *directive, a, second answer) answer {
	passed, own := second.Guards, a.Guards
	passed.Rate, own.Rate = draft.Rate{}, draft.Rate{}
	switch {
	case a.Include(passed):
	case passed.Include(own):
		passed.Rate = a.Rate
		a.Guards = passed
		a.Notes = append(a.Notes, note(d, fmt.Sprintf("the rules of line %d hold for all files of this location, and not only for its index or fallback: give the open files a route of their own", second.At.Line)))
	default:
		r.pattern, r.when = a.Pattern, a.When
		return r.deny(d, fmt.Sprintf("one route cannot have the rules of both this location and that of line %d: give both the same rules", second.At.Line))
	}
	return a
}

// mergeAnswers adds the service, guards and headers of the answer that a route's index or fallback has.
func mergeAnswers(r request, d *directive, a, second answer) answer {
	if a = addGuards(r, d, a, second); a.Status != 0 {
		return a
	}
	if second.Rate != a.Rate && second.Rate.Requests > 0 {
		a.Notes = append(a.Notes, note(d, fmt.Sprintf("the rate limit of line %d does not count requests that get there from here: give this location the same limit_req", second.At.Line)))
	}
	if bodyLimit(second.MaxBody).isBelow(bodyLimit(a.MaxBody)) {
		a.MaxBody = second.MaxBody
		a.Notes = append(a.Notes, note(d, fmt.Sprintf("bodies are limited to the %s of line %d, which nginx applies too unless a file exists: give both locations the same client_max_body_size", a.MaxBody, second.At.Line)))
	}
	if second.Service != "" {
		a.mergeChunkedLimits(d, second)
		if a.Scripts != nil && second.Scripts != nil {
			a.Notes = slices.Concat(a.Notes, checkSharedParams(d, a, second))
			second.Request, second.Params = withRemovals(second.Request, a.Request, ""), withRemovals(second.Params, a.Params, "HTTP_")
		}
		a.Service, a.Balance, a.HashOn, a.Rewrite, a.base = second.Service, second.Balance, second.HashOn, second.Rewrite, second.base
		a.Request, a.Params, a.Accel, a.ErrorPage = second.Request, second.Params, second.Accel, second.ErrorPage
		a.Timeouts, a.Buffer, a.Locations, a.Hidden, a.CleanPath = second.Timeouts, second.Buffer, second.Locations, second.Hidden, second.CleanPath
		a.Scripts = unique(slices.Concat(second.Scripts, a.Scripts))
	}
	if a.Charset != second.Charset {
		a.Notes = append(a.Notes, note(d, fmt.Sprintf("a route has one charset, so that of line %d is not kept: give both locations the same", second.At.Line)))
	}
	return mergeHeaders(d, a, second)
}

// unique returns a list without its repetitions.
func unique[T comparable](list []T) (out []T) {
	seen := map[T]bool{}
	for _, item := range list {
		if !seen[item] {
			out, seen[item] = append(out, item), true
		}
	}
	return out
}
