package nginx

import (
	"slices"
	"strconv"
	"strings"

	"github.com/rondel-project/rondel/command/convert/draft"
	"github.com/rondel-project/rondel/command/convert/nginx/answer"
	"github.com/rondel-project/rondel/command/convert/nginx/condition"
	"github.com/rondel-project/rondel/command/convert/nginx/request"
	"github.com/rondel-project/rondel/command/convert/nginx/site"
	"github.com/rondel-project/rondel/command/convert/nginx/tmpl"
)

// answerContent answers a request in the scope that it has ended up in.
func answerContent(r request.Request) []answer.Answer {
	earlier, headers := slices.Concat(r.Site.GuardTexts(r.Scope), request.ContentTexts(r)), r.Scope.HeaderTexts()
	r.Unread = request.OnlyInHeaders(r, headers, earlier)
	return condition.ByMaps(r, nil, slices.Concat(earlier, headers), guardedContent)
}

func guardedContent(r request.Request) (answers []answer.Answer) {
	if r.Conv.Steps += 20; r.Conv.IsSpent(r.Scope.Directive) { // an answer is that much more work than a condition
		return nil
	}
	access := accessOf(r)
	if access.lost != nil {
		return []answer.Answer{answer.Respond(r.With(*access.lost), 403)}
	}
	if access.closed {
		return answerError(r, 403)
	}
	guards := access.Guards
	if guards.Login != (draft.Login{}) {
		r.Passed.Login, r.Passed.SkipFrom = guards.Login, guards.SkipFrom
		r.Conv.NoteLogin(r.Scope)
	}
	if len(guards.Allow)+len(guards.Deny) > 0 {
		r.Passed.Allow, r.Passed.Deny = guards.Allow, guards.Deny
	}
	if refusals := answer.RefuseWithoutSlash(r, guards); refusals != nil {
		return refusals
	}
	skipsTryFiles := false
	switch handler := r.Scope.HandlerInForce(); {
	case handler == nil:
		serve := func(r request.Request) []answer.Answer { return tryFiles(r, guards, serveFiles) }
		answers = condition.ByMediaType(r, func(r request.Request) []answer.Answer { return answer.ByIndexConditions(r, serve) })
	case handler.Name == "fastcgi_pass":
		run := func(r request.Request, guards draft.Guards, names []string) answer.Answer {
			return runScripts(request.WithRestForCapture(r.Answered()), guards, handler, names)
		}
		answers = answer.ByScriptEndings(r, guards, func(r request.Request) []answer.Answer { return tryFiles(r, guards, run) })
		skipsTryFiles = slices.ContainsFunc(answers, func(a answer.Answer) bool { return a.RunsOtherScript })
	case handler.Name == "proxy_pass":
		answers, skipsTryFiles = proxyPass(r, guards, handler), true
	default:
		a := answer.Respond(r, answer.NotKept)
		a.Guards = guards // they are still there when the operator gives the route a service
		return []answer.Answer{a}
	}
	for i, a := range answers {
		if a.Status == 0 {
			answers[i] = checkBypassed(r, a)
		}
	}
	if skipsTryFiles {
		return withPathsToRulesDenied(r, r.Scope.JumpsBy(r.Scope.LinesOfFileTest()), answers)
	}
	return answers
}

// tryFiles answers with the first candidate of try_files that exists, and else as its last argument says.
func tryFiles(r request.Request, guards draft.Guards, serve func(request.Request, draft.Guards, []string) answer.Answer) (answers []answer.Answer) {
	d, names, last := r.Scope.Directive, []string(nil), "=404"
	if own := r.Scope.Own["try_files"]; own != nil && len(own[0].Args) > 1 && !r.OnlyFiles { // it is not inherited
		d = own[0]
		names, last = d.Args[:len(d.Args)-1], d.Args[len(d.Args)-1]
	}
	if r.OnlyFiles && !r.IsIndex && r.Scope.SkipsDirectories() { // try_files tests again what an if has found
		r.NoDirAt = r.URI
	}
	if r.Scope.Alias() == nil && len(names) > 1 { // one without a slash, such as "@app", names nothing in the root
		names = slices.DeleteFunc(slices.Clone(names), func(name string) bool { return strings.HasPrefix(name, "@") })
	}
	if l := r.Scope.Alias(); l != nil && l.Regex == nil && strings.Contains(last, "$") {
		if strings.HasPrefix(last, "$uri") || strings.HasPrefix(last, "$request_uri") { // Needed by: location /a/ { alias /b/; try_files $uri $uri.html; }
			r = r.With(site.Note(d, "the fallback keeps "+l.Path+", which nginx removes because of the alias: write "+l.Path+" before it, and convert again"))
		}
		r = r.With(checkShortenedFallback(d, l, last)...)
		last = strings.TrimPrefix(last, l.Path) // nginx treats it like a candidate, so files write the prefix twice
	}
	names, isNoneLeft := request.PossibleCandidates(r, names)
	if isNoneLeft {
		serve = serveFiles // nothing is found, but the fallback still gets this location's rules
	}
	first := serve(r, guards, names)
	isAlwaysFound := first.Service == "" && request.FindsAliasDirectory(r, names) && request.IsDirectory(first.Dir)
	if first.Status != 0 || r.OnlyFiles || isAlwaysFound { // nginx never gets to the fallback
		return []answer.Answer{first}
	}
	if names != nil && first.RunsOtherScript { // Needed by: location = /b { try_files /on =403; fastcgi_param SCRIPT_FILENAME /r/a.php; fastcgi_pass php:9000; }
		const reason = "a route cannot test a file and then run another script: remove try_files, or run the script that it finds"
		if r.Scope.LeadsToRules(r.Scope.LinesOfFileTest()) {
			return []answer.Answer{answer.Deny(r, d, reason)}
		}
		first.Notes = append(first.Notes, site.Note(d, "the script also runs if no candidate exists, because "+reason))
		return []answer.Answer{first}
	}
	hasVaryingNewPath := !tmpl.IsFixed(r.URI) && r.URI != tmpl.Path && !r.IsIndex
	isInInternal := hasVaryingNewPath && r.Scope.Last("internal") != nil && r.Scope.Alias() == nil
	if first.Service == "" && (tmpl.IsFixed(r.URI) || r.Broken) || strings.HasPrefix(r.URI, tmpl.Path+".") || isInInternal {
		first = checkTarget(r, first)
	}
	// A fallback is taken to exist, unless there is another one after it.
	if tmpl.IsFixed(r.URI) && last == "=404" && !r.HasPageForMissing() {
		if first.IsRewritten && first.Service == "" && first.ErrorPage == "" { // a rewrite's file may be missing
			addErrorPage(r, &first, 404)
		}
		return []answer.Answer{first}
	}
	if again, _ := tmpl.CutQuery(r.Expand(last)); tmpl.IsFixed(r.URI) && again == r.URI {
		return []answer.Answer{answer.CheckLastFallback(d, first)}
	}
	if first.Pattern != r.Pattern {
		r = r.Narrowed(first.Pattern)
	}
	var otherwise []answer.Answer
	if status, err := strconv.Atoi(strings.TrimPrefix(last, "=")); err != nil || !strings.HasPrefix(last, "=") {
		otherwise = redirectInternally(r, d, last)
	} else if names == nil && r.Scope.HandlerInForce() != nil { // it is a FastCGI server, which responds for a missing script
		return []answer.Answer{first}
	} else {
		otherwise = answerError(r, status)
	}
	if otherwise == nil {
		return []answer.Answer{first}
	}
	// Needed by: location / { try_files $uri @a; } location @a { rewrite ^ /b.html last; }
	if tmpl.IsFixed(r.URI) && otherwise[0].EndsCycle { // the fallback leads to itself, by way of a named location
		return []answer.Answer{answer.CheckLastFallback(d, first)}
	}
	for _, second := range otherwise {
		answers = append(answers, answer.OrRejection(r, d, first, second)...)
	}
	return answers
}

// checkShortenedFallback points out a fallback such as "/app/index.php?$args" in "location /app". Its author means the script
// in the alias, but nginx removes the prefix from a fallback that has a variable.
// Needed by: location /a { alias /b; try_files $uri /a/index.html?$args; }
func checkShortenedFallback(d *site.Directive, l *site.Scope, last string) []draft.Note {
	rest, isShortened := strings.CutPrefix(last, l.Path)
	if !isShortened || l.Path == "/" || strings.HasPrefix(rest, l.Path) {
		return nil
	}
	return []draft.Note{site.Remark(d, "as in nginx, the fallback is "+rest+", because the alias removes "+l.Path+" from it: to keep the prefix, end the line with a named location that rewrites to that path")}
}
