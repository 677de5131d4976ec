package nginx

import (
	"slices"
	"strings"
	"sync"

	"github.com/rondel-project/rondel/command/convert/draft"
)

// A line without a rule of its own is still a guard if it sends requests to one. The converter may not leave it out.

// isGuard reports whether a location may keep requests out, by itself or by what it inherits.
func (l *scope) isGuard() bool {
	return l.mayReject() || l.parent.hasRules() || l.server.leadsToRules(l.d.Block)
}

// leadsToRules reports whether one of these directives may reject a request, or send it to a location that may.
func (s *server) leadsToRules(block []*directive) bool {
	seen := map[*scope]bool{s.scope: true}
	var leads func(d *directive) bool
	leads = func(d *directive) bool {
		if d.Name == "if" && d.Arg(0) == "!-f" && len(d.Block) == 1 && d.Block[0].Arg(0) == "404" { // as without it
			return false
		}
		for _, l := range s.locationsAfter(d) {
			if seen[l] {
				continue
			}
			seen[l] = true
			if slices.ContainsFunc(l.d.Block, func(d *directive) bool { return d.Name != "location" && leads(d) }) {
				return true
			}
		}
		return mayReject([]*directive{{Name: d.Name, Args: d.Args}}) || slices.ContainsFunc(d.Block, leads)
	}
	return slices.ContainsFunc(block, leads)
}

// locationsAfter returns those that a directive is likely to send requests to.
func (s *server) locationsAfter(d *directive) []*scope {
	var target string
	switch d.Name {
	case "rewrite":
		if (&step{d: d}).redirectStatus() == 0 && d.Arg(2) != "break" {
			target = d.Arg(1)
		}
	case "try_files", "error_page":
		target = d.Arg(max(len(d.Args)-1, 0))
	}
	if l := s.byName[target]; l != nil {
		return []*scope{l}
	}
	if !strings.HasPrefix(target, "/") {
		return nil
	}
	path, _, _ := strings.Cut(variable.ReplaceAllString(strings.NewReplacer("$is_args", "?", "$uri", "/").Replace(target), ""), "?")
	found, regexes := s.descend(path, true)
	return append(slices.DeleteFunc(slices.Clone(regexes), func(l *scope) bool { return !l.re.Matches(path) }), found)
}

// guardsOtherwise reports whether a location keeps requests out by something that is no rule in a route: by its try_files,
// or by a redirect for some clients.
func (c *converter) guardsOtherwise(l *scope) bool {
	turnsAway := func(st *step) bool { return st.body != nil && st.redirectsOrRewrites() && c.isAboutClients(st.d) }
	return l.server.leadsToRules(l.own["try_files"]) || slices.ContainsFunc(l.script.steps, turnsAway)
}

// redirectsOrRewrites reports whether the block of an if gives requests another answer or path, other than an error.
func (st *step) redirectsOrRewrites() bool {
	return slices.ContainsFunc(st.d.Block, func(d *directive) bool {
		return d.Name == "rewrite" || d.Name == "return" && !mayReject([]*directive{d})
	})
}

// rejectsMore reports whether a way may reject requests that the usual one lets pass.
func (c *converter) rejectsMore(r request, other, usual way) bool {
	if r.isTrial { // trials within trials would multiply
		return false
	}
	r.isTrial = true
	usualAnswers := sync.OnceValue(func() []answer { return usual(r) })
	return slices.ContainsFunc(other(r), func(a answer) bool {
		if a.isError() {
			return !slices.ContainsFunc(usualAnswers(), func(u answer) bool {
				return u.isError() && draft.Key(u.When) == draft.Key(a.When) && c.Covers(u.Pattern, a.Pattern)
			})
		}
		rules := a.Guards
		rules.Rate = draft.Rate{}
		if isOpen := (draft.Guards{}).Include(rules); isOpen {
			return false
		}
		return slices.ContainsFunc(usualAnswers(), func(u answer) bool { return u.Status < 400 && !u.Include(rules) })
	})
}

// isError reports whether clients get an error, and not for lack of a translation.
func (a answer) isError() bool { return a.Status >= 400 && a.Status != notKept }
