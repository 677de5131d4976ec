package nginx

import (
	"path"
	"strings"
	"unicode"

	"github.com/rondel-project/rondel/command/convert/draft"
)

// A switch is a file that an if tests by the same name for all requests, as in "if (-f /srv/down) { return 503; }".

// switchTests has the states of a file that pass each of nginx's tests.
var switchTests = map[string]draft.List{"-f": {"regular"}, "-d": {"directory"}, "-e": {"regular", "directory"}}

// switchOf returns the key and the list in when.raw for an if that tests a switch. The key is "" for other conditions.
func switchOf(r request, d *directive) (part string, states draft.List) {
	operator, isNegated := strings.CutPrefix(d.Arg(0), "!")
	states = switchTests[operator]
	if states == nil || namesPath.MatchString(d.Arg(1)) || r.scope.isOn("disable_symlinks") { // a route's test follows links
		return "", nil
	}
	file := r.expand(d.Arg(1))
	if !isFixed(file) || !path.IsAbs(file) || strings.ContainsFunc(file, unicode.IsControl) {
		return "", nil
	}
	if isNegated {
		states = states.Not()
	}
	return draft.File + file, states
}

// splitSwitch follows the requests that arrive while a switch has one of some states, and then the others.
func splitSwitch(r request, st *step, part string, states draft.List, then, otherwise, unsure way) []answer {
	const advice = "each agent looks for this file on its own machine: when you create or remove it, do so on every machine, and keep it out of /tmp, which the systemd unit hides"
	r.conv.log.Remark(st.d, advice)
	if setsFlags(r, st) {
		return otherwise(withSettings(r, st, part, states))
	}
	return splitRaw(r, []branch{{part, states, then}}, otherwise, unsure)
}

// isDuringMaintenance reports whether an answer is a 503 that depends on a switch.
func (a answer) isDuringMaintenance() bool {
	for part := range a.When.Raw {
		if a.Status == 503 && strings.HasPrefix(part, draft.File) {
			return true
		}
	}
	return false
}
