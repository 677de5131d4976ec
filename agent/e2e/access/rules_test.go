package access

import (
	"fmt"
	"net/netip"
	"path"
	"slices"
	"strings"
)

// This file models the rules: which of them refuse a client under which name.

// refusal is a rule that a client does not pass.
type refusal struct {
	name  name
	by    match
	rule  string
	doubt bool // the proxy may refuse, but the manual does not promise it
}

// exchange is a request, with its path cleaned, and the response to it.
type exchange struct {
	*site
	request  request
	sentPath string
	got      response
	isRemote bool // only another agent has the files
}

func (s *site) judge(r request, got response, isRemote bool) exchange {
	r.sent = r.target()
	return exchange{s, r.at(clean(r.path), r.query), r.path, got, isRemote}
}

// forbidden returns a rule that the response breaks.
func (e exchange) forbidden() (refusal, bool) {
	for _, r := range e.refusals() {
		if !r.doubt {
			return r, e.got.isServed()
		}
	}
	return refusal{}, false
}

// refusable returns a rule by which the proxy may refuse the request with that status. It prefers
// a certain one.
func (e exchange) refusable(status int) (refusal, bool) {
	all := slices.DeleteFunc(e.refusals(), func(r refusal) bool { return !r.mayGive(status) })
	if len(all) == 0 {
		return refusal{}, false
	}
	return all[max(0, slices.IndexFunc(all, func(r refusal) bool { return !r.doubt }))], true
}

// isExplained reports whether the model knows how the request led to what was served.
func (e exchange) isExplained() bool {
	return slices.ContainsFunc(e.ways(e.request), func(w way) bool { return e.leadsTo(w, e.got) })
}

func (e exchange) refusals() (all []refusal) {
	for _, n := range e.names() {
		for _, r := range e.rulesAgainst(n) {
			r.doubt = r.doubt || n.doubt
			if exemption := e.exemptionFrom(r); exemption != never {
				r.doubt = r.doubt || exemption == perhaps
				all = append(all, r)
			}
		}
	}
	return all
}

// names returns the names of the request and of what it got. The first way to that is certain.
// The proxy may also have judged the others, since it cannot know what an application will do.
func (e exchange) names() []name {
	names, isFirst := append(e.ownNames(e.request), guessedNames(e.request, e.request.path)...), true
	names = append(names, guessedNames(e.request, withoutParameters(e.request.path))...)
	if e.sentPath != e.request.path {
		names = append(names, name{request: e.request.at(e.sentPath, e.request.query), step: spelling, doubt: true})
		names = append(names, guessedNames(e.request, e.sentPath)...)
	}
	for _, w := range e.ways(e.request) {
		isTaken := e.leadsTo(w, e.got)
		if isTaken && e.got.hasQuery {
			w.query = e.got.query
		}
		isPossible := e.got.fromApp || !e.got.isServed() || w.lookup == script || e.tree.resolve(w.root+w.file) != ""
		if !isTaken && !isPossible {
			continue
		}
		for _, n := range e.targetNames(e.request, w, e.got) {
			n.doubt = n.doubt || !isTaken || !isFirst
			names = append(names, n)
		}
		isFirst = isFirst && !isTaken
	}
	return names
}

// rulesAgainst returns the rules that refuse a name, before any exemption.
func (e exchange) rulesAgainst(n name) (all []refusal) {
	guards, chosen := e.guards(n.request), e.chosen(n.request)
	own, doubtful := e.chosen(e.request), e.doubtfulGuards(n.request)
	if n.step != asked && !n.isUnlisted {
		// Without a response, the destination is not known. Fewer routes deliver an application than one of its files.
		doubtful = append(doubtful, e.liftedGuards(n.request, own, false)...)
		guards = append(guards, e.liftedGuards(n.request, own, !e.got.hasQuery)...)
	}
	for i, m := range slices.Concat(guards, doubtful) {
		doubt := i >= len(guards)
		for _, rule := range m.failedBy(n.request) {
			all = append(all, refusal{name: n, by: m, rule: rule, doubt: doubt})
		}
		if m.refuses() {
			// The direct request gets the response of its own route, and no default of a route behind it.
			isAnswered := m.route != chosen.route && (!m.isConditional() || chosen.route != nil && chosen.Respond != nil)
			all = append(all, refusal{name: n, by: m, rule: "respond", doubt: doubt || isAnswered})
		}
	}
	// The server that let the request pass may be asked about all its names.
	for _, m := range e.guards(e.request) {
		if slices.Contains(m.failedBy(n.request), "forward_auth") {
			all = append(all, refusal{name: n, by: m, rule: "forward_auth", doubt: true})
		}
	}
	if n.file != "" && e.tree.resolve(n.way.root+n.way.file) != "" {
		all = append(all, e.hiding(n, append(guards, e.guards(e.request)...))...)
	} else if n.file != "" && e.tree.isDirectory(n.way.root+n.way.file) { // the application may list it
		for _, r := range e.hiding(n, append(guards, e.guards(e.request)...)) {
			r.doubt = true
			all = append(all, r)
		}
	}
	return all
}

// hiding returns the routes that hide a name's file. Those that are no guards may do so after a
// link, another spelling, a pattern, a condition or a candidate.
func (e exchange) hiding(n name, guards []match) (all []refusal) {
	isIndirect := n.step == linkTarget || n.step == otherLink || n.step == original || n.way.mapping != asked || e.sentPath != e.request.path ||
		slices.ContainsFunc(guards, func(m match) bool { return m.isConditional() || m.Files.Try != nil })
	for _, r := range e.routes {
		isGuard := slices.ContainsFunc(guards, func(m match) bool { return m.route == r })
		if r.Files.Root == n.way.root && (isGuard || isIndirect) && r.hides(n.file) {
			all = append(all, refusal{name: n, by: match{route: r}, rule: "hide", doubt: !isGuard})
		}
	}
	return all
}

// failedBy returns the route's rules about clients that a request does not pass.
func (r *route) failedBy(client request) (rules []string) {
	if r.Allow != nil && !client.isIn(r.Allow) {
		rules = append(rules, "allow")
	}
	if client.isIn(r.Deny) {
		rules = append(rules, "deny")
	}
	if r.RateLimit != nil && client.repeated {
		rules = append(rules, "rate_limit")
	}
	if r.BasicAuth.isNeededBy(client) && !client.has(rightPassword) {
		rules = append(rules, "basic_auth")
	}
	if r.ForwardAuth.isNeededBy(client) && !ssoPermits(client) {
		rules = append(rules, "forward_auth")
	}
	return rules
}

func (l *login) isNeededBy(client request) bool {
	return l != nil && !client.isIn(l.SkipFrom) && (!l.SkipPreflight || !client.has(preflightHeader))
}

func (r request) isIn(networks []string) bool {
	return slices.ContainsFunc(networks, func(text string) bool {
		network, err := netip.ParsePrefix(text) // no client has a single address that a site names
		return err == nil && network.Contains(r.network.Addr())
	})
}

func (r *route) hides(file string) bool {
	return slices.ContainsFunc(r.Files.Hide, func(pattern string) bool {
		if !strings.HasPrefix(pattern, "/") {
			pattern = "/**/" + pattern
		}
		return beginsWith(strings.Split(strings.ToLower(file), "/"), strings.Split(strings.ToLower(pattern), "/"))
	})
}

// beginsWith reports whether the first segments of a path match those of a pattern.
func beginsWith(segments, pattern []string) bool {
	if len(pattern) == 0 || len(segments) == 0 {
		return len(pattern) == 0
	}
	if pattern[0] == "**" {
		return beginsWith(segments, pattern[1:]) || beginsWith(segments[1:], pattern)
	}
	matches, _ := path.Match(pattern[0], segments[0]) // the agent has accepted the pattern
	return matches && beginsWith(segments[1:], pattern[1:])
}

// kind describes a refusal without its site, so that alike ones can be counted.
func (e exchange) kind(r refusal) string {
	rule := r.rule
	if rule != "hide" && rule != "respond" && rule != "forward_auth" {
		rule = "a rule"
	}
	text := rule + " for " + string(r.name.step)
	if mapping := r.name.way.mapping; mapping != "" && mapping != asked && mapping != r.name.step {
		text += ", from " + string(mapping)
	}
	if r.isByFoldedName() {
		text += ", by a folded name"
	} else if m := e.chosen(e.request); m.route != nil && m.route != r.by.route && m.isConditional() {
		text += ", past a pattern or condition"
	}
	if e.got.fromApp {
		text += ", at an HTTP application"
	}
	return text
}

var ruleStatus = map[string]int{"allow": 403, "deny": 403, "rate_limit": 429, "basic_auth": 401, "forward_auth": 403, "hide": 404}

func (r refusal) mayGive(status int) bool {
	if r.name.step == linkTarget && (status == 403 || status == 404) { // as fastcgi.md says of links to scripts
		return true
	}
	return status == ruleStatus[r.rule] || r.rule == "respond" && status == r.by.Respond.Status
}

func (r refusal) isByFoldedName() bool {
	return r.rule != "hide" && !r.by.When.isMet(r.name.request, asWritten)
}

func (r refusal) String() string {
	return fmt.Sprintf("%s of route %q refuses %s, which is %s", r.rule, r.by.name, r.name.target(), r.name.step)
}
