package condition

import (
	"maps"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/command/convert/draft"
	"github.com/rondel-project/rondel/command/convert/nginx/answer"
	"github.com/rondel-project/rondel/command/convert/nginx/request"
	"github.com/rondel-project/rondel/command/convert/nginx/site"
	"github.com/rondel-project/rondel/command/convert/nginx/tmpl"
)

// branch is for the requests in which a part passes a list.
type branch struct {
	part string
	list draft.List
	way  answer.Way // nil: they go on like those that take no branch
}

// byRaw follows the requests of each branch, and then the others. A request takes the first branch that it passes.
func byRaw(r request.Request, branches []branch, otherwise, unsure answer.Way) (answers []answer.Answer) {
	left := r // without the exceptions so far
	follow := func(b branch, passing request.Request) {
		if b.way == nil || r.Taken.Has(passing.When) {
			return
		}
		if own := b.way(passing); own != nil {
			answers, r.Taken = append(answers, own...), r.Taken.With(passing.When)
		}
	}
	for i, b := range branches {
		known := left.When.Raw[b.part]
		switch {
		case r.Conv.IsSpent(r.Scope.Directive):
			return nil
		case known.Excludes(b.list):
			continue
		case b.list.Covers(known): // all that are left take it
			if b.way != nil && draft.Key(left.When) == draft.Key(r.When) {
				return append(answers, b.way(left)...)
			}
			follow(b, left)
			return append(answers, otherwise(r)...)
		}
		narrowed := func(list draft.List) (request.Request, bool) {
			both, ok := known.And(list)
			inner := left
			inner.When = left.When.With(b.part, both)
			return inner, ok
		}
		passing, canPass := narrowed(b.list)
		failing, canFail := narrowed(b.list.Not())
		switch {
		case canPass && len(passing.When.Raw[b.part]) == 0: // no value is left for it
		case canFail && len(failing.When.Raw[b.part]) == 0 && b.way == nil:
			return append(answers, otherwise(r)...)
		case b.way == nil && canFail:
			left = failing
		case !canPass && r.Taken.Has(left.When.With(b.part, b.list)): // no list is needed for both, since none of these requests passes
		case b.way != nil && canPass:
			follow(b, passing)
		case b.way != nil && canFail: // the routes for the other requests come first
			return slices.Concat(answers, byRaw(failing, branches[i+1:], otherwise, unsure), b.way(left), otherwise(r))
		default:
			return slices.Concat(answers, unsure(left), otherwise(r))
		}
	}
	return append(answers, otherwise(r)...)
}

// compareRaw is ByTest for a raw part of the request. An expression that no list stands for costs only the values that it may match.
func compareRaw(r request.Request, part string, t site.Test, yes, no, unsure answer.Way) []answer.Answer {
	if list := r.Conv.ListOf(t); list != nil {
		passes := func(r request.Request) []answer.Answer { return yes(r.RawCaptured(part, t)) }
		return byRaw(r, []branch{{part, list, passes}}, no, unsure)
	}
	withoutMatch := no
	if t.IsNegated {
		withoutMatch = yes
	}
	return byRaw(r, []branch{{part, request.DoubtfulValues(t), unsure}}, withoutMatch, unsure)
}

// ExceptMethods follows the requests that have none of some methods, and then the others.
func ExceptMethods(r request.Request, methods draft.List, then, otherwise answer.Way) []answer.Answer {
	return byRaw(r, []branch{{draft.Method, methods.Not(), then}}, otherwise, then)
}

// BySwitch follows the requests that arrive while a switch has one of some states, and then the others.
func BySwitch(r request.Request, st *site.Step, part string, states draft.List, then, otherwise, unsure answer.Way) []answer.Answer {
	const advice = "each agent looks for this file on its own machine: when you create or remove it, do so on every machine, and keep it out of /tmp, which the systemd unit hides"
	r.Conv.Log.Remark(st.Directive, advice)
	if SetsFlags(r, st) {
		return otherwise(WithSettings(r, st, part, states))
	}
	return byRaw(r, []branch{{part, states, then}}, otherwise, unsure)
}

// SetsFlags reports whether an if does nothing but set flags: variables that get only fixed values, and that only an if looks at. Such
// an if does not split the requests, since each would double the routes. The flag keeps its condition until it is tested.
func SetsFlags(r request.Request, st *site.Step) bool {
	isOther := func(d *site.Directive) bool {
		name := tmpl.NameOf(d.Arg(0))
		return d.Name != "set" || r.Site.IsUsed[name] || strings.Contains(d.Arg(1), "$") || name == "args" || name == "limit_rate"
	}
	// In a location, the last if that holds also replaces the location's try_files, and the directives of the other blocks.
	hasDirectives := func(o *site.Step) bool { return o.Body != nil && len(o.Body.Script.Steps) < len(o.Directive.Block) }
	l := r.Scope.Location()
	return !slices.ContainsFunc(st.Directive.Block, isOther) && (l == r.Server.Scope || l.Own["try_files"] == nil && !slices.ContainsFunc(l.Script.Steps, hasDirectives))
}

// WithSettings gives the flags of an if their values for the requests in which a part passes a list.
func WithSettings(r request.Request, st *site.Step, part string, list draft.List) request.Request {
	for _, d := range st.Directive.Block {
		name := tmpl.NameOf(d.Arg(0))
		settings := &request.FlagSetting{Setting: request.Setting{Part: part, List: list, Value: d.Arg(1)}, Earlier: r.Settings[name]}
		r = r.Set(name, baseValue(r, name))
		all := map[string]*request.FlagSetting{}
		maps.Copy(all, r.Settings)
		all[name], r.Settings = settings, all
	}
	return r
}

// baseValue returns what a flag has before its settings. One that was never set is empty.
func baseValue(r request.Request, name string) string {
	if value := r.ValueOf(name); value != tmpl.Unknown(name) || r.Site.Maps[name] != nil || request.IsOfNginx.MatchString(name) {
		return value
	}
	return ""
}

// BySettings tests a variable that has the value of its first setting that holds. The last one always does.
func BySettings(r request.Request, name string, settings []request.Setting, t site.Test, then, otherwise, unsure answer.Way) []answer.Answer {
	var branches []branch
	lastKey := ""
	for _, s := range settings {
		var next answer.Way
		key := "fails"
		if passes, known := t.Result(s.Value); passes || !known {
			next = func(r request.Request) []answer.Answer {
				value := s.Value
				if !s.IsTemplate {
					r = r.RawCaptured(s.Part, s.Test)
					value = r.Expand(value)
				}
				return ByTest(r.Set(name, value), value, t, then, otherwise, unsure)
			}
			if key = "passes"; !known || r.Site.IsUsed[name] {
				key = "is " + s.Value
			}
		}
		n := len(branches) - 1
		if n >= 0 && key == lastKey && !r.Site.HasCaptures(key) && s.Part == branches[n].part && s.List != nil {
			if s.Test == (site.Test{}) && s.List.HasNoException() { // the lines of a flag come last first
				branches[n].list = slices.Concat(s.List, branches[n].list)
			} else {
				branches[n].list = append(branches[n].list, s.List...)
			}
		} else {
			branches = append(branches, branch{s.Part, slices.Clone(s.List), next})
		}
		if lastKey = key; len(s.List) == 0 || !s.List.HasNoException() { // an item would narrow a list for all values, and none can follow an exception
			lastKey = ""
		}
	}
	for len(branches) > 0 && branches[len(branches)-1].way == nil {
		branches = branches[:len(branches)-1]
	}
	if len(branches) > site.MaxEntries {
		return unsure(r)
	}
	return byRaw(r, branches, otherwise, unsure)
}
