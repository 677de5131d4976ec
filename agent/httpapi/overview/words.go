package overview

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/api"
)

// The levels of events and of the summary, as those of health checks.
const (
	passing  = "passing"
	warning  = "warning"
	critical = "critical"
)

// event is a change of the cluster. If replaces is the text of an event of a short while ago,
// that one is updated.
type event struct {
	kind, level, text, replaces string
}

// eventsBetween returns what has changed between two states.
func eventsBetween(old, now *State) (out []event) {
	out = slices.Concat(virtualIPEvents(old, now), serviceEvents(old, now), healthEvents(old, now), errorEvents(old, now))
	if old.CatchesUp { // what the next table changes may have happened long ago
		return out
	}
	return slices.Concat(memberEvents(old, now), ringEvents(&old.Ring, &now.Ring), out, entryEvents(old.Entries, now.Entries))
}

func memberEvents(old, now *State) (out []event) {
	say := func(level, format string, args ...any) {
		out = append(out, event{kind: "member", level: level, text: fmt.Sprintf(format, args...)})
	}
	before := map[string]api.Member{}
	for _, m := range old.Members {
		before[m.Name] = m
	}
	for _, m := range now.Members {
		was, known := before[m.Name]
		delete(before, m.Name)
		switch {
		case !known && m.Status == "alive":
			say(passing, "%s has joined", m.Name)
		case !known, was.Status == m.Status: // one that this agent has never seen alive has not stopped just now
		case m.Status == "failed" && !now.isSick(m.Name):
			say(critical, "%s stopped responding", m.Name)
		case m.Status == "stopped" && was.Status != "failed":
			say(passing, "%s has stopped; it had been drained", m.Name)
		case m.Status == "left":
			say(passing, "%s has left the cluster", m.Name)
		case m.Status == "alive":
			say(passing, "%s is back", m.Name)
		}
		if now.isSick(m.Name) && !old.isSick(m.Name) { // the table may have been faster than the verdict
			out = append(out, event{kind: "member", level: critical, text: m.Name + " is sick", replaces: m.Name + " stopped responding"})
		}
		if known && was.Draining != m.Draining {
			if m.Draining {
				say(passing, "%s is being drained", m.Name)
			} else if m.Status == "alive" { // otherwise it has stopped
				say(passing, "%s gets sessions again", m.Name)
			}
		}
	}
	for name, m := range before {
		if m.Status == "alive" {
			say(passing, "%s has left the cluster", name)
		}
	}
	if leader := now.Ring.Leader; leader != old.Ring.Leader {
		if leader == "" {
			say(warning, "The cluster has no leader")
		} else {
			say(passing, "%s leads the cluster", leader)
		}
	}
	return out
}

// ringEvents says between which members slots have moved. Only those of a member that is down or stops are
// "taken over". Slots move one after another, so such an event is often updated.
func ringEvents(old, now *api.RingInfo) (out []event) {
	before := map[string]api.RingMember{}
	for _, m := range old.Members {
		before[m.Name] = m
	}
	var lost, gave, got []string
	for _, m := range now.Members {
		was, known := before[m.Name]
		switch {
		case known && m.Owned < was.Owned && (m.State == "down" || m.State == "stopping"):
			lost = append(lost, m.Name)
		case known && m.Owned < was.Owned:
			gave = append(gave, m.Name)
		case known && m.Owned > was.Owned:
			got = append(got, m.Name)
		}
	}
	if len(lost)+len(gave) > 0 && len(got) > 0 {
		text := fmt.Sprintf("Sessions moved from %s to %s", member.List(gave), member.List(got))
		if len(lost) > 0 {
			text = fmt.Sprintf("%s took over sessions of %s", member.List(got), member.List(lost))
		}
		out = append(out, event{kind: "ring", level: passing, text: text, replaces: text})
	}
	missing := func(r *api.RingInfo) string {
		var members []string
		for _, m := range r.Missing {
			members = append(members, m.Member)
		}
		return member.List(members)
	}
	const lack = "Sessions lack their copy at "
	switch was, is := missing(old), missing(now); {
	case is == was:
	case is == "":
		out = append(out, event{kind: "copies", level: passing, text: "All sessions have all their copies again"})
	default:
		out = append(out, event{kind: "copies", level: warning, text: lack + is, replaces: lack + was})
	}
	return out
}

// serviceEvents says what operators have done to instances.
func serviceEvents(old, now *State) (out []event) {
	before := map[string]instance{}
	for _, in := range old.instances() {
		before[in.key()] = in
	}
	say := func(in instance, what string) {
		out = append(out, event{kind: "service", level: passing, text: in.title + " " + what})
	}
	for _, in := range now.instances() {
		was, known := before[in.key()]
		delete(before, in.key())
		switch from, to := placeOf(was.CatalogInstance), placeOf(in.CatalogInstance); {
		case !known:
			say(in, "is registered")
		case from != to:
			say(in, "was switched from "+from+" to "+to)
		case in.Maintenance != was.Maintenance:
			say(in, either(in.Maintenance, "is in maintenance", "is in service again"))
		case in.Drain != was.Drain:
			say(in, either(in.Drain, "gets no new users", "gets new users again"))
		}
	}
	for _, in := range before {
		say(in, "is no longer registered")
	}
	slices.SortStableFunc(out, func(a, b event) int { return cmp.Compare(a.text, b.text) })
	return out
}

func entryEvents(old, now []api.ConfigEntry) (out []event) {
	before := map[string]uint64{}
	for _, e := range old {
		before[e.Kind+" "+e.Name] = e.Version
	}
	say := func(entry, what string) {
		out = append(out, event{kind: "config", level: passing, text: "The configuration of " + entry + " was " + what})
	}
	for _, e := range now {
		key := e.Kind + " " + e.Name
		if version, known := before[key]; !known || version != e.Version {
			say(key, either(known, "changed", "added"))
		}
		delete(before, key)
	}
	for key := range before {
		say(key, "deleted")
	}
	slices.SortFunc(out, func(a, b event) int { return cmp.Compare(a.text, b.text) })
	return out
}

// capital begins a text with a capital letter, unless it begins with the name of a member or a service.
func (s *State) capital(text string) string {
	first, _, _ := strings.Cut(text, " ")
	if slices.ContainsFunc(s.Members, func(m api.Member) bool { return m.Name == strings.TrimSuffix(first, ",") }) ||
		slices.ContainsFunc(s.Services, func(svc api.CatalogService) bool { return strings.HasPrefix(first, svc.Name) }) {
		return text
	}
	return strings.TrimSuffix(sentence(text), ".")
}

// remarks says of members what is not as usual.
func remarks(s *State) map[string]string {
	notes := map[string][]string{}
	for _, m := range s.Ring.Members {
		if m.State != "up" && m.State != "down" {
			notes[m.Name] = append(notes[m.Name], m.State)
		} else if s.isStarting(m.Name) {
			notes[m.Name] = append(notes[m.Name], "joining")
		}
		for _, other := range slices.Sorted(maps.Keys(m.ServedBy)) {
			if other != m.Name {
				notes[other] = append(notes[other], "+ "+part(m.ServedBy[other], m.Slots)+" of "+m.Name)
			}
		}
	}
	for _, in := range s.instances() {
		if in.Errors != "" {
			notes[in.Member] = append(notes[in.Member], in.name+" "+in.Errors)
		}
	}
	out := map[string]string{}
	for _, m := range s.Members {
		switch list := notes[m.Name]; {
		case s.isSick(m.Name):
			out[m.Name] = "sick"
		case m.Status == "failed":
			out[m.Name] = "does not respond"
		case m.Status == "stopped":
			out[m.Name] = "drained and stopped"
		case len(list) > 0:
			out[m.Name] = strings.Join(list, ", ")
		}
	}
	return out
}

// part says how many of a member's slots another one serves.
func part(n, slots int) string {
	switch share := float64(n) / float64(max(slots, 1)); {
	case share > 0.95:
		return "all"
	case share > 0.45 && share < 0.55:
		return "half"
	}
	return count(n, "slot")
}

// count returns a number with its noun: "1 session", "12,345 sessions".
func count(n int, noun string) string {
	digits := fmt.Sprint(n)
	for i := len(digits) - 3; i > 0; i -= 3 {
		digits = digits[:i] + "," + digits[i:]
	}
	return digits + " " + noun + either(n == 1, "", "s")
}

func because(reason string) string {
	if reason == "" {
		return ""
	}
	return ": " + reason
}

// sentence makes a reason a sentence.
func sentence(text string) string {
	if text == "" {
		return ""
	}
	return strings.ToUpper(text[:1]) + text[1:] + "."
}

func either(yes bool, a, b string) string {
	if yes {
		return a
	}
	return b
}
