package nginx

import (
	"cmp"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/command/convert/draft"
	"github.com/rondel-project/rondel/command/convert/pattern"
)

// doubts are the paths that a server's patterns may read differently from its expressions: see pattern.Pattern.Doubts.
type doubts struct {
	server *server

	d        *directive      // the first that has any
	counts   *directive      // the first whose expression counts bytes
	coarse   *directive      // the first for which ordinary paths count as doubtful, since it tests a new path
	isUnseen bool            // the answers do not show what such a path would have got otherwise
	sources  map[string]bool // of the paths that might avoid a rule
}

// add notes that a block uses a pattern.
func (all *doubts) add(block *directive, p *pattern.Pattern) {
	d := cmp.Or(all.server.lines[p], block)
	if p.CountsBytes {
		all.counts = cmp.Or(all.counts, d)
	}
	all.isUnseen = all.isUnseen || p.MayMatchLess
	for _, source := range p.Doubts {
		if all.d = cmp.Or(all.d, d); !all.server.onlyRejects[p] {
			all.sources[source] = true
		}
	}
}

// addMoved notes that a pattern tests a new path, which has a part of the client's. The odd character may be anywhere in the zone.
func (all *doubts) addMoved(p *pattern.Pattern, zone string) {
	for _, source := range p.Doubts {
		if !all.server.onlyRejects[p] {
			rest := anchor.ReplaceAllString(strings.TrimPrefix(source, "^"+pattern.Quote(p.Lead)), "$1")
			moved := "^" + pattern.Quote(zone) + ".*(?:" + strings.TrimPrefix(rest, ".*") + ")"
			if all.sources[moved] {
				continue
			}
			all.sources[moved] = true
			if re, err := regexp.Compile(moved); err != nil || re.MatchString(zone+"éé") || re.MatchString(zone+"éé/éé.a") {
				all.coarse = cmp.Or(all.coarse, all.server.lines[p])
			}
		}
	}
}

// anchor finds a "^" that does not negate a class, with the character before it.
var anchor = regexp.MustCompile(`(^|[^\\[:])\^/?`)

// addUnseen notes that a pattern is taken to match all requests that get to it.
func (all *doubts) addUnseen(p *pattern.Pattern) {
	all.isUnseen = all.isUnseen || len(p.Doubts) > 0 && !all.server.onlyRejects[p]
}

// isException reports whether an answer with a pattern lets requests pass that a later one would stop.
func isException(answers []answer) bool {
	for i, a := range answers {
		stops := func(later answer) bool {
			return later.Status != 0 && later.Status != a.Status || !a.Include(later.Guards)
		}
		if a.Pattern != nil && a.Status < 400 && slices.ContainsFunc(answers[i+1:], stops) {
			return true
		}
	}
	return false
}

// ruleForDoubts reports a server's doubts. If such paths could avoid a rule among the answers of its zones, it returns
// one that rejects them.
func (w *renderer) ruleForDoubts(s *server, answers [][]answer) *draft.Rule {
	const longest = 3500
	all := w.conv.findingsOf(s).doubts
	if all.d == nil {
		return nil
	}
	outcome, rejects := "may match differently", len(all.sources) > 0 && s.isGuarded() && (all.isUnseen || slices.ContainsFunc(answers, isException))
	if rejects {
		outcome = "gets 403 where it could avoid a rule"
	}
	n := remark(all.d, "nginx's expressions match bytes, so a path with a rare character outside ASCII "+outcome+"; ordinary paths are not affected")
	if all.counts != nil {
		n = note(all.counts, "the expression counts bytes, and a pattern counts characters, so a path outside ASCII "+outcome+": name the characters, as in [a-z0-9]{2}")
	} else if all.coarse != nil && rejects {
		n = note(all.coarse, "the expression matches bytes of a rewritten path, so some ordinary paths outside ASCII get 403: name the characters, as in [a-z0-9]")
	}
	if w.conv.log.Add(n); !rejects {
		return nil
	}
	source := strings.Join(slices.Sorted(maps.Keys(all.sources)), "|")
	if len(source) > longest || w.conv.patterns.Compiled(source) == nil {
		source = `[^[:ascii:]]`
		n = note(all.d, "paths with a character outside ASCII are denied, because many expressions could read them differently: escape the dots that mean a dot")
	}
	return &draft.Rule{At: n.Place, Cites: []draft.Place{n.Place}, Hint: draft.OddPaths, Pattern: w.conv.patterns.Compiled(source), Body: draft.Body{Status: 403}, Notes: []draft.Note{n}}
}
