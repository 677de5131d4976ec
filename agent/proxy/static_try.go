package proxy

import (
	"bytes"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/agent/proxy/fastcgi"
	"github.com/rondel-project/rondel/agent/proxy/files"
	"github.com/rondel-project/rondel/agent/proxy/route"
)

// candidate is what an element of files.try makes of a request.
type candidate struct {
	name      string // of the file, or "" if it can be none
	script    []byte // the target that runs the file, if it is a script
	isFixed   bool
	needSlash bool // it is a directory's index, and the request lacks the final slash
}

// tryCandidates answers with the first of files.try that exists, or gives the request to it if it is a script. The
// other members are asked only when this machine has no file up to the next candidate that always exists.
func (x *exchange) tryCandidates() verdict {
	parts, isRead := x.partsFor(x.rt), files.IsRead(x.Request) && !x.UpgradePasses()
	s := search{isCandidates: true, askOthers: !x.isPage()}
	x.sought = nil
	for _, template := range x.rt.Files.Try {
		c, known := x.candidateOf(template, parts)
		if !known {
			return wouldBlock
		}
		if c.script != nil || c.isFixed {
			if v := x.serveCandidates(s); v != proceed {
				return v
			}
			s.names = nil
		}
		switch {
		case c.script != nil:
			return x.runCandidate(c)
		case c.name == "" || !isRead:
		case c.isFixed:
			if v := x.serveCandidates(search{names: []string{c.name}, isCandidates: true, askOthers: true, isFixed: true}); v != proceed {
				return v
			}
		default:
			if s.names = append(s.names, c.name); c.needSlash {
				s.needSlash = append(s.needSlash, c.name)
			}
		}
	}
	return x.serveCandidates(s)
}

// candidateOf expands a template. Without mayWait it may not be known whether that gives a script.
func (x *exchange) candidateOf(template string, parts route.Parts) (c candidate, known bool) {
	path, query, hasQuery := bytes.Cut(route.Target(template, parts, string(x.Request.Query)), []byte("?"))
	if route.HasDotSegments(path) { // a capture would leave the candidate's directory
		return candidate{}, true
	}
	written, _, _ := strings.Cut(template, "?")
	clean, isIndex := string(route.CleanPath(path)), strings.HasSuffix(written, "/")
	c.isFixed = route.IsFixed(template)
	c.needSlash = isIndex && !c.isFixed && !strings.HasSuffix(parts.Path, "/")
	if x.pool.mayRunScripts {
		script, known := fastcgi.ScriptOf(x.rt.Files.Root, x.rt.FastCGI.Scripts, clean, x.mayWait)
		if !known {
			return c, false
		}
		isNamed := script != "" && strings.HasPrefix(clean, script)
		if isNamed && clean != script && strings.HasPrefix(template, route.PathPlaceholder) {
			return candidate{}, true // that is the request itself, which comes after all candidates
		}
		if isNamed || script != "" && isIndex {
			if c.needSlash = c.needSlash && !isNamed; !isNamed {
				path = []byte(route.EscapePath([]byte(script)))
			}
			if c.name, c.script = script, path; hasQuery && len(query) > 0 {
				c.script = append(append(bytes.Clone(path), '?'), query...)
			}
			return c, true
		}
	}
	if name := files.Name(clean); isIndex == strings.HasSuffix(clean, "/") && !x.rt.FastCGI.NamesScript(name) {
		c.name = name
	}
	return c, true
}

func (x *exchange) serveCandidates(s search) verdict {
	x.sought = append(x.sought, s.names...)
	switch {
	case len(s.names) == 0, !s.askOthers && x.lacksAll(s.names):
		return proceed
	case !x.mayWait:
		return wouldBlock
	}
	return x.serveFirst(s)
}

// runCandidate makes a script the request's target. The first script is the site itself, and has no rules of its own.
func (x *exchange) runCandidate(c candidate) verdict {
	if c.needSlash {
		if !x.mayWait {
			return wouldBlock
		}
		return answered(x.Answer(addSlash(x.Request.Path, x.Request.Query)))
	}
	path, _, _ := bytes.Cut(c.script, []byte("?"))
	var paths [][]byte
	for _, name := range slices.Compact([]string{c.name, string(route.CleanPath(path))}) { // the second has PATH_INFO
		if name == x.rt.FastCGI.Scripts[0] {
			continue
		}
		for _, public := range x.rt.pathsOf(name) {
			paths = append(paths, []byte(route.EscapePath([]byte(public))))
		}
	}
	v := x.retarget(c.script, c.isFixed, paths...)
	if v == proceed {
		x.Candidate = new(x.rt.MappingOf(x.prefix, c.name))
	}
	return v
}
