package draft

import (
	"fmt"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/command/convert/pattern"
)

// A conditional route also has the guards of the routes that its requests would get otherwise. A Rule has only its
// own. So a guarded rule that others would inherit from becomes conditional too, and gets a higher order than those.

// pair is a rule, and a later one whose guards it must not inherit.
type pair struct{ open, guarded *Rule }

var everyPath = pattern.Must("^/")

// separateGuards repeats the search while it makes rules conditional, because the inheritance does not end at those.
func (b *builder) separateGuards() (pairs []pair) {
	for before := -1; before != b.madeConditional; {
		before = b.madeConditional
		pairs = b.findPairs()
	}
	return pairs
}

func (b *builder) findPairs() (pairs []pair) {
	indexes := map[*Site]index{}
	var wide []*Site
	for _, s := range b.Sites {
		if indexes[s] = indexOf(s.Zones); s.isWide() {
			wide = append(wide, s)
		}
	}
	for _, s := range b.Sites {
		if len(wide) > 0 && wide[0] == s {
			wide = wide[1:]
		}
		wider := slices.DeleteFunc(slices.Clone(wide), func(o *Site) bool { return !fallsTo(s, o) })
		for _, z := range slices.SortedStableFunc(slices.Values(s.Zones), innermostFirst) {
			for at, r := range z.Rules {
				if !r.isConditional() {
					// It inherits only within its own prefix.
					if own := indexes[s][zoneID{path: z.Path}]; z.Exact && own != nil {
						b.separate(z, r, own, own.Rules, &pairs)
					}
					continue
				}
				ends := b.separate(z, r, z, z.Rules[at+1:], &pairs)
				for _, o := range indexes[s].around(z) {
					ends = ends || b.separate(z, r, o, o.Rules, &pairs)
				}
				for _, site := range wider {
					for _, o := range site.Zones {
						if !ends && (strings.HasPrefix(o.Path, z.Path) && !z.Exact || strings.HasPrefix(z.Path, o.Path)) {
							b.separate(z, r, o, o.Rules, &pairs)
						}
					}
				}
			}
		}
	}
	return pairs
}

// isWide reports whether a site has a wildcard, or is for any host.
func (s *Site) isWide() bool {
	return s.Hosts == nil || slices.ContainsFunc(s.Hosts, func(host string) bool { return host[0] == '*' })
}

// fallsTo reports whether a request for a host of s gets the routes of o if none of s matches.
func fallsTo(s, o *Site) bool {
	return o.Hosts == nil || slices.ContainsFunc(o.Hosts, func(wide string) bool {
		suffix, isWildcard := strings.CutPrefix(wide, "*")
		return isWildcard && slices.ContainsFunc(s.Hosts, func(host string) bool { return strings.HasSuffix(host, suffix) })
	})
}

// separate adds the later rules of a zone whose guards r lacks. It reports whether the inheritance ends among them.
func (b *builder) separate(z *Zone, r *Rule, of *Zone, later []*Rule, pairs *[]pair) (ends bool) {
	earlier := z.Rules[:slices.Index(z.Rules, r)]
	for _, o := range later {
		isTaken := func(e *Rule) bool { return b.covers(z, e, o) } // r gets none of its requests
		rejectsAlike := (r.Status == 403 || r.Status == 404) && o.Login == Login{}
		guards := o.Guards
		if r.Status != 0 { // counting a redirect or an error does no harm
			guards.Rate = Rate{}
		}
		// The refusal of a conditional rule holds for other routes too. That of another one is a default for those at or below its path.
		wouldRefuse := o.Status >= 400 && r.Status < 400 && (o.isConditional() || len(of.Path) > len(z.Path))
		if (wouldRefuse || !r.Include(guards) && !rejectsAlike) && b.overlap(z, r, o) && !slices.ContainsFunc(earlier, isTaken) {
			r.isException = r.isException || wouldRefuse && of != z
			if *pairs = append(*pairs, pair{r, o}); !o.isConditional() {
				o.Pattern = everyPath
				b.madeConditional++
				o.Notes = append(slices.Clip(o.Notes), Note{Place: o.At, Minor: true, Text: "keep pattern and order: without them, routes with a pattern or a condition would have these rules too"})
			}
		}
		if !o.isConditional() {
			return true
		}
	}
	return false
}

// checkOwnRoots reports an application's pattern in a zone that has a root of its own. If a request names a directory there, the proxy
// checks its index too. That file is not the application's, so the guards around the zone hold.
// Needed by: location ~ ^/a/\d+$ { proxy_pass http://app; } location /a/ { root /o; } location / { deny 10.0.0.1; }
func (b *builder) checkOwnRoots(s *Site) {
	const text = "requests may be rejected: the rules of line %d also hold for one that names a directory with an index in %s: rename such a directory"
	zones := indexOf(s.Zones)
	for _, z := range s.Zones {
		for _, r := range z.Rules {
			root := z.Rules[len(z.Rules)-1].Root
			if isApplication := r.Pattern != nil && r.Service != "" && r.Root == ""; !isApplication || root == "" {
				continue
			}
			isGuard := func(g *Rule) bool { return g.Status >= 400 && g.Pattern == nil || g.Root != "" && !r.Include(g.Guards) }
			hasOtherRoot := func(g *Rule) bool { return g.Root != "" && g.Root != root }
			for _, o := range zones.around(z) {
				if guard := slices.IndexFunc(o.Rules, isGuard); guard >= 0 && slices.ContainsFunc(o.Rules, hasOtherRoot) {
					b.notes = append(b.notes, Note{Place: r.At, Text: fmt.Sprintf(text, o.Rules[guard].At.Line, root)})
				}
			}
		}
	}
}

func (b *builder) orderGuards(pairs []pair) {
	for _, p := range pairs {
		open, guarded := b.routeOf[p.open], b.routeOf[p.guarded]
		switch {
		case open == nil || guarded == nil:
		case anyFollows([]*route{open}, guarded):
			b.note(open, p.guarded.At, "its rules also hold for some requests that another location answers")
		default:
			guarded.follows = append(guarded.follows, open)
		}
	}
}

func (b *builder) note(r *route, at Place, text string) {
	n := Note{Place: at, Text: text}
	r.Notes, b.notes = append(r.Notes, n), append(b.notes, n)
}
