package nginx

import (
	"slices"

	"github.com/rondel-project/rondel/command/convert/draft"
	"github.com/rondel-project/rondel/command/convert/pattern"
)

// findings are what the requests of a server have shown so far. Some answers depend on the ways that other requests take.
type findings struct {
	zones      map[pattern.Head]bool // all that the server has
	newZones   []*draft.Zone         // those that addExactZone has added, and that have no answers yet
	indexZones int                   // how many directories on this machine have a zone because of their index

	entered        map[*scope]bool     // the locations that an internal redirect or auth_request leads to
	detours        map[*scope][]detour // that may lead to each location
	guardsNewPaths map[*scope]bool     // a route relies on the proxy to apply the location's rules to its new path
	takesNewPaths  map[*scope]bool     // the location is internal, and its route must not reject the new path of another route
	lenders        map[lender][]string // see addLender

	doubts        doubts
	originDenials int  // in the zone that is being answered
	hasUpstream   bool // requests reach one, which could send X-Accel-Redirect
	readsHost     bool // a condition has, so the server's hosts may get different answers

	choices      map[string][]choice            // see choicesIn
	jumpsToRules map[jumpKey][]*pattern.Pattern // see pathsToRules
	directories  []directory                    // see directoriesOf
	downloads    []*downloadDirectory           // see downloadDirectories
}

// findingsOf returns those of a server.
func (c *conversion) findingsOf(s *server) *findings {
	if c.found[s] == nil {
		c.found[s] = &findings{
			entered: map[*scope]bool{}, detours: map[*scope][]detour{}, guardsNewPaths: map[*scope]bool{}, takesNewPaths: map[*scope]bool{},
			lenders: map[lender][]string{}, doubts: doubts{server: s, sources: map[string]bool{}},
			choices: map[string][]choice{}, jumpsToRules: map[jumpKey][]*pattern.Pattern{},
		}
	}
	return c.found[s]
}

// hasZone reports whether the server has a zone for exactly one path.
func (f *findings) hasZone(path string) bool { return f.zones[pattern.Head{Text: path}] }

// hasZoneBelow reports whether it has one for the paths that begin with a prefix.
func (f *findings) hasZoneBelow(prefix string) bool {
	return f.zones[pattern.Head{Text: prefix, Open: true}]
}

// addExactZone gives a path a zone while the server's requests are being followed. It reports whether the zone is new.
func (f *findings) addExactZone(path string) bool {
	exact := pattern.Head{Text: path}
	if f.zones[exact] {
		return false
	}
	f.zones[exact], f.newZones = true, append(f.newZones, &draft.Zone{Path: path, Exact: true})
	return true
}

// addLender records that other routes send a lender's files, and which of their headers those files must not get.
func (f *findings) addLender(l lender, foreignHeaders ...string) {
	f.lenders[l] = unique(slices.Concat(f.lenders[l], foreignHeaders))
}
