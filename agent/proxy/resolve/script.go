package resolve

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/agent/proxy/fastcgi"
	"github.com/rondel-project/rondel/agent/proxy/files"
	"github.com/rondel-project/rondel/agent/proxy/route"
)

// A call is the name of a script below the root, followed by its PATH_INFO. Only the agent beside a FastCGI instance knows
// for certain which one a request makes. That agent runs no call that the proxy has not named to it, and reports it instead.

// FileMark comes before the name of a script's file, where it stands among calls.
const FileMark = fastcgi.FileMark

// findScript adds the call that the request would make on this machine, which is nearly always the real one.
func (r *Request) findScript(t *Target) error {
	scripts := r.Route.FastCGI.Scripts
	if t.Candidate != nil || len(scripts) == 1 || !r.Site.HasRules() {
		return nil
	}
	path := string(route.CleanPath(t.Path))
	// The disk could add nothing to a listed script, except that hide is only for one that exists.
	if r.Route.FastCGI.Lists(path) && len(r.pathInfos(path)) == 0 && !r.Client.MayHide(path) {
		r.addCall(t, path, "")
		return nil
	}
	script, known := fastcgi.ScriptOf(r.Route.Route, path, r.MayWait)
	switch {
	case !known:
		return ErrWouldBlock
	case script == "" || script == scripts[0]:
	case strings.HasPrefix(path, script), strings.HasSuffix(path, "/"): // a directory without its slash is redirected
		r.addCall(t, script, pathInfoAfter(script, t))
	}
	return nil
}

// ChosenScript returns the script that the route runs for a request which does not name it: a directory's index, a candidate, or
// the target of a rewrite. Otherwise it returns "", also where the first script gets the request because it names no other.
func (r *Request) ChosenScript(t *Target) (string, error) {
	if !r.Service.FastCGI {
		return "", nil
	}
	path := route.CleanPath(t.Path)
	if t.Rewritten == nil && !bytes.HasSuffix(path, []byte("/")) {
		return "", nil
	}
	script, known := fastcgi.ScriptOf(r.Route.Route, string(path), r.MayWait)
	switch {
	case !known:
		return "", ErrWouldBlock
	case t.Rewritten == nil && bytes.HasPrefix(path, []byte(script)): // the slash is in its PATH_INFO
		return "", nil
	}
	return script, nil
}

// Reported returns a target like t, with the calls that the agent beside an instance has reported for it. They are escaped,
// and do not say where PATH_INFO begins, so each way to divide them counts. The name of a file alone becomes a place
// that has only Linked, by which no client can ask for it.
func (r *Request) Reported(t *Target, calls []string) Target {
	reported := Target{Path: t.Path, Query: t.Query, Candidate: t.Candidate, IsFixed: t.IsFixed}
	infos := r.pathInfos(string(route.CleanPath(t.Path)))
	if t.Candidate == nil && t.Rewritten != nil { // this machine may lack the script that the request names
		infos = append(infos, r.pathInfos(string(route.CleanPath(r.HTTP.Path)))...)
	}
	for _, escaped := range calls {
		call, before := string(route.CleanPath([]byte(escaped))), len(reported.Places)
		if strings.HasPrefix(escaped, FileMark+"/") {
			reported.Places = append(reported.Places, Place{Place: files.Place{Linked: call}, Route: r.Route.Entry})
			continue
		}
		for _, info := range infos {
			if script, ok := strings.CutSuffix(call, info); ok && script != "" {
				r.addCall(&reported, script, info)
				reported.Places[len(reported.Places)-1].IsUnlikely = len(reported.Places) > before+1
			}
		}
		if len(reported.Places) == before {
			r.addCall(&reported, call, "")
		}
	}
	return reported
}

func (r *Request) addCall(t *Target, script, pathInfo string) {
	isCallOf := func(sent []byte) bool {
		path := string(route.CleanPath(sent))
		index, ok := strings.CutPrefix(script+pathInfo, path)
		return ok && (index == "" || strings.HasSuffix(path, "/") && slices.Contains(route.Indexes(r.Route.Files.Index), index))
	}
	p, isFinal := files.Place{Real: script}, isCallOf(t.Path)
	if isFinal || isCallOf(r.HTTP.Path) { // otherwise a link has led there
		p.Name = script
	}
	place := NewPlace(r.Site, r.Route.Entry, p, p.Name)
	place.IsScript, place.PathInfo, place.IsFixed = true, pathInfo, isFinal && r.isFixed(t)
	if t.Candidate == nil && !r.Route.StripPrefix { // the path itself has named it
		place.addMapping(route.Mapping{})
	}
	t.Places = append(t.Places, place)
}

// pathInfos returns what follows each script that a cleaned path may begin with.
func (r *Request) pathInfos(path string) (list []string) {
	for end := range r.Route.FastCGI.ScriptsIn(path) {
		if end < len(path) {
			list = append(list, path[end:])
		}
	}
	return list
}

// Scripts are the routes with scripts that are not PHP files by their names. No route serves their source.
type Scripts []*route.Route

// Filter returns one that rejects the source of scripts below a route's root.
func (all Scripts) Filter(r *route.Route) files.Filter {
	return func(p files.Place) bool {
		if p.Path == "" { // where this machine would have it
			p.Path = filepath.Join(r.Files.Root, p.Real)
		}
		return !r.FastCGI.NamesScript(p.Name) && !r.FastCGI.NamesScript(p.Real) && all.IsNoScript(p)
	}
}

// IsNoScript reports whether no route runs a file. Routes may share a directory.
func (all Scripts) IsNoScript(p files.Place) bool {
	for _, r := range all {
		for i := range len(p.Path) {
			if p.Path[i] == '/' && r.FastCGI.NamesScript(p.Path[i:]) && isSameFile(p.Path[:i+1], r.Files.Root) {
				return false
			}
		}
	}
	return true
}

func isSameFile(a, b string) bool {
	first, errA := os.Stat(a)
	second, errB := os.Stat(b)
	return filepath.Clean(a) == filepath.Clean(b) || errA == nil && errB == nil && os.SameFile(first, second)
}
