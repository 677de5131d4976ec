package nginx

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/command/convert/draft"
	"github.com/rondel-project/rondel/command/convert/nginx/answer"
	"github.com/rondel-project/rondel/command/convert/nginx/request"
	"github.com/rondel-project/rondel/command/convert/nginx/site"
	"github.com/rondel-project/rondel/command/convert/nginx/tmpl"
)

// serveFiles answers with the first file that exists of those that try_files names, or with the request's own.
func serveFiles(r request.Request, guards draft.Guards, names []string) answer.Answer {
	l := r.Scope.Alias()
	if request.FindsAliasDirectory(r, names) { // it only gets its final slash
		a := answer.Begin(r, guards)
		a.Dir, a.IndexNames = strings.TrimSuffix(r.Root(), "/"), answer.NoIndex
		a.Files = []answer.Candidate{{Path: a.Dir + "/" + tmpl.Rest + "/"}}
		answer.AddHeaders(r, &a)
		return a
	}
	inheritsAlias := l != nil && l != r.Scope.Location()
	if _, hasCaptures := r.Variables["1"]; inheritsAlias && !hasCaptures && tmpl.Numbered.MatchString(l.Last("root").Arg(0)) { // Needed by: location ~ ^/a/(.*) { alias /b/$1; location ~ \.jpg$ { } }
		r = r.With(site.Note(l.Last("root"), "the alias has lost its capture in a location within this one, so nginx finds no file there, and Rondel may find an index: give that location its own alias"))
	}
	type file struct{ name, uri, path string }
	var list []file
	if names == nil {
		var own string
		r, own = r.File()
		list = []file{{"", r.URI, own}, {"", r.URI + "/", own + "/"}}
	}
	for _, name := range names {
		f := file{name: name}
		r, f.uri, f.path = request.CandidateOf(r, strings.TrimSuffix(name, "/"))
		if !strings.HasSuffix(name, "/") {
			list = append(list, f)
		} else if l == nil || l.Regex == nil { // there, nginx does not go on in the directory that it has found
			list = append(list, file{name, f.uri + "/", f.path + "/"})
		} else {
			// Needed by: location ~ ^/a/(.*) { alias /b/$1; try_files $uri/ =404; }
			n := site.Note(r.Scope.Own["try_files"][0], name+" is left out: nginx appends the whole path to this alias, where it rarely finds a directory: remove the candidate")
			n.Minor = !tmpl.IsFixed(r.Root()) || !slices.ContainsFunc(r.Conv.DirectoriesIn(path.Clean(r.Root())), l.Regex.Matches)
			r = r.With(n)
		}
	}
	a := answer.Begin(r, guards)
	a.Dir = tmpl.FixedDir(r.Root() + "/")
	if answer.AddHeaders(r, &a); r.MediaType != "" {
		a.OwnHeaders["Content-Type"] = r.MediaType
	}
	for _, f := range list {
		known := r.Settled(f.uri)
		isForFile := !strings.HasSuffix(cmp.Or(f.name, f.uri), "/") // nginx looks for a directory only if the argument, as written, ends in a slash
		addsSlash := f.uri == r.URI+"/" && !strings.HasSuffix(r.URI, "/") && !r.IsIndex
		hasOwnVariable := strings.Contains(f.name, "$") && f.name != "$uri"
		if addsSlash && tmpl.IsFixed(f.uri+f.path) && request.IsDirectory(f.path) { // Needed by: root /usr; rewrite ^/a$ /share last;
			a.Notes = append(a.Notes, site.Note(r.Cause, "the new path names a directory, so nginx redirects to "+f.uri+", and Rondel does not: write that slash, or a redirect"))
		}
		switch {
		case !tmpl.IsOfPath(f.path) && hasOwnVariable && tmpl.IsOfPath(r.Root()) && tmpl.IsOfPath(r.URI): // Needed by: try_files /$cookie_a$uri $uri =404;
			d := r.Scope.Own["try_files"][0]
			a.Notes = append(a.Notes, site.Note(d, "the candidate "+f.name+" is left out: "+r.Site.Lacks(d, f.path)))
		case !tmpl.IsOfPath(f.path):
			d := firstOf(r.Scope.Own["try_files"], r.Scope.All("root"), []*site.Directive{r.Scope.Directive})
			return answer.Unable(r, d, r.Site.Lacks(d, f.path))
		case isForFile && strings.HasSuffix(known, "/"): // a directory is no file
		case !strings.HasSuffix(f.uri, "/") || names == nil && f.uri == r.URI && !tmpl.IsFixed(f.uri):
			a.Files = append(a.Files, answer.Candidate{Path: f.path})
			a.Notes = append(a.Notes, checkCandidate(r, a, f.uri)...)
		case names == nil && f.uri == r.URI:
		case r.NoDirAt != "" && known == r.Settled(r.NoDirAt)+"/": // an earlier test has let no directory pass
		case f.uri == tmpl.Path+"/" && !tmpl.IsFixed(f.path), request.MayBeDirectory(r, f.uri), request.IsDirectory(r.Settled(f.path)):
			a = addDirectory(r, a, strings.TrimRight(f.uri, "/"), strings.TrimRight(f.path, "/"))
			switch {
			case r.URI == tmpl.Path+"/" && !r.IsIndex: // Needed by: location / { rewrite [^/]$ $uri/ break; }
				a.Notes = append(a.Notes, site.Note(r.Cause, "a directory gets a redirect to its final slash, which nginx adds without one: let this line redirect too"))
			case !strings.Contains(f.name, "$") && len(f.name) > 1 && r.Scope.Alias() == nil && !r.IsIndex: // Needed by: root /usr; try_files $uri /share/ =404;
				a.Notes = append(a.Notes, site.Note(r.Scope.Own["try_files"][0], "the index of "+f.name+" is sent, where nginx redirects there: name the index file in the candidate"))
			case r.URI == tmpl.Path && r.Query != tmpl.Query && r.Cause.Name == "set" && !r.IsIndex: // Needed by: set $args a=1;
				a.Notes = append(a.Notes, site.Note(r.Cause, "the new query is lost where a directory is redirected to its final slash: remove the line if only files are sent here"))
			case tmpl.IsFixed(f.uri), r.IsIndex, tmpl.JoinFile(f.uri, "") == tmpl.Path+"/":
			case names == nil, tmpl.JoinFile(f.uri, "") == r.URI+"/":
				a.Notes = append(a.Notes, request.CheckDirectoryAtNewPath(r)...)
			case r.Scope.Alias() == nil: // Needed by: try_files /old$uri/ =404;
				a.Notes = append(a.Notes, site.Note(r.Scope.Own["try_files"][0], "Rondel adds a missing final slash to the request's path, but nginx redirects to "+f.name+": name the index file in the candidate"))
			}
		}
	}
	if d := r.Scope.Last("root"); d != nil && !strings.HasPrefix(r.Expand(d.Arg(0)), "/") {
		a.Notes = append(a.Notes, site.Remark(d, "the path is taken to be below "+request.PrefixDir))
	}
	checkErrorPages(r, &a, "")
	return a
}

func firstOf(lists ...[]*site.Directive) *site.Directive { return slices.Concat(lists...)[0] }

// checkCandidate reports if the route for a file's path has a say in it, although its location has none. That path is a
// candidate of try_files, or comes from "rewrite … break".
func checkCandidate(r request.Request, a answer.Answer, uri string) []draft.Note {
	isRewritten := uri == r.URI && uri != tmpl.Path && r.Broken
	if uri == r.URI && !isRewritten || r.IsIndex || r.Scope.Alias() != nil || !strings.HasPrefix(r.Lead(uri), "/") {
		return nil
	}
	if !isRewritten {
		r.Cause = r.Scope.Own["try_files"][0]
	}
	r.URI, r.IsIndex, r.OnlyFiles, r.Broken, r.Bypassed = uri, true, true, false, nil
	found := slices.DeleteFunc(locate(r), func(o answer.Answer) bool { return o.IsOnlyForNewPath })
	if line := rulesForCandidate(r, a, found); line > 0 && !isRewritten { // checkTarget has those of a rewrite
		return []draft.Note{site.Note(r.Cause, fmt.Sprintf("requests may be rejected: the rules of line %d also hold for a candidate"+addException, line))}
	}
	line, file := answer.HeadersForCandidate(r, a, found), "a file"
	if line == 0 {
		return nil
	}
	needsIndex := strings.HasPrefix(uri, tmpl.Path) // such a candidate borrows headers only if it is named like an index
	if needsIndex {
		file = "an index file"
	}
	n := site.Note(r.Cause, fmt.Sprintf("%s that this line finds also gets the headers of line %d: give both locations the same add_header and expires lines", file, line))
	n.NeedsIndex = needsIndex
	return []draft.Note{n}
}

// rulesForCandidate returns the line of another location that may reject a candidate, or 0. found has the answers for its path.
// Needed by: location / { try_files $uri.html =404; } location = /a.html { deny all; }
func rulesForCandidate(r request.Request, a answer.Answer, found []answer.Answer) int {
	paths := r.Paths()
	for _, l := range slices.Concat(r.Server.Locations, r.Server.Regexes) { // "$uri.html" may be what one of them protects
		isNamed := strings.HasPrefix(r.URI, tmpl.Path+".") && (l.Exact && paths.Matches(l.Path) || l.Regex != nil && r.Patterns.Covers(paths, l.Regex))
		if isNamed && l != r.Scope.Location() && hasStricterRules(r, l, a.Guards) {
			return l.Directive.Line
		}
	}
	for _, o := range found { // a rule may hold only under a condition
		if o.Pattern == found[len(found)-1].Pattern && (o.Status >= 400 || !a.Include(o.Guards)) && o.From.Location() != r.Scope.Location() {
			return o.At.Line
		}
	}
	return 0
}
