package answer

import (
	"cmp"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/command/convert/draft"
	"github.com/rondel-project/rondel/command/convert/nginx/request"
	"github.com/rondel-project/rondel/command/convert/nginx/site"
	"github.com/rondel-project/rondel/command/convert/nginx/tmpl"
)

// CheckLastFallback is for a fallback that leads to itself if its file is missing. It adds a note if the root lacks that file now.
func CheckLastFallback(d *site.Directive, a Answer) Answer {
	if len(a.Files) == 1 && a.Files[0].isFile() && tmpl.IsFixed(a.Files[0].Path) && request.IsDirectory(a.Dir) && !site.IsRegular(a.Files[0].Path) {
		a.Notes = append(a.Notes, site.Note(d, a.Files[0].Path+" is missing, so requests for it get 404, where nginx fails with 500: create the file, or end the line with =404"))
	}
	return a
}

// checkRootOfFallback reports a fallback that is left out, because it needs another root than the scripts of the first answer.
func checkRootOfFallback(r request.Request, d *site.Directive, first, fallback Answer) []draft.Note {
	const problem, remedy = "a missing file gets 404, because a route has one root for scripts", "name a fallback within this location"
	switch outside := first.fileOutside(fallback); {
	case fallback.Status != 0:
	case first.Scripts != nil && fallback.Scripts != nil && first.Base != fallback.Base: // the route would look for its own scripts there
		return []draft.Note{site.Note(d, problem+", and the fallback's is "+fallback.Base+": "+r.OrMountedForm(remedy))}
	case outside != "":
		return []draft.Note{site.Note(d, problem+" and files, and "+outside+" is outside of "+first.Dir+": "+remedy)}
	}
	return nil
}

// fileOutside returns the directory of a fallback's file that an answer cannot send, or "". A wider root would keep the
// answer's own directories from running their index.
func (a Answer) fileOutside(fallback Answer) string {
	if fallback.Service != "" || !slices.ContainsFunc(a.Scripts, IsInEveryDirectory) || !slices.ContainsFunc(a.Files, Candidate.IsDirectory) {
		return ""
	}
	for _, f := range fallback.Files {
		if !f.IsSource() && !strings.HasPrefix(tmpl.FixedDir(f.Path)+"/", strings.TrimSuffix(a.Dir, "/")+"/") {
			return tmpl.FixedDir(f.Path) + "/"
		}
	}
	return ""
}

// Begin returns the answer of a request that reaches files or a service.
func Begin(r request.Request, guards draft.Guards) Answer {
	a := newAnswer(r)
	a.Guards, a.LocationRoot, a.RootKeepsSlash = guards, r.Root(), r.RootKeepsSlash()
	addRate(r, &a)
	if r.Scope.HandlerInForce() == nil || site.PassesToFastCGI(r.Scope.Location()) {
		a.Notes = append(a.Notes, checkHeadersByQuery(r)...)
	}
	return a
}

// orElse returns one route for the files of an answer, and another answer for when none of them exists.
func orElse(r request.Request, d *site.Directive, first, second Answer) Answer {
	if second.Status == 403 && !r.Patterns.Covers(first.Pattern, r.ZonePaths(), second.Pattern) { // a denial may have a wider pattern
		return second
	}
	a := first
	a.Pattern, a.When, a.Notes = second.Pattern, second.When, slices.Concat(first.Notes, second.Notes)
	if a.Pattern != first.Pattern && tmpl.Capture.MatchString(fmt.Sprint(first.Files)) {
		r.Pattern, r.When = a.Pattern, a.When
		return Unable(r, d, "only those that match "+a.Pattern.Text()+", because the files and their fallback need different patterns: if the site has such paths, write try by hand")
	}
	switch {
	case second.Status == 403, second.Status == 404:
		if a.IsRewritten && len(a.Scripts) > 1 && r.Scope.HandlerInForce() == nil && (second.Status == 403 || second.From != a.From) {
			// After its candidates, the route would look for a script at the client's own path.
			a.Scripts, a.Notes = a.Scripts[:1], append(a.Notes, site.Note(d, "after a rewrite, no directory below the root gets a script as its index: give it an exact route"))
		}
		a = a.withPageForMissing(cmp.Or(r.Scope.ErrorPage(502), d), second.ErrorPage)
		for _, name := range LostHeaders(a, second) {
			a.Notes = append(a.Notes, site.Note(d, fmt.Sprintf("the error for a missing file lacks %s of line %d: add it to this location", name, second.At.Line)))
		}
		return a
	case second.Status == NotKept: // the notes say why
		for i, n := range a.Notes {
			a.Notes[i].Text = strings.Replace(n.Text, "requests get 501", "a missing file gets 404", 1)
		}
		a.Notes = append(a.Notes, site.Note(d, "only files that exist are sent"))
		return a
	case second.Status != 0 && r.Scope.HandlerInForce() == nil && second.When.Raw[draft.Method].Excludes(draft.List{"GET", "HEAD"}):
		if a = addGuards(r, d, a, second); a.Status != 0 {
			return a
		}
		second.Guards = a.Guards
		second.Notes = append(a.Notes, site.Note(d, fmt.Sprintf("the methods that get %d for a missing file also get it for a file or directory that exists: check that no client relies on 405 or a redirect there", second.Status)))
		return second
	case second.isDuringMaintenance():
		second.Guards = a.Guards
		second.Notes = append(a.Notes, site.Note(d, "during maintenance, the files that exist get 503 too: if the page needs some, give them a location without a fallback"))
		return second
	case second.Status != 0:
		a.Notes = append(a.Notes, site.Note(d, fmt.Sprintf("a missing file gets 404 instead of %d, which no route can respond with after it has looked for files: pass missing files to the application, or give their paths a location of their own", second.Status)))
		return a
	}
	if notes := checkRootOfFallback(r, d, first, second); notes != nil {
		if a.Notes = append(a.Notes, notes...); second.Service == "" {
			a = a.withPageForMissing(cmp.Or(r.Scope.ErrorPage(502), d), second.ErrorPage)
		}
		return a
	}
	if second.Service != "" && first.Service != "" && second.Service != first.Service {
		remedy := "end try_files with =404 if the scripts matter more"
		if r.Scope.HandlerInForce() == nil {
			remedy = "link to a directory's script by its name"
		}
		a.Notes = append(a.Notes, site.Note(d, "only the fallback's service runs, since a route has one: "+remedy))
		a.Scripts, a.ChunkedBody, a.Files = nil, "", slices.DeleteFunc(slices.Clone(a.Files), func(f Candidate) bool { return f.IsScript })
	}
	if len(first.Files) == 1 && first.Files[0].IsOwnScript() && !slices.ContainsFunc(first.Scripts, IsWildcard) && !slices.Equal(first.Scripts, second.Scripts) {
		a.Notes = append(a.Notes, site.Note(d, "if "+first.Scripts[0]+" is missing, it gets 404 instead of the fallback, because a listed script is taken to exist: remove the location if the site lacks it"))
	}
	if a = a.withFallback(d, second); second.Service == "" {
		a = a.withPageForMissing(cmp.Or(r.Scope.ErrorPage(502), d), second.ErrorPage)
	}
	a.fallbackWidensScripts = first.fallbackWidensScripts || second.widensScriptsOf(first)
	a.endsAtService = second.endsAtService || second.Service != "" && second.From.HandlerInForce() != nil
	if len(second.Scripts) == 1 && a.Scripts == nil && r.Scope.Alias() != nil && second.From.Alias() == nil && second.Params["SCRIPT_NAME"] == "" {
		second.Params = maps.Clone(second.Params) // the candidate would get this location's prefix
		second.Params["SCRIPT_NAME"] = second.Scripts[0]
	}
	a.Notes = append(a.Notes, checkScriptInAlias(r, d, first, second)...)
	if target, _ := tmpl.CutQuery(second.Rewrite); target != "" && len(first.Files) > 0 && !slices.Contains(a.Files, Candidate{Path: tmpl.JoinFile(first.Dir, target)}) {
		a.Notes = append(a.Notes, site.Note(d, "if the fallback's new path names a file, that is sent instead of the application's response: let the application take the original path"))
	} else if target != "" && len(first.Files) > 0 && request.IsDirectory(tmpl.JoinFile(first.Dir, target)) && target != "/" {
		a.Notes = append(a.Notes, site.Note(d, "the fallback's new path names a directory, whose index is sent instead of the application's response: rename one of them"))
	}
	if name := d.Arg(0); d.Name == "try_files" && second.Service != "" && first.Service == "" && !strings.Contains(name, "$") && path.Ext(name) != "" {
		a.Notes = append(a.Notes, site.Note(d, "while "+name+" exists, a POST still reaches the application: for maintenance, write if (-f $document_root"+name+") { return 503; }, and convert again"))
	}
	return mergeAnswers(r, d, a, second)
}

// addGuards adds the guards of the answer that a route's index or fallback has. It returns a denial if that is not possible.
func addGuards(r request.Request, d *site.Directive, a, second Answer) Answer {
	passed, own := second.Guards, a.Guards
	passed.Rate, own.Rate = draft.Rate{}, draft.Rate{}
	switch {
	case a.Include(passed):
	case passed.Include(own):
		passed.Rate = a.Rate
		a.Guards = passed
		a.Notes = append(a.Notes, site.Note(d, fmt.Sprintf("the rules of line %d hold for all files of this location, and not only for its index or fallback: give the open files a route of their own", second.At.Line)))
	default:
		r.Pattern, r.When = a.Pattern, a.When
		return Deny(r, d, fmt.Sprintf("one route cannot have the rules of both this location and that of line %d: give both the same rules", second.At.Line))
	}
	return a
}

// mergeAnswers adds the service, guards and headers of the answer that a route's index or fallback has.
func mergeAnswers(r request.Request, d *site.Directive, a, second Answer) Answer {
	if a = addGuards(r, d, a, second); a.Status != 0 {
		return a
	}
	if second.Rate != a.Rate && second.Rate.Requests > 0 {
		a.Notes = append(a.Notes, site.Note(d, fmt.Sprintf("the rate limit of line %d does not count requests that get there from here: give this location the same limit_req", second.At.Line)))
	}
	if site.BodyLimit(second.MaxBody).IsBelow(site.BodyLimit(a.MaxBody)) {
		a.MaxBody = second.MaxBody
		a.Notes = append(a.Notes, site.Note(d, fmt.Sprintf("bodies are limited to the %s of line %d, which nginx applies too unless a file exists: give both locations the same client_max_body_size", a.MaxBody, second.At.Line)))
	}
	if second.Service != "" {
		a.mergeChunkedLimits(d, second)
		if a.Scripts != nil && second.Scripts != nil {
			a.Notes = slices.Concat(a.Notes, checkSharedParams(d, a, second))
			second.Request, second.Params = withRemovals(second.Request, a.Request, ""), withRemovals(second.Params, a.Params, "HTTP_")
		}
		a.Service, a.Balance, a.HashOn, a.Rewrite, a.Base = second.Service, second.Balance, second.HashOn, second.Rewrite, second.Base
		a.Request, a.Params, a.Accel, a.ErrorPage = second.Request, second.Params, second.Accel, second.ErrorPage
		a.Timeouts, a.Buffer, a.Locations, a.Hidden, a.CleanPath = second.Timeouts, second.Buffer, second.Locations, second.Hidden, second.CleanPath
		a.Scripts = site.Unique(slices.Concat(second.Scripts, a.Scripts))
	}
	if a.Charset != second.Charset {
		a.Notes = append(a.Notes, site.Note(d, fmt.Sprintf("a route has one charset, so that of line %d is not kept: give both locations the same", second.At.Line)))
	}
	return mergeHeaders(d, a, second)
}

// nginx tests whether the whole path names a file, and may reject the request otherwise. A route with scripts would go on
// to a directory's index, or run "/a.php" for "/a.php/b".

// OrRejection is like orElse, but the route finds no script for the paths that the fallback rejects.
// The directive is try_files, or an if that tests a file.
func OrRejection(r request.Request, d *site.Directive, first, fallback Answer) (answers []Answer) {
	a := orElse(r, d, first, fallback)
	if losesRulesOfFallback(r, d, first, fallback) && a.Status == 0 {
		missing := findNoFile(r, first.Guards)
		missing.Pattern, missing.When = fallback.Pattern, fallback.When
		return append(refuseAfterScript(r, d, first, missing, "/"), a)
	}
	if fallback.refusal != nil { // its own files do not exist below a script, so only its refusal matters from here on
		fallback = *fallback.refusal
	}
	a.refusal = a.refusalForMissing(d, fallback)
	switch {
	case first.Scripts == nil, r.Exact: // the route has no script to go on to, or only one path
		return []Answer{a}
	case !fallback.isRefusalAfter(d), a.Status == 403: // it guards nothing, or the route rejects all its paths anyway
		return []Answer{a}
	case saysOnlyMissing(r.Scope, d, first, fallback) && !r.Scope.RunsIndexes(): // the manual says for every site that a script may get PATH_INFO
		return []Answer{a}
	case r.Scope.HandlerInForce() != nil && tmpl.IsFixed(r.URI): // its one script ends the search
		return []Answer{a}
	case AllowsPathInfo(r, d): // nginx runs "/a.php/b" too, but perhaps not "/a.php/"
		if r.URI == tmpl.Path && needsMoreThanASlash(r.Scope) {
			answers = refuseAfterScript(r, d, first, fallback, "/$")
		}
		return append(answers, a)
	case r.Scope.HandlerInForce() == nil, AcceptsDirectories(r.Scope, d): // the search must go on to an index
		return append(refuseAfterScript(r, d, first, fallback, "/"), a)
	case a.Status != 0: // the route responds itself
		return []Answer{a}
	}
	return []Answer{a.Denied(d, "the route would run a script for a path such as /a.php/b, which this line rejects: let a missing script get 404")}
}

// losesRulesOfFallback reports whether a fallback is left out although it has rules, which nginx applies to "/a.php/b".
func losesRulesOfFallback(r request.Request, d *site.Directive, first, fallback Answer) bool {
	rules := fallback.Guards
	rules.Rate = draft.Rate{}
	return !r.Exact && !first.Include(rules) && checkRootOfFallback(r, d, first, fallback) != nil && !AllowsPathInfo(r, d)
}

// refusalForMissing returns an answer's fallback if that rejects all paths that name no file, with another status than 404. Otherwise it returns nil.
func (a Answer) refusalForMissing(d *site.Directive, fallback Answer) *Answer {
	if a.Status != 0 || a.Scripts != nil || slices.ContainsFunc(a.Files, Candidate.mayExistForPathInfo) || !fallback.isRefusalAfter(d) || fallback.Status == 404 {
		return nil
	}
	fallback = fallback.withLoginOf(a, d)
	return &fallback
}

// mayExistForPathInfo reports whether a candidate may exist for a path such as "/a.php/b". One that contains that path is below a file.
func (f Candidate) mayExistForPathInfo() bool {
	return f.IsScript || !strings.Contains(f.Path, tmpl.Path)
}

// withLoginOf returns a refusal with the login of the answer whose test d leads to it. Only an if comes before the login.
func (a Answer) withLoginOf(first Answer, d *site.Directive) Answer {
	if d.Name != "if" && a.Login == (draft.Login{}) {
		a.Login, a.SkipFrom = first.Login, first.SkipFrom
	}
	return a
}

// isRefusalAfter reports whether an answer is an error, or the response that error_page makes of a directive's error, such as a redirect to a login.
func (a Answer) isRefusalAfter(d *site.Directive) bool {
	return a.Status != NotKept && (a.Status >= 400 || a.Status != 0 && site.MayReject([]*site.Directive{d}))
}

// saysOnlyMissing reports whether a fallback is the location's own 404 for a file, as in "try_files $uri =404".
func saysOnlyMissing(s *site.Scope, d *site.Directive, first, fallback Answer) bool {
	isLikeTryFiles := d.Name == "if" && strings.HasSuffix(d.Arg(0), "-f") && s.HandlerInForce() != nil
	return fallback.Status == 404 && (fallback.From == first.From || isLikeTryFiles)
}

// HasDirectoryAtOwnPath reports whether this machine has the directory that the clients' own paths are in. Only that can have an index.
func (a Answer) HasDirectoryAtOwnPath() bool {
	lead := request.Request{Zone: a.Zone, Pattern: a.Pattern}.Lead(tmpl.Path)
	return request.IsDirectory(tmpl.FixedDir(a.Dir + lead))
}

// refuseAfterScript returns a fallback's refusal for paths such as "/index.php/a". They name no file, so nginx gives them
// to the fallback, but the route would run the script. following is a regular expression for the text after its extension.
func refuseAfterScript(r request.Request, d *site.Directive, first, fallback Answer, following string) []Answer {
	afterScript := r.Patterns.Compiled(AnyExtensionOf(first.Scripts) + following)
	switch both := r.Patterns.Both(r.ZonePaths(), fallback.Pattern, afterScript); {
	case !r.Patterns.Overlap(r.ZonePaths(), fallback.Pattern, afterScript):
		return nil
	case both == nil:
		r.Pattern, r.When = afterScript, fallback.When
		return []Answer{Deny(r, d, "the fallback rejects some of the paths that continue after a script, and no pattern says which: write one by hand")}
	default:
		fallback.Pattern = both
		return []Answer{fallback.withLoginOf(first, d)}
	}
}
