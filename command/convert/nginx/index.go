package nginx

import (
	"fmt"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/command/convert/draft"
	"github.com/rondel-project/rondel/command/convert/nginx/answer"
	"github.com/rondel-project/rondel/command/convert/nginx/request"
	"github.com/rondel-project/rondel/command/convert/nginx/site"
	"github.com/rondel-project/rondel/command/convert/nginx/tmpl"
	"github.com/rondel-project/rondel/command/convert/pattern"
)

// addDirectory adds the candidate for a directory. With redirect_directories, the proxy adds a missing final slash whatever the index is.
func addDirectory(r request.Request, a answer.Answer, uri, dir string) answer.Answer {
	f := answer.Candidate{Path: tmpl.JoinFile(dir, "/")}
	if r.LacksSlash(uri) {
		if tmpl.IsFixed(dir) { // only a candidate with a placeholder has the slash added
			f.Path += tmpl.Rest + "/"
		}
		a.Files = append(a.Files, f)
		return a
	}
	a = addIndex(r, a, uri, dir)
	if a.Status == 0 && uri == tmpl.Path && !r.Exact && !slices.Contains(a.Files, f) {
		a.Files, a.IndexNames = append(a.Files, f), answer.NoIndex
	}
	return a
}

// addIndex adds the candidates for a directory's index, which nginx answers in the location of its own path.
func addIndex(r request.Request, a answer.Answer, uri, dir string) answer.Answer {
	names, d := r.Scope.Indexes()
	a.IndexNames = nil
	if request.JoinsIndexWithoutSlash(r, uri) { // Needed by: location /a/ { alias /b; }
		a.Notes = append(a.Notes, site.Note(r.Scope.Last("root"), "the directory has no index, where nginx looks for "+r.Settled(dir)+names[0]+": end the alias with a slash"))
		return a
	}
	for i, name := range names {
		if strings.HasPrefix(name, "/") || strings.Contains(name, "$") {
			if r.Scope.Own["try_files"] == nil { // Needed by: index /a.html;
				a.Notes = append(a.Notes, site.Note(d, "a directory without an index of its own gets 404: files.fallback names one page for all"))
			}
			continue
		}
		var answers []answer.Answer
		if !r.IsIndex {
			var conditions []draft.When
			answers, conditions = indexAnswers(r, d, uri, name)
			a.IndexConditions = slices.Concat(a.IndexConditions, conditions)
		}
		a.Notes = append(a.Notes, answer.CheckIndexLocations(r, d, name, answers)...)
		isMissing, isPHP := true, strings.HasSuffix(name, ".php")
		responds := len(answers) > 0 && !slices.ContainsFunc(answers, func(index answer.Answer) bool { return index.Status == 0 || index.Status == answer.NotKept })
		testedElsewhere := slices.IndexFunc(answers, func(index answer.Answer) bool {
			return !isPHP && index.Status == 0 && index.LocationRoot != a.LocationRoot && testsFile(index.From.Location())
		})
		divertedByTest := slices.IndexFunc(answers, func(index answer.Answer) bool {
			return !isPHP && index.Status == 0 && answer.TriesOthersFirst(index.From, name) && index.From.LeadsToRules(index.From.LinesOfFileTest())
		})
		diverted := slices.IndexFunc(answers, func(index answer.Answer) bool { return !answer.AreAlike(index.Status, 403) })
		unguarded := slices.IndexFunc(answers, func(index answer.Answer) bool { return index.IsOnlyForNewPath })
		switch {
		case unguarded >= 0: // the proxy would send it
			// Needed by: location ~ ^/d/.*\.html$ { try_files /none =403; }
			a.Notes = append(a.Notes, answer.DoubtsOf(answers[unguarded], name+" and later names count as missing")...)
			return a
		case !isPHP && slices.ContainsFunc(answers, answer.Answer.IsRewrittenToInternal): // Needed by: location /a/ { rewrite ^/a/in /page last; } location / { internal; }
			a.Notes = append(a.Notes, answer.IndexNote(r, d, uri, name+" and later names count as missing, because nginx rewrites its path to an internal location: give the directory an exact route"))
			return a
		case testedElsewhere >= 0: // Needed by: location /a/ { root /o; } location ~ \.html$ { try_files $uri =403; }
			a.Notes = append(a.Notes, answer.IndexNote(r, d, uri, fmt.Sprintf("%s and later names count as missing, because line %d tests the file in another root: if the site has such a directory, give it an exact route", name, answers[testedElsewhere].At.Line)))
			return a
		case divertedByTest >= 0: // Needed by: location = /a/index.html { try_files /none =403; }
			a.Notes = append(a.Notes, answer.IndexNote(r, d, uri, fmt.Sprintf("%s and later names count as missing, because line %d tries other files and may reject it: give the directory a route that does the same", name, answers[divertedByTest].At.Line)))
			return a
		case responds && diverted >= 0: // Needed by: location ~ \.html$ { return 302 /login; }
			a.Notes = append(a.Notes, answer.IndexNote(r, d, uri, fmt.Sprintf("%s and later names count as missing, where line %d responds with %d: give the directory a route that does the same", name, answers[diverted].At.Line, answers[diverted].Status)))
			return a // a later name would let the request pass
		case responds: // Needed by: location ~ \.html$ { deny all; add_header A b always; }
			a.Notes = append(a.Notes, answer.DoubtsOf(answers[0], name+" counts as missing")...)
			a.RejectedIndexes = append(slices.Clip(a.RejectedIndexes), answers[0].URI)
			for _, header := range answer.LostHeaders(a, answers[0]) {
				a.Notes = append(a.Notes, site.Note(d, fmt.Sprintf("the error for a rejected %s lacks %s of line %d: add it to this location", name, header, answers[0].At.Line)))
			}
		case strings.HasPrefix(name, ".") && !strings.Contains(name, "/"): // a dot file is never sent
		default:
			if a = answer.FollowIndex(r, a, d, uri, name, answers); a.Status != 0 {
				return a
			}
			isMissing = isPHP && a.Service == "" // nor is the source of a script
			// Needed by: index index.php; rewrite ^/a/(.*) /$1?b=1; location ~ \.php$ { include fastcgi.conf; fastcgi_pass php:9000; }
			if isPHP && !isMissing && r.Query != tmpl.Query && r.Cause != nil {
				a.Notes = append(a.Notes, site.Note(r.Cause, "the new query is the client's if the new path gets "+name+" as its index: name that script in this line"))
			}
		}
		if isMissing {
			// Needed by: index index.php; location ~ ^/a\d/ { location ~ /b/.*\.php$ { include fastcgi.conf; fastcgi_pass php:9000; } }
			if l := r.Scope.Location(); isPHP && len(answers) == 1 && l.Regex != nil && slices.ContainsFunc(l.Regexes, hasHandler) {
				a.Notes = append(a.Notes, site.Note(d, name+" is no index here, although a location within this one may run it: "+r.OrMountedForm("give the directory an exact route")))
			}
			hasLater := slices.ContainsFunc(names[i+1:], func(later string) bool { return !strings.HasPrefix(later, "/") })
			if hasLater && !r.IsIndex && r.Server.IsGuarded() && !answer.AddBarrier(&a, d, name, answers) {
				return a
			}
			continue
		}
		f := answer.Candidate{Path: tmpl.JoinFile(dir, "/")}
		if strings.Contains(name, "/") { // Needed by: index a/b.html;
			f.Path += name
			a.Notes = append(a.Notes, site.Note(d, "a directory with "+name+" gets no redirect to its final slash: give it an exact route with respond"))
		} else {
			a.IndexNames = site.Unique(append(a.IndexNames, name))
		}
		if !slices.Contains(a.Files, f) {
			a.Files = append(a.Files, f)
		}
	}
	return a
}

func hasHandler(l *site.Scope) bool { return l.Handler != nil }

// testsFile reports whether a scope may have another answer than 404 for a missing file.
func testsFile(s *site.Scope) bool {
	if tries := s.Own["try_files"]; tries != nil && !slices.Contains(tries[0].Args, "=404") {
		return true
	}
	return slices.ContainsFunc(s.Own["if"], func(d *site.Directive) bool { return slices.Contains(site.OwnFile, d.Arg(1)) })
}

// indexAnswers returns the answers for an index in the zone's own directory and in those below it, as far as requests can
// name these. It also returns the conditions under which an index has other answers.
func indexAnswers(r request.Request, d *site.Directive, uri, name string) (answers []answer.Answer, conditions []draft.When) {
	r.Internal, r.IsIndex, r.Relocated, r.Cause, r.Notes, r.Bypassed, r.OnlyFiles = true, true, true, d, nil, nil, true
	r.IndexName = name
	if r.URI != tmpl.Path { // a rewrite may have added the final slash
		r.Missed = nil
	}
	add := func(found []answer.Answer) {
		for i, a := range found {
			isOwn := draft.Key(a.When) == draft.Key(r.When)
			if isOwn && a.Pattern == r.Pattern || i == len(found)-1 {
				answers = append(answers, a)
				return
			} else if !isOwn {
				conditions = append(conditions, a.When)
			}
		}
	}
	top := r.TopDirectory(uri)
	own := strings.TrimSuffix(r.Lead(tmpl.Path), "/") + "/"
	hasOwnZone := uri == tmpl.Path && !r.Exact && own != r.Zone && r.Found.HasZone(own) // these requests only get its final slash
	isBelowScript := !r.Exact && request.WithPathInfo.Matches(top+"/")                  // the index would count as that script's PATH_INFO
	r.URI = top + "/" + name
	mayNameTop := r.Exact || tmpl.IsFixed(uri) || r.Pattern.Matches(own) && (uri != tmpl.Path || !r.IsTakenEarlier(own))
	if tmpl.IsFixed(top) && !hasOwnZone && !isBelowScript && mayNameTop {
		add(serveRequest(r))
	}
	if tmpl.IsFixed(r.Settled(uri)) || uri == tmpl.Path && r.First.Exact { // there is only one directory
		return answers, conditions
	}
	if found := beyondPattern(r, uri, name); found != nil {
		add(found)
	} else { // other rules of the server for its path hold for the file anyway
		r.URI = uri + "/" + name
		add(locate(r))
	}
	// If only the top directory runs its index, the route would list that script by its name, and so take it to exist.
	runsOnlyTop := len(answers) == 2 && answers[0].Scripts != nil && answers[1].Scripts == nil
	// Needed by: index index.php; location /a/ { try_files $uri $uri/ /b.html; } location = /a/index.php { include fastcgi.conf; fastcgi_pass php:9000; }
	if runsOnlyTop && uri == tmpl.Path && own != "/" && site.IsPlain(own) && (own != r.Zone || r.HasFallback()) {
		r.Found.AddExactZone(own)
		return answers[1:], conditions
	}
	return answers, conditions
}

// beyondPattern returns the answers for an index, if the server rejects the paths that do not match the directory's pattern, and no index does.
// Needed by: if ($uri !~ ^/\d+/$) { return 403; }
func beyondPattern(r request.Request, uri, name string) []answer.Answer {
	if uri != tmpl.Path || r.Pattern == nil || r.Patterns.Overlap(r.Pattern, r.Patterns.Compiled("/"+pattern.Quote(name)+"$")) {
		return nil
	}
	r.URI = r.Lead(tmpl.Path) + "any/" + name
	found := serveRequest(r)
	if n := len(found); n == 0 || found[n-1].Status < 400 || found[n-1].From != r.Server.Scope {
		return nil
	}
	return found
}
