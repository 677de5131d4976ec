package draft

import (
	"cmp"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/command/convert/pattern"
)

// index finds the zones of a site.
type index map[zoneID]*Zone

type zoneID struct {
	path  string
	exact bool
}

func indexOf(zones []*Zone) index {
	all := index{}
	for _, z := range zones {
		all[zoneID{z.Path, z.Exact}] = z
	}
	return all
}

// around returns the zones that a request in z falls through to, in order.
func (all index) around(z *Zone) (list []*Zone) {
	for end := len(z.Path); end > 0; end-- {
		if o := all[zoneID{path: z.Path[:end]}]; o != nil && o != z {
			list = append(list, o)
		}
	}
	return list
}

// prefix returns the pattern for the paths of a zone that is not exact.
func (b *builder) prefix(z *Zone) *pattern.Pattern {
	if b.prefixes[z.Path] == nil {
		b.prefixes[z.Path] = pattern.Prefix(z.Path)
	}
	return b.prefixes[z.Path]
}

// overlap reports whether a request in a zone may match two rules. The first is of that zone.
func (b *builder) overlap(z *Zone, r, o *Rule) bool {
	if z.Exact {
		return !r.When.excludes(o.When) && o.Pattern.Matches(z.Path)
	}
	return !r.When.excludes(o.When) && b.Overlap(b.prefix(z), r.Pattern, o.Pattern)
}

// covers reports whether wide matches every request in a zone that r matches.
func (b *builder) covers(z *Zone, wide, r *Rule) bool {
	if z.Exact {
		return wide.When.Covers(r.When) && wide.Pattern.Matches(z.Path)
	}
	return wide.When.Covers(r.When) && b.Covers(wide.Pattern, b.prefix(z), r.Pattern)
}

// simplify drops the rules and zones without which a site answers the same.
func (b *builder) simplify(s *Site) {
	for _, z := range s.Zones {
		b.dropShadowed(z)
		for _, r := range z.Rules {
			b.notes = append(b.notes, r.Notes...)
		}
		b.dropRedundant(z)
	}
	all := indexOf(s.Zones)
	// The longest zones come first, so each is compared with a parent that is still whole.
	zones := slices.SortedStableFunc(slices.Values(s.Zones), innermostFirst)
	for _, z := range zones {
		if around := all.around(z); len(around) > 0 {
			b.dropInherited(z, around[0])
		}
	}
	const few = 200 // each costs a pattern
	for _, z := range zones {
		if around := all.around(z); z.Exact && len(around) > 0 && len(zones) <= few {
			shareLongList(z, around[0])
		}
	}
	s.Zones = slices.DeleteFunc(s.Zones, func(z *Zone) bool { return len(z.Rules) == 0 })
}

// shareLongList moves the rules of an exact path into its parent, if both begin with the same long list. A route is
// either exact or not, so the list would be written twice.
func shareLongList(z, parent *Zone) {
	const long = 16
	at := slices.IndexFunc(parent.Rules, func(r *Rule) bool { return r.Pattern.Matches(z.Path) })
	if len(z.Rules) == 0 || at < 0 || z.Rules[0].When.items() < long || z.Rules[0].key() != parent.Rules[at].key() ||
		slices.ContainsFunc(z.Rules, func(r *Rule) bool { return r.Pattern != nil || r.isRelative() }) {
		return
	}
	for _, r := range z.Rules[1:] {
		r.Pattern = pattern.Exact(z.Path)
	}
	parent.Rules, z.Rules = slices.Insert(parent.Rules, at+1, z.Rules[1:]...), nil
}

func innermostFirst(a, b *Zone) int {
	rank := func(z *Zone) int {
		if z.Exact {
			return 2*len(z.Path) + 1
		}
		return 2 * len(z.Path)
	}
	return cmp.Compare(rank(b), rank(a))
}

func (b *builder) dropShadowed(z *Zone) {
	var kept []*Rule
	for _, r := range z.Rules {
		if !slices.ContainsFunc(kept, func(earlier *Rule) bool { return b.covers(z, earlier, r) }) {
			kept = append(kept, r)
		}
	}
	z.Rules = kept
}

// dropRedundant drops the rules whose requests get the same answer from later ones, and joins those that differ only in one list.
func (b *builder) dropRedundant(z *Zone) {
	for i := len(z.Rules) - 2; i >= 0; i-- {
		r, next := z.Rules[i], z.Rules[i+1]
		if !r.GuardsNewPaths && b.isRedundant(z, r, z.Rules[i+1:]) {
			z.Rules = slices.Delete(z.Rules, i, i+1)
			continue
		}
		if either, ok := r.When.or(next.When); ok && r.Pattern.Text() == next.Pattern.Text() && Key(r.Body) == Key(next.Body) {
			joined := *r
			joined.GuardsNewPaths = r.GuardsNewPaths || next.GuardsNewPaths
			joined.When, joined.Notes, joined.Cites = either, slices.Concat(r.Notes, next.Notes), slices.Concat(r.Cites, next.Cites[:min(len(next.Cites), 4)])
			z.Rules = slices.Replace(z.Rules, i, i+2, &joined)
		}
	}
}

func (b *builder) isRedundant(z *Zone, r *Rule, later []*Rule) bool {
	body := Key(r.Body)
	hidesDotFiles := (r.Status == 403 || r.Status == 404) && r.Pattern != nil && b.Covers(dotFile, r.Pattern)
	looksDifferent := func(o *Rule) bool {
		return len(without(r.Response, o.Response)) > 0 || r.ErrorPage != "" && r.ErrorPage != o.ErrorPage
	}
	if hidesDotFiles && onlyFiles(later) && !slices.ContainsFunc(later, looksDifferent) && !b.Overlap(b.prefix(z), r.Pattern, wellKnown) {
		return true // no route serves dot files, except for that directory and those in it
	}
	for _, o := range later {
		if !b.overlap(z, r, o) {
			continue
		}
		if Key(o.Body) != body || r.Pattern != o.Pattern && strings.Contains(body, "{1}") {
			return false
		}
		if b.covers(z, o, r) {
			return true
		}
	}
	return false
}

var (
	dotFile   = pattern.Must(`/\.`)
	wellKnown = pattern.Must(`^(/[^./][^/]*)*/\.well-known(/[^./][^/]*)*/?$`)
)

// onlyFiles reports whether the rules answer nothing but the file that a path names, and ask for no login.
func onlyFiles(rules []*Rule) bool {
	isOther := func(candidate string) bool { return !strings.HasPrefix(candidate, "{path}") }
	return len(rules) > 0 && !rules[len(rules)-1].isConditional() && !slices.ContainsFunc(rules, func(r *Rule) bool {
		return r.Status != 403 && r.Status != 404 && (r.Root == "" || r.Service != "" || r.Login != Login{} || slices.ContainsFunc(r.Try, isOther))
	})
}

// dropInherited drops the last rules of a zone if they are those that its requests would meet in the parent.
func (b *builder) dropInherited(z, parent *Zone) {
	var met []*Rule
	for _, r := range parent.Rules {
		if !b.overlap(z, &Rule{}, r) {
			continue
		}
		seen := *r
		if b.covers(z, &Rule{Pattern: r.Pattern}, &Rule{}) {
			seen.Pattern = nil
		}
		if met = append(met, &seen); !seen.isConditional() {
			break
		}
	}
	own := len(z.Rules) - len(met)
	if own >= 0 && slices.EqualFunc(z.Rules[own:], met, func(a, b *Rule) bool { return a.key() == b.key() && !a.isRelative() }) {
		z.Rules = z.Rules[:own]
	}
}
