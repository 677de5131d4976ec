package nginx

import (
	"maps"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/command/convert/draft"
	"github.com/rondel-project/rondel/command/convert/pattern"
)

// A line without a rule of its own is still a guard if it sends requests to one. The converter may not leave it out.

// mustNotBeLeftOut reports whether a location may keep requests out: by itself, by what it inherits, or by where it sends them.
func (all *Site) mustNotBeLeftOut(l *scope) bool {
	return l.mayReject() || l.parent.hasRules() || all.turnsClientsAway(l) || l.leadsToRules(l.lines()) || slices.ContainsFunc(l.regexes, all.mustNotBeLeftOut)
}

// guardsOtherwise reports whether a location keeps a request out by something that is no rule in a route. What the request meets on
// its own way does not count.
func guardsOtherwise(r request, l *scope) bool {
	met, lines := []*scope{r.scope.location()}, l.fallbacks()
	if r.scope != r.server.scope { // otherwise it may still get any location
		own := r.scope.fallbacks()
		met = append(met, r.server.locationsAfter(r.scope.lineForMissingFile())...)
		lines = slices.DeleteFunc(lines, func(d *directive) bool { return slices.Contains(own, d) })
	}
	return r.site.turnsClientsAway(l) || l.leadsToRules(lines, met...)
}

// turnsClientsAway reports whether a location has a condition that sends some clients elsewhere, as to a login.
func (all *Site) turnsClientsAway(l *scope) bool {
	return slices.ContainsFunc(l.script.steps, func(st *step) bool { return st.body != nil && st.redirectsOrRewrites() && all.isAboutClients(st.d) })
}

// redirectsOrRewrites reports whether the block of an if gives requests another answer or path, other than an error.
func (st *step) redirectsOrRewrites() bool {
	return slices.ContainsFunc(st.d.Block, func(d *directive) bool {
		return d.Name == "rewrite" || d.Name == "return" && !mayReject([]*directive{d})
	})
}

// leadsToRules reports whether one of a scope's lines may reject a request, or send it to a location that may, other than the known ones.
func (s *scope) leadsToRules(lines []*directive, known ...*scope) bool {
	known = append(known, s.location(), s.server.scope)
	for len(lines) > 0 {
		d := lines[0]
		lines = slices.Clip(lines[1:])
		switch {
		case d.Name == "internal", d.Name == "location", isFileCheck(d): // the request comes from within, and has its location
		case d.Name == "if":
			lines = append(lines, d.Block...)
		case mayReject([]*directive{d}):
			return true
		}
		for _, l := range s.server.locationsAfter(d) {
			onlyWordsError := d.Name == "error_page" && l.onlyReportsFailure()
			if !slices.Contains(known, l) && !onlyWordsError {
				known, lines = append(known, l), append(lines, l.lines()...)
			}
		}
	}
	return false
}

// onlyReportsFailure reports whether a location begins with a return for something that is missing or has failed.
func (l *scope) onlyReportsFailure() bool {
	if len(l.script.steps) == 0 {
		return false
	}
	first := l.script.steps[0].d
	return first.Name == "return" && (first.Arg(0) == "404" || strings.HasPrefix(first.Arg(0), "5"))
}

// isFileCheck reports whether a directive is a test of a file that keeps nobody in particular out, as for a missing script or for maintenance.
func isFileCheck(d *directive) bool {
	if d.Name != "if" || len(d.Args) != 2 || len(d.Block) != 1 || d.Block[0].Name != "return" {
		return false
	}
	status := d.Block[0].Arg(0)
	return strings.HasPrefix(status, "5") || status == "404" && slices.Contains(ownFile, d.Arg(1))
}

// locationsAfter returns those that a directive is likely to send requests to.
func (s *server) locationsAfter(d *directive) (list []*scope) {
	if d == nil {
		return nil
	}
	target, newStatus := pageOf(d) // it is the last argument of try_files too
	switch {
	case d.Name == "rewrite" && (&step{d: d}).redirectStatus() == 0 && d.Arg(2) != "break":
		target = d.Arg(1)
	case d.Name != "try_files" && (d.Name != "error_page" || !takesStatusOfPage(newStatus)):
		return nil
	}
	for _, form := range s.withLiterals(target) {
		list = append(list, s.locationsOfTarget(form)...)
	}
	return list
}

// locationsOfTarget returns those that a name or a path with variables is likely to get.
func (s *server) locationsOfTarget(target string) (list []*scope) {
	if l := s.byName[target]; l != nil {
		return []*scope{l}
	}
	if variable.FindString(target) == strings.TrimPrefix(target, "@") && target != "$uri" { // it may be any of the names
		return slices.SortedFunc(maps.Values(s.byName), func(a, b *scope) int { return a.d.Index - b.d.Index })
	}
	if !strings.HasPrefix(target, "/") {
		return nil
	}
	path, _, _ := strings.Cut(variable.ReplaceAllString(strings.NewReplacer("$is_args", "?", "$uri", "/").Replace(target), ""), "?")
	found, regexes := s.descend(path, true)
	for _, l := range regexes {
		if !l.re.Matches(path) {
			continue
		}
		if list = append(list, l); !slices.Contains(s.loosened, l) { // a wider pattern may match where nginx goes on
			return list
		}
	}
	return append(list, found)
}

// leaveOut continues a request on its usual way although a line may give it another. It denies those that only the other way may reject.
// taken matches at least the clients' paths that the line takes, or is nil. deniesAll says that all its requests are denied.
func leaveOut(r request, denial draft.Note, taken *pattern.Pattern, other, usual way) (answers []answer, deniesAll bool) {
	usualAnswers := usual(r)
	if r.isTrial { // trials within trials would multiply
		return usualAnswers, false
	}
	trial := r
	trial.isTrial = true
	others := other(trial)
	for _, a := range others {
		if !rejectsMore(a, usualAnswers) {
			continue
		}
		denied := r.with(denial).respond(403)
		if a.Pattern == r.pattern && taken != nil {
			a.Pattern = taken
		} else if a.Pattern == r.pattern && draft.Key(a.When) == draft.Key(r.when) {
			return []answer{denied}, true
		}
		denied.Pattern, denied.When = a.Pattern, a.When
		answers = append(answers, denied)
	}
	if answers == nil {
		return usualAnswers, false
	}
	return append(answers, usualAnswers...), len(answers) == len(others)
}

// rejectsMore reports whether an answer may reject a request that the others let pass.
func rejectsMore(a answer, others []answer) bool {
	if a.isError() {
		return !slices.ContainsFunc(others, func(o answer) bool {
			return o.isError() && a.patterns.Covers(o.Pattern, a.Pattern) && draft.Key(o.When) == draft.Key(a.When)
		})
	}
	rules := a.Guards
	rules.Rate = draft.Rate{}
	return slices.ContainsFunc(others, func(o answer) bool { return o.Status < 300 && !o.Include(rules) })
}

// isError reports whether clients get an error, and not for lack of a translation.
func (a answer) isError() bool { return a.Status >= 400 && a.Status != notKept }
