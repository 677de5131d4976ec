package resolve

import (
	"bytes"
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

// tryCandidates looks for the first of files.try that exists. The other members are asked only when this machine has
// no file up to the next candidate that always exists.
func (r *Request) tryCandidates(t *Target) error {
	s := search{isCandidates: true, askOthers: !r.isPage(t)}
	for _, template := range r.Route.Files.Try {
		c, known := r.candidateOf(template)
		if !known {
			return ErrWouldBlock
		}
		if c.script != nil || c.isFixed {
			if err := r.findCandidates(t, s); err != nil || !t.goesToService() {
				return err
			}
			s.names = nil
		}
		switch {
		case c.script != nil:
			r.chooseScript(t, c)
			return nil
		case c.name == "" || !r.mayGetFile():
		case c.isFixed:
			if err := r.findCandidates(t, search{names: []string{c.name}, isCandidates: true, askOthers: true, isFixed: true}); err != nil || !t.goesToService() {
				return err
			}
		default:
			if s.names = append(s.names, c.name); c.needSlash {
				s.needSlash = append(s.needSlash, c.name)
			}
		}
	}
	return r.findCandidates(t, s)
}

// candidateOf expands a template. Without MayWait it may not be known whether that gives a script.
func (r *Request) candidateOf(template string) (c candidate, known bool) {
	path, query, hasQuery := bytes.Cut(r.expand(template), []byte("?"))
	if route.HasDotSegments(path) { // a capture would leave the candidate's directory
		return candidate{}, true
	}
	written, _, _ := strings.Cut(template, "?")
	clean, isIndex := string(route.CleanPath(path)), strings.HasSuffix(written, "/")
	c.isFixed = route.IsFixed(template)
	c.needSlash = isIndex && !c.isFixed && !strings.HasSuffix(r.parts.Path, "/")
	if r.Service.MayRunScripts {
		script, known := fastcgi.ScriptOf(r.Route.Files.Root, r.Route.FastCGI.Scripts, clean, r.MayWait)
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
	if name := files.Name(clean); isIndex == strings.HasSuffix(clean, "/") && !r.Route.FastCGI.NamesScript(name) {
		c.name = name
	}
	return c, true
}

func (r *Request) findCandidates(t *Target, s search) error {
	r.sought = append(r.sought, s.names...)
	switch {
	case len(s.names) == 0, !s.askOthers && r.lacksAll(s.names):
	case !r.MayWait:
		return ErrWouldBlock
	default:
		r.findFirst(t, s)
	}
	return nil
}

// chooseScript makes a candidate that is a script the request's target.
func (r *Request) chooseScript(t *Target, c candidate) {
	if c.needSlash {
		t.Outcome = AddSlash
		return
	}
	t.retarget(c.script)
	t.Candidate = new(r.Route.MappingOf(r.Route.Prefix, c.name))
	t.IsFixed, t.IsFrontController = c.isFixed, c.name == r.Route.FastCGI.Scripts[0]
	if r.Site.HasRules() {
		r.addCall(t, c.name, pathInfoAfter(c.name, t))
	}
}
