package answer

import (
	"fmt"
	"os"
	"path"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/command/convert/draft"
	"github.com/rondel-project/rondel/command/convert/nginx/request"
	"github.com/rondel-project/rondel/command/convert/nginx/site"
	"github.com/rondel-project/rondel/command/convert/nginx/tmpl"
)

// NoIndex is the option index of a route whose directories only get their final slash.
var NoIndex = []string{draft.NoIndex}

// FollowIndex adds what the location of an index does to it.
func FollowIndex(r request.Request, a Answer, d *site.Directive, uri, name string, answers []Answer) Answer {
	isMisnamed := slices.ContainsFunc(answers, func(index Answer) bool { return hasOtherName(r, index) })
	runs := func(index Answer) bool {
		return index.Scripts != nil && !isMisnamed && !getsOtherScript(r, uri, name, index)
	}
	// A route that runs any index.php lists "/index.php" first, and the rules of other routes do not hold for the first script.
	mayBeFirstScript := name == "index.php" && (r.TopDirectory(uri) == "" || r.Scope.Alias() != nil)
	// Needed by: index index.php; location = /index.php { return 302 /; } location ~ \.php$ { fastcgi_pass unix:/s; }
	if n := len(answers); mayBeFirstScript && n > 1 && !AreAlike(answers[0].Status, 403) && !runs(answers[0]) && runs(answers[n-1]) {
		const text = "no directory gets index.php as its index, because line %d does not run the topmost one: link to the scripts by their names, or give each directory an exact route"
		a.Notes = append(a.Notes, site.Note(d, fmt.Sprintf(text, answers[0].At.Line)))
		return a
	}
	for i, index := range answers {
		a.Notes = append(a.Notes, checkPreferredFiles(r, index, name)...)
		runsItself, isSent := runs(index), index.Status == 0 && index.Service == ""
		switch {
		// Needed by: location /a/ { rewrite ^/a/(\w+\.html)$ /b/$1 last; }
		case isSent && len(index.Files) > 0 && (index.IsRewritten || !strings.HasSuffix(index.Files[0].Path, name)):
			a.Notes = append(a.Notes, IndexNote(r, d, uri, name+" is sent itself, although nginx rewrites its path: name the other file in index"))
		case index.From.Location() == r.Scope.Location() && (index.Status == 0 || index.Status == NotKept):
			// It stays in its location. NotKept says only that its path has no route of its own, as with two captures in an alias.
		case isSent && TriesOthersFirst(index.From, name):
			a.Notes = append(a.Notes, IndexNote(r, d, uri, fmt.Sprintf("%s is sent itself, although line %d tries other files: give the directory an exact route with those candidates", name, index.At.Line)))
		case isSent && index.From.Last("internal") != nil: // Needed by: location = /index.html { internal; }
			a.Notes = append(a.Notes, IndexNote(r, d, uri, fmt.Sprintf("a directory with %s gets 404, because line %d is internal: remove that route if clients may request the file", name, index.At.Line)))
		case index.Status == 403 || index.Status == 404:
			a.Notes = append(a.Notes, DoubtsOf(index, name+" may count as missing")...)
			if name == "index.php" && i == 0 { // rules do not hold for the first script
				if answers[len(answers)-1].Scripts != nil {
					a.Notes = append(a.Notes, site.Note(d, fmt.Sprintf("no directory gets index.php as its index, because line %d rejects one of them: link to the other scripts by their names", index.At.Line)))
				}
				return a
			}
		// Needed by: index index.php; location /a/ { alias /b/; } location ~ \.php$ { fastcgi_pass unix:/s; }
		case runsItself && r.Scope.Alias() != nil && index.From.Alias() != r.Scope.Alias() && !index.runsIn(a.Dir):
			if i == 0 {
				n := site.Note(r.Scope.Last("root"), fmt.Sprintf("%s is no index in this alias, because nginx would find it here but run the script that line %d names in its own root: if it should run, put a location for scripts within this one", name, index.At.Line))
				_, err := os.Stat(path.Join(a.Dir, name))
				n.Minor = err != nil
				a.Notes = append(a.Notes, n)
			}
		case runsItself:
			// The expression that takes the top directory's script comes first for those below it too.
			if top := answers[0]; top.Scripts != nil && top.Base != index.Base && top.From.Location().Regex != nil {
				top.Guards = index.Guards
				index = top
			}
			// A wildcard matches only scripts that exist.
			isOnePath := r.Exact && r.Zone != "/"
			mayBeMissing := isOnePath && (!strings.HasSuffix(r.Zone, "/") || r.HasFallback() || index.LocationRoot != a.LocationRoot) || r.GoesOnAfterNewPath()
			isSameKind := func(script string) bool { return path.Ext(script) == path.Ext(name) } // index.html may be a script's PATH_INFO
			if last := answers[len(answers)-1]; slices.ContainsFunc(last.Scripts, isSameKind) && (!tmpl.IsFixed(r.Settled(last.Files[0].Path)) || mayBeMissing) {
				index.Scripts = []string{"/index.php", "/**/" + name}
			}
			a.Notes = append(a.Notes, index.Notes...)
			a = mergeAnswers(r, d, a, index)
		case strings.HasSuffix(name, ".php") && (!isSent || index.Dir != a.Dir):
			a.Notes = append(a.Notes, site.Note(d, fmt.Sprintf("a directory may get 404 instead of its %s, which nginx gives the location of line %d: %s", name, index.At.Line, r.OrMountedForm("link to the script by its name, or give the directory an exact route"))))
		case !isSent || index.Dir != a.Dir:
			a.Notes = append(a.Notes, IndexNote(r, d, uri, fmt.Sprintf("%s is sent as a file of this location, although nginx gives it that of line %d: give the directory an exact route like that location", name, index.At.Line)))
			if a.IsRewritten { // the proxy would apply those rules only to the client's own path
				a = addGuards(r, d, a, index)
			}
		default:
			if l := index.From.Location(); l.Exact || l.Regex != nil { // the rules of its route hold for the file anyway
				index.Guards = a.Guards
			}
			a = mergeAnswers(r, d, a, index)
		}
	}
	return a
}

// getsOtherScript reports whether nginx leads an index on to another script, as by a rewrite, an error page or a fixed SCRIPT_FILENAME.
// Needed by: index index.php; location ~ \.php$ { fastcgi_param SCRIPT_FILENAME /r/a.php; fastcgi_pass unix:/s; }
func getsOtherScript(r request.Request, uri, name string, index Answer) bool {
	own := r.TopDirectory(uri) + "/" + name
	if !tmpl.IsFixed(own) || !tmpl.IsFixed(index.URI) {
		return false
	}
	switch script := index.Files[0]; {
	case index.URI != own:
		return true
	case !script.IsScript, !tmpl.IsFixed(script.Path):
		return false
	case r.Scope.Alias() != nil: // the directory has another name there
		return path.Base(script.Path) != path.Base(name)
	default:
		return !strings.HasSuffix(own, script.Path)
	}
}

// TriesOthersFirst reports whether a scope's try_files lacks the file of this name that a request asks for, or has another one before it.
// Needed by: location = /index.html { try_files /a.html =404; }
func TriesOthersFirst(s *site.Scope, name string) bool {
	tries := s.Own["try_files"]
	if tries == nil {
		return false
	}
	for _, arg := range tries[0].Args {
		if arg == "$uri" || arg == s.Path && strings.HasSuffix(arg, name) {
			return false
		}
		if !strings.HasPrefix(arg, "$uri") { // checkPreferredFiles has names such as "index.html.en"
			break
		}
	}
	return true
}

// Needed by: location ~ \.html$ { try_files $uri.en $uri =404; } (with both files in the root)
func checkPreferredFiles(r request.Request, index Answer, name string) (notes []draft.Note) {
	tries := index.From.Own["try_files"]
	if tries == nil {
		return nil
	}
	names, _ := r.Scope.Indexes()
	for _, arg := range tries[0].Args {
		ending, ok := strings.CutPrefix(arg, "$uri")
		if !ok || ending == "" {
			break
		}
		if slices.Contains(names[:slices.Index(names, name)], name+ending) {
			continue
		}
		hasBoth := func(d request.Directory) bool {
			return site.IsRegular(d.OnDisk+"/"+name+ending) && site.IsRegular(d.OnDisk+"/"+name)
		}
		if dir, _ := r.FindDirectory(hasBoth); dir != "" {
			notes = append(notes, site.Note(tries[0], dir+" gets "+name+", where nginx prefers "+name+ending+": name that file first in index"))
		}
	}
	return notes
}

// IsRewrittenToInternal reports whether a rewrite has led to a file that clients cannot request themselves.
// Needed by: location /a/ { rewrite ^/a/in /b last; } location / { internal; try_files $uri =404; }
func (a Answer) IsRewrittenToInternal() bool {
	return a.IsRewritten && a.Status == 0 && a.Service == "" && a.From.Last("internal") != nil
}

// DoubtsOf returns the notes of an index that is denied although nginx may send it, with another beginning.
func DoubtsOf(index Answer, outcome string) (notes []draft.Note) {
	for _, n := range index.Notes {
		if why, isDenied := strings.CutPrefix(n.Text, "requests are denied"); isDenied {
			n.Text = outcome + why
			notes = append(notes, n)
		}
	}
	return notes
}

// ByIndexConditions answers the requests for which an index has another answer than usual, and then the others.
// Needed by: location ~ \.html$ { if ($arg_a) { return 302 /a; } }
func ByIndexConditions(r request.Request, respond Way) (answers []Answer) {
	usual, seen := respond(r), map[string]bool{}
	for _, a := range usual {
		for _, when := range a.IndexConditions {
			if key := draft.Key(when); !seen[key] && !r.IsIndex {
				narrow := r
				narrow.When, seen[key] = when, true
				if own := respond(narrow); own != nil {
					answers, r.Taken = append(answers, own...), r.Taken.With(when)
				}
			}
		}
	}
	return append(answers, usual...)
}

// CheckIndexLocations reports the locations that take the index of only some directories, but not those directories
// themselves. A route treats all its directories alike.
// Needed by: location ~ ^/docs/[a-z] { return 204; }
func CheckIndexLocations(r request.Request, d *site.Directive, name string, answers []Answer) (notes []draft.Note) {
	for _, index := range answers {
		for _, l := range index.OtherLocations {
			top := answers[0]
			if isFollowed := l == top.From.Location() && (top.Scripts == nil) == (index.Scripts == nil); isFollowed { // by FollowIndex
				continue
			}
			notes = append(notes, indexLocationNote(r, d, l, name, index.URI))
		}
	}
	return notes
}

// indexLocationNote says that an index does not get its location. That is only advice if each directory with such an index can get a zone.
func indexLocationNote(r request.Request, d *site.Directive, l *site.Scope, name, uri string) draft.Note {
	dir, isSearched := "", false
	if uri == tmpl.Path+"/"+name {
		paths := site.PatternOf(r.Patterns, l)
		dir, isSearched = separateDirectories(r, func(dir, index string) bool { return index == name && paths.Matches(dir+name) })
	}
	if dir != "" {
		return site.Note(d, fmt.Sprintf("nginx gives the index of %s the location of line %d, and Rondel does not: give each such directory an exact route like that location", dir, l.Directive.Line))
	}
	if isSearched {
		return site.Remark(d, fmt.Sprintf("nginx may give a directory's index the location of line %d, which needs a route for that directory: convert again if you add one", l.Directive.Line))
	}
	return site.Note(d, fmt.Sprintf("nginx may give a directory's index the location of line %d, and Rondel does not: if the site has such a directory, give it an exact route like that location", l.Directive.Line))
}

// separateDirectories gives a zone of its own to each directory of these requests whose index has a name that passes a test. There,
// the converter knows the index's whole path. If that is not possible, it adds none and returns one such directory.
// It reports whether it could search the whole root on this machine.
func separateDirectories(r request.Request, passes func(dir, name string) bool) (left string, isSearched bool) {
	const few = 8
	var dirs []string
	left, isSearched = r.FindDirectory(func(dir request.Directory) bool {
		own := dir.Path + "/"
		if !strings.HasPrefix(own, r.Zone) || r.Exact && own != r.Zone || !r.Pattern.Matches(own) || r.LeavesToLongerZone(own) {
			return false
		}
		if name := r.Scope.IndexIn(dir.OnDisk); name == "" || !passes(own, name) {
			return false
		}
		dirs = append(dirs, own)
		return r.Exact || !site.IsPlain(own) || len(dirs) > few || r.Found.IndexZones+len(dirs) > request.MaxIndexZones
	})
	if left != "" {
		return left, isSearched
	}
	for _, dir := range dirs {
		if r.Found.AddExactZone(dir) {
			r.Found.IndexZones++
		}
	}
	return "", isSearched
}

// IndexNote returns a message about the index of a path. It is only advice if each directory of these requests that has an index can get a zone,
// or if a new path names no such directory.
func IndexNote(r request.Request, d *site.Directive, uri, text string) draft.Note {
	n := site.Note(d, text)
	if uri == tmpl.Path {
		dir, isSearched := separateDirectories(r, func(string, string) bool { return true })
		n.Minor = dir == "" && isSearched
	} else if r.URI = uri; !r.MayHaveTwoSlashes() { // no name on the disk has those
		paths := r.TextsOf(uri + "/")
		dir, isSearched := r.FindDirectory(func(dir request.Directory) bool {
			return paths.Matches(dir.Path+"/") && r.Scope.IndexIn(dir.OnDisk) != ""
		})
		n.Minor = dir == "" && isSearched
	}
	return n
}

// AddBarrier keeps a name in the option index although the route never sends or runs it. nginx stops at the first name that
// exists, even if it then rejects the request. So does the proxy: it treats the directory of PHP source that does not run as
// missing, and rejects another file by the rule for its name. If that would not work, AddBarrier reports it and returns false.
// Needed by: index a.html b.htm; location ~ \.html$ { deny all; }
func AddBarrier(a *Answer, d *site.Directive, name string, answers []Answer) bool {
	isOpen := !strings.HasSuffix(name, ".php") && slices.ContainsFunc(answers, rejectsDirectories)
	if isOpen || strings.Contains(name, "/") || strings.HasPrefix(name, ".") {
		a.Notes = append(a.Notes, LaterIndexNote(d, name))
		return false
	}
	a.IndexNames, a.Barriers = site.Unique(append(a.IndexNames, name)), append(slices.Clip(a.Barriers), name)
	return true
}

// rejectsDirectories reports whether an index is rejected by more than a rule for its name. Such a rule may be only a default
// for the route of its directory, and then the proxy would send the file.
// Needed by: index a.html b.htm; location /a/ { deny all; } location ~ ^/a/\d/$ { }
func rejectsDirectories(index Answer) bool {
	l := index.From.Location()
	return !l.Exact && (l.Regex == nil || index.Patterns.Overlap(l.Regex, site.OrdinaryDirectory))
}

func LaterIndexNote(d *site.Directive, name string) draft.Note {
	return site.Note(d, name+" and later names count as missing, since nginx may reject a directory that has "+name+": remove it from index to use the later names")
}

// MayRunAsIndex reports whether one of the scripts has this name, in a directory that requests may name. The route's fallback
// does not count, because a directory without an index gets that anyway.
func (a *Answer) MayRunAsIndex(name string) bool {
	isMoved := slices.ContainsFunc(a.Files, func(f Candidate) bool { return f.IsDirectory() && f.Path != a.Dir+tmpl.Path+"/" })
	return slices.ContainsFunc(a.Scripts, func(script string) bool {
		dir, file := path.Split(script)
		matches, _ := path.Match(file, name) // an invalid pattern runs nothing
		isFallback := slices.ContainsFunc(a.Files, func(f Candidate) bool { return f.IsScript && f.Path == script })
		return matches && !isFallback && (isMoved || strings.Contains(dir, "*") || strings.HasPrefix(dir, a.Zone))
	})
}

// hasIndexNames reports whether the option index matters to an answer. It does not if all its directories lack their final slashes.
func (a Answer) hasIndexNames() bool {
	return a.IndexNames != nil && slices.ContainsFunc(a.Files, Candidate.IsDirectory)
}

func withoutDirectories(files []Candidate) []Candidate {
	return slices.DeleteFunc(slices.Clone(files), Candidate.IsDirectory)
}

// HasDirectoryAtOwnPath reports whether this machine has the directory that the clients' own paths are in. Only that can have an index.
func (a Answer) HasDirectoryAtOwnPath() bool {
	lead := request.Request{Zone: a.Zone, Pattern: a.Pattern}.Lead(tmpl.Path)
	return request.IsDirectory(tmpl.FixedDir(a.Dir + lead))
}
