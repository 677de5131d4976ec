package proxy

import (
	"bytes"
	"net/http"
	"os"
	"slices"

	"github.com/rondel-project/rondel/agent/proxy/fastcgi"
	"github.com/rondel-project/rondel/agent/proxy/files"
	"github.com/rondel-project/rondel/agent/proxy/header"
	"github.com/rondel-project/rondel/agent/proxy/route"
	"github.com/rondel-project/rondel/agent/telemetry/accesslog"
)

// rewrite gives a request that names no file or script the route's target. It stays in its route, and
// passes the rules of all others that restrict the new path.
func (x *exchange) rewrite() verdict {
	if x.rt.Rewrite == "" || x.Path[0] != '/' || x.Rewritten != nil {
		return proceed
	}
	if x.pool.fastCGI {
		script, known := fastcgi.ScriptOf(x.rt.Files.Root, x.rt.FastCGI.Scripts, string(route.CleanPath(x.Path)), x.mayWait)
		if !known {
			return wouldBlock
		}
		if script != "" {
			return proceed
		}
	}
	target := route.Target(x.rt.Rewrite, x.partsFor(x.rt), string(x.Request.Query))
	path, _, _ := bytes.Cut(target, []byte("?"))
	if route.HasDotSegments(path) { // such as "..;", by which a request could leave the new prefix
		return x.rejectDots()
	}
	return x.retarget(target, route.IsFixed(x.rt.Rewrite), path)
}

// retarget gives the request a new target, and has it pass the rules for the paths at which clients find that.
func (x *exchange) retarget(target []byte, isFixed bool, paths ...[]byte) verdict {
	var guards []*routeEntry
	var aliases []alias
	for _, path := range paths {
		switch {
		case !x.mayWait && x.snap.IsCostly(path):
			return wouldBlock
		case x.snap.IsTooLong(path):
			return x.rejectLength()
		}
		more, names := x.site().GuardsOf(path, &x.rt.Route)
		for _, rt := range more {
			if rt = x.rt.rulesOf(rt); rt != nil && !x.hasPassed(rt) && !slices.Contains(guards, rt) {
				guards = append(guards, rt)
			}
		}
		for _, a := range names {
			aliases = append(aliases, alias{Route: x.rt.rulesOf(a.Route), Path: a.Path})
		}
	}
	if !x.mayWait && len(guards)+len(aliases) > 0 {
		return wouldBlock
	}
	x.Rewritten, x.toOnePath = target, isFixed
	x.Path, _, _ = bytes.Cut(target, []byte("?"))
	return x.pass(guards, slices.DeleteFunc(aliases, func(a alias) bool {
		return a.Route == x.rt && (x.isForEntry() || x.rt.IsMainScript(a.Path)) // of "/index.php/a", "/a" remains
	}))
}

func (x *exchange) rejectDots() verdict {
	return x.finish(accesslog.EndRefused, header.Answer{Status: http.StatusBadRequest, Text: `the path has a segment that is "." or ".."`})
}

// rewritesToFile reports whether the request is about to be rewritten to a file of this machine.
func (x *exchange) rewritesToFile() bool {
	if x.rt.Rewrite == "" || x.Rewritten != nil {
		return false
	}
	path, _, _ := bytes.Cut(route.Target(x.rt.Rewrite, x.partsFor(x.rt), ""), []byte("?"))
	name := files.Name(string(route.CleanPath(path)))
	_, err := os.Stat(x.rt.Files.Root + name)
	return name != "" && err == nil
}

// serveRewritten is serveFile for the path that rewrite has made.
func (x *exchange) serveRewritten() verdict {
	if x.Rewritten == nil || x.Candidate != nil {
		return proceed
	}
	return x.serveNamed()
}
