package resolve

import (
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

// findScript adds the call that the request would make on this machine, which is nearly always the real one.
func (r *Request) findScript(t *Target) error {
	scripts := r.Route.FastCGI.Scripts
	if t.Candidate != nil || len(scripts) == 1 || !r.Site.HasRules() {
		return nil
	}
	path := string(route.CleanPath(t.Path))
	if r.Route.FastCGI.Lists(path) && len(r.pathInfos(path)) == 0 { // the disk could add nothing
		r.addCall(t, path)
		return nil
	}
	script, known := fastcgi.ScriptOf(r.Route.Files.Root, scripts, path, r.MayWait)
	switch {
	case !known:
		return ErrWouldBlock
	case script == "" || script == scripts[0]:
	case strings.HasPrefix(path, script):
		r.addCall(t, path)
	case strings.HasSuffix(path, "/"): // otherwise the request is redirected
		r.addCall(t, script)
	}
	return nil
}

// Reported returns a target like t, with the calls that the agent beside an instance has reported for it. They are escaped.
func (r *Request) Reported(t *Target, calls []string) Target {
	reported := Target{Path: t.Path, Query: t.Query, Candidate: t.Candidate, IsFixed: t.IsFixed}
	for _, call := range calls {
		r.addCall(&reported, string(route.CleanPath([]byte(call))))
	}
	return reported
}

// addCall adds a place for each way to divide a call into a script and PATH_INFO.
func (r *Request) addCall(t *Target, call string) {
	final, asked := string(route.CleanPath(t.Path)), string(route.CleanPath(r.HTTP.Path))
	isCallOf := func(path string) bool {
		index, ok := strings.CutPrefix(call, path)
		return ok && (index == "" || strings.HasSuffix(path, "/") && slices.Contains(fastcgi.Indexes[:], index))
	}
	add := func(script string) {
		p := files.Place{Real: script}
		if isCallOf(final) || isCallOf(asked) { // otherwise a link has led there
			p.Name = script
		}
		place := NewPlace(r.Site, r.Route.Entry, p, p.Name)
		place.IsScript, place.PathInfo, place.IsFixed = true, call[len(script):], isCallOf(final) && r.isFixed(t)
		if t.Candidate == nil && !r.Route.StripPrefix { // the path itself has named it
			place.addMapping(route.Mapping{})
		}
		t.Places = append(t.Places, place)
	}
	before, infos := len(t.Places), r.pathInfos(final)
	if t.Candidate == nil && asked != final { // this machine may lack the script that the request names
		infos = append(infos, r.pathInfos(asked)...)
	}
	for _, info := range infos {
		if script, ok := strings.CutSuffix(call, info); ok && script != "" {
			add(script)
		}
	}
	if len(t.Places) == before {
		add(call)
	}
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
