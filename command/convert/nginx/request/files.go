package request

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/command/convert/nginx/site"
	"github.com/rondel-project/rondel/command/convert/nginx/tmpl"
	"github.com/rondel-project/rondel/command/convert/pattern"
)

// PrefixDir is what relative roots begin with in the packages of Debian and others.
const PrefixDir = "/usr/share/nginx/"

// Root returns the root or alias in force. An alias keeps its final slash.
func (r Request) Root() string {
	d := r.Scope.Last("root")
	if d == nil {
		return PrefixDir + "html"
	}
	dir := r.Expand(d.Arg(0))
	if !strings.HasPrefix(dir, "/") {
		dir = PrefixDir + dir
	}
	if d.Name == "alias" && strings.HasSuffix(dir, "/") {
		return strings.TrimSuffix(path.Clean(dir), "/") + "/"
	}
	return strings.TrimSuffix(path.Clean(dir), "/")
}

// RootKeepsSlash reports whether a name can follow nginx's root directly. nginx removes only one final slash, and none that a variable has.
func (r Request) RootKeepsSlash() bool {
	d := r.Scope.Last("root")
	if d == nil || d.Name != "root" {
		return false
	}
	dir := r.Expand(strings.TrimSuffix(d.Arg(0), "/"))
	return dir == "" || strings.HasSuffix(dir, "/")
}

// File returns the file for a request's present path. The request may need another pattern for that.
func (r Request) File() (Request, string) {
	root, rest := r.Root(), r.URI
	if l := r.Scope.Alias(); l != nil && l.Regex != nil {
		rest = ""
	} else if l != nil {
		r, rest = r.After(l.Path)
	}
	return r, tmpl.JoinFile(root, rest)
}

// CandidateOf returns the path and the file that an argument of try_files stands for.
func CandidateOf(r Request, name string) (_ Request, uri, file string) {
	uri = r.Whole(strings.ReplaceAll(r.Expand(name), tmpl.Scheme, r.Listener.Scheme()))
	if l := r.Scope.Alias(); l == nil || l.Regex != nil || !strings.Contains(name, "$") || !strings.HasPrefix(r.Lead(uri), l.Path) {
		return r, uri, tmpl.JoinFile(r.Root(), uri)
	}
	own := r.URI
	r.URI = uri
	r, file = r.File()
	r.URI = own
	return r, uri, file
}

// DownloadDirectory is an entry of the option accel_redirect.
type DownloadDirectory struct {
	Location *site.Scope
	Rivals   []*site.Scope
	LostTo   *site.Scope // the location or a rival, because of whose rules a route lacks the entry
}

func (c *Conversion) DownloadDirectories(s *site.Server) []*DownloadDirectory {
	found := c.FindingsOf(s)
	if found.downloads == nil {
		found.downloads = []*DownloadDirectory{}
		for _, l := range s.Internals {
			if l.DownloadPrefix() != "" {
				found.downloads = append(found.downloads, &DownloadDirectory{Location: l, Rivals: rivalsOf(c.Patterns, l)})
			}
		}
	}
	return found.downloads
}

var neverSent = pattern.Must(`/[.]|[.]php(/|$)`)

// rivalsOf returns the other locations that nginx may choose for a download below a location's prefix.
func rivalsOf(patterns *pattern.Comparer, l *site.Scope) (rivals []*site.Scope) {
	prefix := strings.TrimSuffix(l.DownloadPrefix(), "/") + "/"
	around, regexes := l.Server.Descend(prefix, false)
	if own := slices.Index(regexes, l); own >= 0 {
		regexes = slices.Concat(regexes[:own], l.Regexes)
	} else if l.Regex != nil {
		return []*site.Scope{around}
	}
	for _, o := range regexes {
		if below := patterns.Prefix(prefix); patterns.Overlap(below, o.Regex) && !patterns.Covers(neverSent, below, o.Regex) {
			rivals = append(rivals, o)
		}
	}
	for _, o := range l.Server.Locations {
		if o != l && strings.HasPrefix(o.Path, prefix) {
			rivals = append(rivals, o)
		}
	}
	return rivals
}

// ReportRivals reports the downloads that nginx may reject, or give another location. It must be called after all requests have been followed.
// Needed by: location / { proxy_pass http://app; } location /get/ { internal; deny 10.0.0.1; }
func (c *Conversion) ReportRivals(s *site.Server) {
	const remedy = ": if that is not meant, write this location with ^~ and a prefix"
	found := c.FindingsOf(s)
	for _, d := range found.downloads {
		// A prefix within a prefix gets its own entry, and the longest counts in the option as it does in nginx.
		isUnlisted := func(l *site.Scope) bool { return d.Location.Regex != nil || l.Regex != nil || l.DownloadPrefix() == "" }
		var text string
		switch i := slices.IndexFunc(d.Rivals, isUnlisted); {
		case d.LostTo == d.Location && d.Location.RefusesAll(): // nginx sends no download either
			continue
		case d.LostTo == d.Location:
			text = "X-Accel-Redirect cannot lead here from a location that lacks the access rules of this one, because Rondel applies none to a download: give both the same rules"
		case d.LostTo != nil && d.LostTo.Regex == nil:
			text = fmt.Sprintf("X-Accel-Redirect cannot lead here, because line %d may reject a download: if that is not meant, give that location a path outside this one", d.LostTo.Directive.Line)
		case d.LostTo != nil:
			text = fmt.Sprintf("X-Accel-Redirect cannot lead here, because line %d may reject a download", d.LostTo.Directive.Line) + remedy
		case i >= 0:
			text = fmt.Sprintf("all downloads come from here, although nginx gives some the location of line %d", d.Rivals[i].Directive.Line) + remedy
		default:
			continue
		}
		n := site.Note(d.Location.Directive, text)
		n.Minor = found.Entered[d.Location] // the location is then likely to be only for a rewrite
		c.Log.Add(n)
	}
}
