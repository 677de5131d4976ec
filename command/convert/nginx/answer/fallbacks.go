package answer

import (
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

// OrRejection is like orElse, but the route finds no script for the paths that the fallback rejects. d is try_files, or an if
// that tests a file. nginx tests whether the whole path names a file, where a route with scripts would go on to a directory's
// index, or run "/a.php" for "/a.php/b".
func OrRejection(r request.Request, d *site.Directive, first, fallback Answer) (answers []Answer) {
	a := orElse(r, d, first, fallback)
	// Needed by: index index.php; location / { try_files $uri $uri/ /index.php$uri; } location ~ \.php$ { deny all; } location ~ \.php/ { fastcgi_pass unix:/s; }
	if script, _, _ := strings.Cut(fallback.URI, "$"); a.Status == 0 && script != fallback.URI && slices.Contains(first.RejectedIndexes, script) {
		return []Answer{a.Denied(d, "the fallback would run "+script+" for the directory in which nginx rejects it as the index: remove it from index")}
	}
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
			fallback.Notes = append(slices.Clip(fallback.Notes), site.Note(d, "a path such as /a.php/b.php/ is rejected like /a.php/: end fastcgi_split_path_info with (/.*)$"))
			answers = refuseAfterScript(r, d, first, fallback, "/$")
		}
		return append(answers, a)
	case r.Scope.HandlerInForce() == nil, AcceptsDirectories(r.Scope, d): // the search must go on to an index
		return append(refuseAfterScript(r, d, first, fallback, "/"), a)
	case a.Status != 0: // the route responds itself
		return []Answer{a}
	case !r.Scope.RunsIndexes(): // Needed by: location ~ \.php$ { try_files $uri =403; fastcgi_pass unix:/s; }
		fallback.Notes = append(slices.Clip(fallback.Notes), site.Note(d, "a path that continues after a script, such as /a.php/b.php, is also rejected with a final slash: let a missing script get 404"))
		return append(refuseAfterScript(r, d, first, fallback, "/"), a)
	}
	// Needed by: location / { try_files $uri =403; fastcgi_index index.php; include fastcgi.conf; fastcgi_pass php:9000; }
	return []Answer{a.Denied(d, "the route would run a script for a directory or a path such as /a.php/b, which this line rejects: let a missing script get 404")}
}

// losesRulesOfFallback reports whether a fallback is left out although it has rules, which nginx applies to "/a.php/b".
// Needed by: location ~ \.php { try_files $uri /a.php; fastcgi_pass unix:/s; } location = /a.php { root /b; deny 10.0.0.1; fastcgi_pass unix:/s; }
func losesRulesOfFallback(r request.Request, d *site.Directive, first, fallback Answer) bool {
	return !r.Exact && !first.Include(fallback.accessRules()) && checkRootOfFallback(r, d, first, fallback) != nil && !AllowsPathInfo(r, d)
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

// refuseAfterScript returns a fallback's refusal for paths such as "/index.php/a". They name no file, so nginx gives them
// to the fallback, but the route would run the script. following is a regular expression for the text after its extension.
// Needed by: index index.php; location / { try_files $uri $uri/ =403; } location ~ \.php$ { fastcgi_pass unix:/s; }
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
		// Needed by: index index.php; rewrite ^/v/(.*) /$1; location / { try_files $uri $uri/ =403; } location ~ \.php$ { fastcgi_pass unix:/s; }
		if a.IsRewritten && len(a.Scripts) > 1 && r.Scope.HandlerInForce() == nil && (second.Status == 403 || second.From != a.From) {
			// After its candidates, the route would look for a script at the client's own path.
			a.Scripts, a.Notes = a.Scripts[:1], append(a.Notes, site.Note(d, "after a rewrite, no directory below the root gets a script as its index: give it an exact route"))
		}
		a = a.withPageForMissing(r, d, second.ErrorPage)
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
	// Needed by: location / { try_files $uri @app; } location @app { if ($request_method = OPTIONS) { return 204; } proxy_pass http://app; }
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
			a = a.withPageForMissing(r, d, second.ErrorPage)
		}
		return a
	}
	// Needed by: location ~ \.php$ { try_files $uri @app; fastcgi_pass unix:/s; } location @app { proxy_pass http://app; }
	if second.Service != "" && first.Service != "" && second.Service != first.Service {
		remedy := "end try_files with =404 if the scripts matter more"
		if r.Scope.HandlerInForce() == nil {
			remedy = "link to a directory's script by its name"
		}
		a.Notes = append(a.Notes, site.Note(d, "only the fallback's service runs, since a route has one: "+remedy))
		a.Scripts, a.ChunkedBody, a.Files = nil, "", slices.DeleteFunc(slices.Clone(a.Files), func(f Candidate) bool { return f.IsScript })
	}
	// Needed by: location = /a.php { try_files $uri /b.php; fastcgi_pass unix:/s; } location = /b.php { fastcgi_pass unix:/s; }
	if len(first.Files) == 1 && first.Files[0].IsOwnScript() && !slices.ContainsFunc(first.Scripts, IsWildcard) && !slices.Equal(first.Scripts, second.Scripts) {
		a.Notes = append(a.Notes, site.Note(d, "if "+first.Scripts[0]+" is missing, it gets 404 instead of the fallback, because a listed script is taken to exist: remove the location if the site lacks it"))
	}
	if a = a.withFallback(d, second); second.Service == "" {
		a = a.withPageForMissing(r, d, second.ErrorPage)
	}
	a.fallbackWidensScripts = first.fallbackWidensScripts || second.widensScriptsOf(first)
	a.endsAtService = second.endsAtService || second.Service != "" && second.From.HandlerInForce() != nil
	leavesAlias := r.Scope.Alias() != nil && second.From.Alias() == nil
	if leavesAlias && len(second.Scripts) == 1 && a.Scripts == nil && second.Params["SCRIPT_NAME"] == "" {
		second.Params = maps.Clone(second.Params) // the candidate would get this location's prefix
		second.Params["SCRIPT_NAME"] = second.Scripts[0]
	}
	a.Notes = append(a.Notes, checkScriptInAlias(r, d, first, second)...)
	// Needed by: location / { try_files $uri /app; } location = /app { proxy_pass http://app; }
	switch target, _ := tmpl.CutQuery(second.Rewrite); {
	case target == "", len(first.Files) == 0:
	case !slices.Contains(a.Files, Candidate{Path: tmpl.JoinFile(first.Dir, target)}):
		a.Notes = append(a.Notes, site.Note(d, "if the fallback's new path names a file, that is sent instead of the application's response: let the application take the original path"))
	case target != "/" && request.IsDirectory(tmpl.JoinFile(first.Dir, target)):
		a.Notes = append(a.Notes, site.Note(d, "the fallback's new path names a directory, whose index is sent instead of the application's response: rename one of them"))
	}
	// Needed by: location / { try_files /down.html @app; } location @app { proxy_pass http://app; }
	triesFixedFile := d.Name == "try_files" && !strings.Contains(d.Arg(0), "$") && path.Ext(d.Arg(0)) != ""
	if name := d.Arg(0); triesFixedFile && second.Service != "" && first.Service == "" {
		a.Notes = append(a.Notes, site.Note(d, "while "+name+" exists, a POST still reaches the application: for maintenance, write if (-f $document_root"+name+") { return 503; }, and convert again"))
	}
	return mergeAnswers(r, d, a, second)
}

// withFallback adds the candidates of the answer that comes after the route's own. A route has only one list of index names.
func (a Answer) withFallback(d *site.Directive, second Answer) Answer {
	switch {
	case !second.hasIndexNames():
	case !a.hasIndexNames():
		a.IndexNames, a.Barriers = second.IndexNames, second.Barriers
	case slices.Equal(a.IndexNames, NoIndex):
		a.Notes = append(a.Notes, site.Note(d, "a directory gets the fallback instead of a redirect to its final slash: name the fallback's index in try_files"))
		a.Files, a.IndexNames, a.Barriers = withoutDirectories(a.Files), second.IndexNames, second.Barriers
	case !slices.Equal(a.IndexNames, second.IndexNames):
		a.Notes = append(a.Notes, site.Note(d, fmt.Sprintf("the fallback finds no index, because line %d has other names for it: if a directory exists only for the fallback, give it an exact route", second.At.Line)))
		second.Files = withoutDirectories(second.Files)
	}
	a.Files = slices.Concat(a.Files, second.Files)
	return a
}

// Needed by: location ~ \.php$ { try_files $uri /a.php; fastcgi_pass unix:/s; } location = /a.php { root /b; fastcgi_pass unix:/s; }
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

// addGuards adds the guards of the answer that a route's index or fallback has. It returns a denial if that is not possible.
func addGuards(r request.Request, d *site.Directive, a, second Answer) Answer {
	switch passed := second.accessRules(); {
	case a.Include(passed):
	case passed.Include(a.accessRules()):
		passed.Rate = a.Rate
		a.Guards = passed
		a.Notes = append(a.Notes, site.Note(d, fmt.Sprintf("the rules of line %d hold for all files of this location, and not only for its index or fallback: give the open files a route of their own", second.At.Line)))
	default:
		r.Pattern, r.When = a.Pattern, a.When
		return Deny(r, d, fmt.Sprintf("one route cannot have the rules of both this location and that of line %d: give both the same rules", second.At.Line))
	}
	return a
}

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

// CheckLastFallback is for a fallback that leads to itself if its file is missing. It adds a note if the root lacks that file now.
// Needed by: location / { try_files $uri /a.html; } (with a root that lacks a.html)
func CheckLastFallback(d *site.Directive, a Answer) Answer {
	if len(a.Files) == 1 && a.Files[0].isFile() && tmpl.IsFixed(a.Files[0].Path) && request.IsDirectory(a.Dir) && !site.IsRegular(a.Files[0].Path) {
		a.Notes = append(a.Notes, site.Note(d, a.Files[0].Path+" is missing, so requests for it get 404, where nginx fails with 500: create the file, or end the line with =404"))
	}
	return a
}

// CheckRulesForMissing reports that a route applies its rules before it looks for a file, where nginx diverts a missing file first.
// Needed by: location / { auth_basic A; auth_basic_user_file /u; if (!-f $request_filename) { return 404; } }
func (a Answer) CheckRulesForMissing(d *site.Directive, missing Answer) Answer {
	if isRejectedAlike := a.Login == (draft.Login{}) && AreAlike(missing.Status, 403); !missing.Include(a.accessRules()) && !isRejectedAlike {
		text := fmt.Sprintf("the rules of line %d also hold for a missing file, which nginx diverts before them: give such paths a route of their own", a.At.Line)
		a.Notes = append(slices.Clip(a.Notes), site.Note(d, text))
	}
	return a
}

// IsUntouchedIn reports whether a missing file's answer is this one with its fallback, because none of the rewrites in an if has applied.
// That answer is then right for a file that exists too.
func (a Answer) IsUntouchedIn(d *site.Directive, missing Answer) bool {
	onlyRewrites := !slices.ContainsFunc(d.Block, func(line *site.Directive) bool { return line.Name != "rewrite" })
	keepsPath := a.URI == tmpl.Path && missing.URI == tmpl.Path && !missing.IsRewritten && a.Status == 0 && missing.Status == 0
	return strings.HasPrefix(d.Arg(0), "!") && onlyRewrites && keepsPath && a.From == missing.From
}

// Needed by: location / { try_files $uri @app; } location @app { if (-f /down) { return 503; } proxy_pass http://app; }
func (a Answer) isDuringMaintenance() bool {
	for part := range a.When.Raw {
		if a.Status == 503 && strings.HasPrefix(part, draft.File) {
			return true
		}
	}
	return false
}
