package nginx

import (
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/command/convert/draft"
)

// A flag is a variable that gets only fixed values, and that only an if looks at. An if that sets a flag does not split
// the requests, since each such line would double the routes. The flag keeps its condition until it is tested.

// setting is the value of a variable for the requests in which a part passes a list.
type setting struct {
	part       string
	list       draft.List
	value      string
	test       test // that of the list
	isTemplate bool // the value's variables are replaced already
}

// flagSetting is the setting of an if, with those of the lines before it.
type flagSetting struct {
	setting
	earlier *flagSetting
}

func (s *flagSetting) lastFirst() (settings []setting) {
	for ; s != nil; s = s.earlier {
		settings = append(settings, s.setting)
	}
	return settings
}

func nameOf(variable string) string { return strings.ToLower(strings.Trim(variable, "${}")) }

var namedGroup = regexp.MustCompile(`\(\?P?[<'](\w+)`)

// findUses notes how variables are spelled, which the file defines, and which are no flags.
func (rd *reader) findUses(block []*directive) {
	for _, d := range block {
		for _, group := range namedGroup.FindAllStringSubmatch(d.Name+" "+strings.Join(d.Args, " "), -1) { // a map's key is a name
			rd.site.isUsed[nameOf(group[1])], rd.site.definedBy[nameOf(group[1])] = true, d.Name
		}
		for i, arg := range d.Args {
			isName := i == 0 && (d.Name == "set" || d.Name == "if") || i == 1 && d.Name == "map"
			for _, written := range variable.FindAllString(arg, -1) {
				rd.site.spellings[usualName(written)] = written
				rd.site.isUsed[nameOf(written)] = rd.site.isUsed[nameOf(written)] || !isName || written != arg
			}
		}
		if d.Name == "map" || d.Name == "geo" || d.Name == "split_clients" {
			rd.site.definedBy[nameOf(d.Arg(max(len(d.Args)-1, 0)))] = d.Name
		}
		if strings.HasSuffix(d.Name, "_set") || strings.HasPrefix(d.Name, "set_") { // as auth_request_set and set_by_lua
			rd.site.definedBy[nameOf(d.Arg(0))] = d.Name
		}
		if d.Name == "location" || d.Name == "rewrite" || d.Name == "return" {
			rd.site.answeringLines++
		}
		rd.findLiterals(d)
		rd.findUses(d.Block)
	}
}

// setsFlags reports whether an if does nothing but set flags.
func setsFlags(r request, st *step) bool {
	isOther := func(d *directive) bool {
		name := nameOf(d.Arg(0))
		return d.Name != "set" || r.site.isUsed[name] || strings.Contains(d.Arg(1), "$") || name == "args" || name == "limit_rate"
	}
	// In a location, the last if that holds also replaces the location's try_files, and the directives of the other blocks.
	hasDirectives := func(o *step) bool { return o.body != nil && len(o.body.script.steps) < len(o.d.Block) }
	l := r.scope.location()
	return !slices.ContainsFunc(st.d.Block, isOther) && (l == r.server.scope || l.own["try_files"] == nil && !slices.ContainsFunc(l.script.steps, hasDirectives))
}

// withSettings gives the flags of an if their values for the requests in which a part passes a list.
func withSettings(r request, st *step, part string, list draft.List) request {
	for _, d := range st.d.Block {
		name := nameOf(d.Arg(0))
		settings := &flagSetting{setting{part: part, list: list, value: d.Arg(1)}, r.settings[name]}
		r = r.set(name, baseValue(r, name))
		r.settings = maps.Clone(r.settings)
		if r.settings == nil {
			r.settings = map[string]*flagSetting{}
		}
		r.settings[name] = settings
	}
	return r
}

// isOfNginx finds the variables that nginx gives a value, and that set may change.
var isOfNginx = regexp.MustCompile(`^(arg|cookie|http|sent|upstream|geoip)_|^invalid_referer$|_browser$`)

// baseValue returns what a flag has before its settings. One that was never set is empty.
func baseValue(r request, name string) string {
	if value := r.valueOf(name); value != unknown(name) || r.site.maps[name] != nil || isOfNginx.MatchString(name) {
		return value
	}
	return ""
}

// isUnset reports whether a variable without a value is empty, because only a set in another branch defines it. That holds
// for headers and URLs. A condition may be a guard, so there the variable stays unknown: a file that the converter does not see may define it.
func isUnset(r request, name string) bool {
	d := r.server.firstSets[name]
	if !r.isAnswered || d == nil || r.site.definedBy[name] != "" || isOfNginx.MatchString(name) {
		return false
	}
	r.conv.log.Remark(d, d.Arg(0)+" is empty for requests that meet no set: if a map or geo in another file defines it too, include that file")
	return true
}

// answered returns the request for the values in its answer.
func (r request) answered() request {
	r.isAnswered = true
	return r
}

// hasCaptures reports whether a text has a variable that an expression may set.
func (all *Site) hasCaptures(text string) bool {
	return slices.ContainsFunc(namesIn(text), func(name string) bool { return isCapture(name) || all.definedBy[name] != "" })
}

// splitSettings tests a variable that has the value of its first setting that holds. The last one always does.
func splitSettings(r request, name string, settings []setting, t test, then, otherwise, unsure way) []answer {
	var branches []branch
	lastKey := ""
	for _, s := range settings {
		var next way
		key := "fails"
		if passes, known := t.result(s.value); passes || !known {
			next = func(r request) []answer {
				value := s.value
				if !s.isTemplate {
					r = r.rawCaptured(s.part, s.test)
					value = r.expand(value)
				}
				return splitByTest(r.set(name, value), value, t, then, otherwise, unsure)
			}
			if key = "passes"; !known || r.site.isUsed[name] {
				key = "is " + s.value
			}
		}
		n := len(branches) - 1
		if n >= 0 && key == lastKey && !r.site.hasCaptures(key) && s.part == branches[n].part && s.list != nil {
			if s.test == (test{}) && s.list.HasNoException() { // the lines of a flag come last first
				branches[n].list = slices.Concat(s.list, branches[n].list)
			} else {
				branches[n].list = append(branches[n].list, s.list...)
			}
		} else {
			branches = append(branches, branch{s.part, slices.Clone(s.list), next})
		}
		if lastKey = key; len(s.list) == 0 || !s.list.HasNoException() { // an item would narrow a list for all values, and none can follow an exception
			lastKey = ""
		}
	}
	for len(branches) > 0 && branches[len(branches)-1].way == nil {
		branches = branches[:len(branches)-1]
	}
	if len(branches) > maxEntries {
		return unsure(r)
	}
	return splitRaw(r, branches, otherwise, unsure)
}
