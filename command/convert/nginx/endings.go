package nginx

import (
	"strings"

	"github.com/rondel-project/rondel/command/convert/draft"
	"github.com/rondel-project/rondel/command/convert/pattern"
)

// followEnding finds the clients' paths that an added ending leads into another location, as "/" leads "/admin" into "/admin/".
// Each gets a zone of its own. If it cannot have one, the returned request bypasses that location.
func (c *converter) followEnding(r request) request {
	s, ending := r.server, strings.TrimPrefix(r.uri, vPath)
	if ending == "" || r.isIndex { // addIndex and checkCandidate deal with those
		return r
	}
	for _, l := range s.locations {
		for cut := max(len(r.zone), len(l.path)-len(ending)); cut < len(l.path) && !c.isSpent(l.d); cut++ {
			own, added := l.path[:cut], l.path[cut:]
			leadsThere := added == ending || !l.exact && strings.HasPrefix(ending, added)
			switch exact := (pattern.Head{Text: own}); {
			case !leadsThere, !strings.HasPrefix(own, r.zone), !r.pattern.Matches(own), s.zones[exact]:
			case isPlain(own):
				s.zones[exact], s.newZones = true, append(s.newZones, &draft.Zone{Path: own, Exact: true})
			default:
				r = c.bypassingGuardsIn(c.bypassing(r, l), l)
			}
		}
	}
	return r
}
