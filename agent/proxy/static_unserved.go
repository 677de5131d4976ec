package proxy

import (
	"bytes"
	"errors"
	"net/http"
	"path"
	"slices"
	"time"

	"github.com/rondel-project/rondel/agent/internal/dentry"
	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/proxy/files"
	"github.com/rondel-project/rondel/agent/proxy/route"
	"github.com/rondel-project/rondel/agent/telemetry/accesslog"
)

// guardUnserved applies the rules of a file to a request that the proxy has not answered with it. The application
// may have the same directory, and take "/config.yml/" for "/config.yml". FastCGI servers run only scripts, which
// package fastcgi checks.
func (x *exchange) guardUnserved() verdict {
	if x.rt.Files.Root == "" || x.pool.fastCGI || !x.hasFileRules() && !bytes.ContainsAny(x.Path, ".%") {
		return proceed
	}
	if !x.mayWait && x.snap.IsCostly(x.Path) {
		return wouldBlock
	}
	for _, name := range x.namesInRoot() {
		if v := x.guardName(name); v != proceed {
			return v
		}
	}
	return proceed
}

// namesInRoot returns the files that an application may take the path for.
func (x *exchange) namesInRoot() (names []string) {
	if len(x.rt.Files.Try) == 0 || x.Rewritten != nil {
		return route.FileNames(x.Path)
	}
	for _, path := range route.FileNames(x.Path) {
		for _, m := range x.rt.MappingsAt(x.prefix) {
			if name := (route.Mapping{Path: m.Dir, Dir: m.Path}).PathOf(path); !slices.Contains(names, name) {
				names = append(names, name)
			}
		}
	}
	return names
}

func (x *exchange) hasFileRules() bool {
	return len(x.rt.Files.Hide) > 0 || x.snap.Restricts() || x.Rewritten != nil
}

// guardName applies the rules of what a name leads to, here or at another member.
func (x *exchange) guardName(name string) verdict {
	hidden, askOthers := x.hides(files.Place{Name: name, Real: name}), x.mayBeElsewhere(name)
	if !askOthers && !x.hasFileRules() {
		return proceed
	}
	if !x.mayWait { // an event loop decides only about a name that is known to lead to no file
		if askOthers || hidden || !slices.Contains(x.sought, name) && !dentry.IsMissing(x.rt.Files.Root+name) {
			return wouldBlock
		}
		return proceed
	}
	if place, found := files.Locate(x.rt.Files.Root, name, x.rt.Files.Links); found {
		if askOthers {
			x.rt.state.looked.add(name)
		}
		return x.guardPlace(place)
	}
	if askOthers || hidden && x.onlyOthersHaveTop(name) {
		if v := x.guardElsewhere(name); v != proceed {
			return v
		}
	}
	if hidden || x.mayBeFile && len(x.rt.Files.Hide) > 0 { // a silent member may have a link of this name
		x.maybeHidden = append(x.maybeHidden, name)
	}
	return proceed
}

// mayBeElsewhere reports whether the other members have yet to be asked for a name. As in serveFile, they are not
// for what looks like a page.
func (x *exchange) mayBeElsewhere(name string) bool {
	if x.p.peers == nil || !x.pool.hasService || slices.Contains(x.sought, name) || path.Ext(name) == "" {
		return false
	}
	return files.IsRead(x.Request) && !x.rt.state.looked.has(name)
}

// onlyOthersHaveTop reports whether this machine lacks the topmost part of a name that is hidden, and another has it.
// An instance may run on another machine than its member, and one lookup of "/vendor" settles all pages below it.
func (x *exchange) onlyOthersHaveTop(name string) bool {
	name = x.rt.Files.Hide.Top(name)
	if x.p.peers == nil || !x.pool.hasService || x.rt.state.looked.has(name) {
		return false
	}
	if _, here := files.Locate(x.rt.Files.Root, name, nil); here {
		return false
	}
	if slices.ContainsFunc(x.locateAt(x.otherHolders(nil), x.p.patience, name), func(r response[files.Part]) bool { return r.err == nil }) {
		return true
	}
	x.rt.state.looked.add(name)
	return false
}

// guardPlace applies this agent's rules. Only hide concerns a directory, whose path the request has passed anyway.
func (x *exchange) guardPlace(p files.Place) verdict {
	rules := fileRules{x: x, name: p.Name}
	switch {
	case x.hides(p):
		return rules.apply(files.ErrHidden)
	case p.IsNoFile:
		return proceed
	case !rules.permit(p):
		return rules.apply(files.ErrDenied)
	}
	return rules.apply(nil)
}

// guardElsewhere applies the rules of both agents for each member that has a name.
func (x *exchange) guardElsewhere(name string) verdict {
	rules, found := fileRules{x: x, name: name}, false
	for _, r := range x.locateAt(x.otherHolders(nil), x.p.patience, name) {
		if r.err != nil {
			x.mayBeFile = x.mayBeFile || !lacks(r.err)
			continue
		}
		if found = true; r.value.Hidden {
			return rules.apply(files.ErrHidden)
		}
		if v := x.guardPlace(r.value.Place(name)); v != proceed {
			return v
		}
		if v := rules.logInFor(r.value.Needs); v != proceed {
			return v
		}
	}
	if !found && !x.mayBeFile {
		x.rt.state.looked.add(name)
	}
	return proceed
}

func (x *exchange) locateAt(members []member.ID, patience time.Duration, name string) []response[files.Part] {
	q, peers := x.queryFor(name), x.p.peers
	q.Locate, q.InfoOnly = true, true
	return slices.Collect(askAll(&x.p.lookups, members, patience, func(m member.ID) (files.Part, error) { return peers.ReadFile(m, q) }))
}

// checkHiddenAt returns why an instance at a member must not get the request: a name in maybeHidden is a hidden file on
// that machine, or it does not say. With such names it waits, and guardName has then left the event loop.
func (x *exchange) checkHiddenAt(m member.ID) error {
	if len(x.maybeHidden) == 0 || x.p.peers == nil || x.p.peers.IsSelf(m) {
		return nil
	}
	if slices.Contains(x.silent, m) {
		return errSilent
	}
	for _, name := range x.maybeHidden {
		switch r := x.locateAt([]member.ID{m}, max(x.p.patience, longPatience), name)[0]; {
		case lacks(r.err):
		case r.err != nil:
			x.silent = append(x.silent, m)
			return errSilent
		case r.value.Hidden, x.hides(r.value.Place(name)):
			return files.ErrHidden
		}
	}
	return nil
}

func (x *exchange) answerWithheld() (keep bool) {
	if errors.Is(x.withheld, files.ErrHidden) {
		return x.answer(http.StatusNotFound, noFile)
	}
	x.End = accesslog.EndFile
	return x.answer(http.StatusServiceUnavailable, silentHolder)
}
