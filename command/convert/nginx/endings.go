package nginx

import (
	"strings"
)

// followEnding finds the clients' paths that an added ending leads into another location, as "/" leads "/admin" into "/admin/".
// Each gets a zone of its own. If it cannot have one, the returned request bypasses that location.
func followEnding(r request) request {
	s, ending := r.server, strings.TrimPrefix(r.uri, vPath)
	if ending == "" || r.isIndex { // addIndex and checkCandidate deal with those
		return r
	}
	for _, l := range s.locations {
		for cut := max(len(r.zone), len(l.path)-len(ending)); cut < len(l.path) && !r.conv.isSpent(l.d); cut++ {
			own, added := l.path[:cut], l.path[cut:]
			leadsThere := added == ending || !l.exact && strings.HasPrefix(ending, added)
			switch {
			case !leadsThere, !strings.HasPrefix(own, r.zone), !r.pattern.Matches(own), r.found.hasZone(own):
			case isPlain(own):
				r.found.addExactZone(own)
			default:
				r = bypassingGuardsIn(withBypass(r, l), l)
			}
		}
	}
	return r
}
