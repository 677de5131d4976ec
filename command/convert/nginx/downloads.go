package nginx

import (
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/command/convert/draft"
	"github.com/rondel-project/rondel/command/convert/pattern"
)

// prefixAndRest matches an expression such as "^/files/(.*)$". An application sends that prefix first, even if the "^" is missing.
var prefixAndRest = regexp.MustCompile(`^\^?(/[\w/-]*/)\(\.[*+]\)\$?$`)

// downloadPrefix returns the prefix of a location that is a directory for X-Accel-Redirect, or "" for another location.
func (l *scope) downloadPrefix() string {
	tries, root := l.own["try_files"], l.last("root")
	triesOwnPath := tries == nil || slices.Equal(tries[0].Args, []string{"$uri", "=404"}) || slices.Equal(tries[0].Args, []string{"$uri", "$uri/", "=404"})
	sendsOwnFile := l.handler == nil && len(l.script.steps) == 0 && triesOwnPath
	if l.own["internal"] == nil || l.exact || root == nil || !sendsOwnFile {
		return ""
	}
	dir, hasCapture := strings.CutSuffix(root.Arg(0), "/$1")
	switch {
	case strings.Contains(dir, "$"):
		return ""
	case l.re == nil && !hasCapture:
		return l.path
	case l.alias() != l, tries != nil: // the capture would not be the file's whole name in the directory
		return ""
	}
	if found := prefixAndRest.FindStringSubmatch(l.re.Text()); found != nil && hasCapture {
		return found[1]
	}
	return ""
}

// neverSent matches the paths of the files that no route sends.
var neverSent = pattern.Must(`/[.]|[.]php(/|$)`)

// rivalsOf returns the other locations that nginx may choose for a download below a location's prefix.
func rivalsOf(patterns *pattern.Comparer, l *scope) (rivals []*scope) {
	prefix := strings.TrimSuffix(l.downloadPrefix(), "/") + "/"
	around, regexes := l.server.descend(prefix, false)
	if own := slices.Index(regexes, l); own >= 0 {
		regexes = slices.Concat(regexes[:own], l.regexes)
	} else if l.re != nil {
		return []*scope{around}
	}
	for _, o := range regexes {
		if below := patterns.Prefix(prefix); patterns.Overlap(below, o.re) && !patterns.Covers(neverSent, below, o.re) {
			rivals = append(rivals, o)
		}
	}
	for _, o := range l.server.locations {
		if o != l && strings.HasPrefix(o.path, prefix) {
			rivals = append(rivals, o)
		}
	}
	return rivals
}

// downloadDirectory is an entry of the option accel_redirect.
type downloadDirectory struct {
	location *scope
	rivals   []*scope
	lostTo   *scope // the location or a rival, because of whose rules a route lacks the entry
}

// downloadDirectories returns those of a server.
func (c *conversion) downloadDirectories(s *server) []*downloadDirectory {
	found := c.findingsOf(s)
	if found.downloads == nil {
		found.downloads = []*downloadDirectory{}
		for _, l := range s.internals {
			if l.downloadPrefix() != "" {
				found.downloads = append(found.downloads, &downloadDirectory{location: l, rivals: rivalsOf(c.patterns, l)})
			}
		}
	}
	return found.downloads
}

// accelRedirects returns the option accel_redirect. The proxy applies no rules to a download, so it lacks a directory in which nginx may reject one.
// That is recorded for reportRivals.
func accelRedirects(r request, passed draft.Guards) map[string]string {
	dirs := map[string]string{}
	restricts := func(l *scope) bool { return hasStricterRules(r, l, passed) }
	for _, d := range r.conv.downloadDirectories(r.server) {
		all := append([]*scope{d.location}, d.rivals...)
		if i := slices.IndexFunc(all, restricts); i >= 0 {
			d.lostTo = all[i]
			continue
		}
		download := r.set("1", "")
		download.scope, download.uri = d.location, d.location.downloadPrefix()
		_, dir := download.file()
		dirs[strings.TrimSuffix(download.uri, "/")+"/"] = path.Clean(dir)
	}
	return dirs
}

// reportRivals reports the downloads that nginx may reject, or give another location. It must be called after all requests have been followed.
func (c *conversion) reportRivals(s *server) {
	const remedy = ": if that is not meant, write this location with ^~ and a prefix"
	found := c.findingsOf(s)
	for _, d := range found.downloads {
		// A prefix within a prefix gets its own entry, and the longest counts in the option as it does in nginx.
		isUnlisted := func(l *scope) bool { return d.location.re != nil || l.re != nil || l.downloadPrefix() == "" }
		var text string
		switch i := slices.IndexFunc(d.rivals, isUnlisted); {
		case d.lostTo == d.location && d.location.refusesAll(): // nginx sends no download either
			continue
		case d.lostTo == d.location:
			text = "X-Accel-Redirect cannot lead here from a location that lacks the access rules of this one, because Rondel applies none to a download: give both the same rules"
		case d.lostTo != nil && d.lostTo.re == nil:
			text = fmt.Sprintf("X-Accel-Redirect cannot lead here, because line %d may reject a download: if that is not meant, give that location a path outside this one", d.lostTo.d.Line)
		case d.lostTo != nil:
			text = fmt.Sprintf("X-Accel-Redirect cannot lead here, because line %d may reject a download", d.lostTo.d.Line) + remedy
		case i >= 0:
			text = fmt.Sprintf("all downloads come from here, although nginx gives some the location of line %d", d.rivals[i].d.Line) + remedy
		default:
			continue
		}
		n := note(d.location.d, text)
		n.Minor = found.entered[d.location] // the location is then likely to be only for a rewrite
		c.log.Add(n)
	}
}
