package request

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/command/convert/draft"
	"github.com/rondel-project/rondel/command/convert/nginx/site"
	"github.com/rondel-project/rondel/command/convert/pattern"
)

// Findings are what the requests of a server have shown so far. Some answers depend on the ways that other requests take.
type Findings struct {
	Zones      map[pattern.Head]bool // all that the server has
	NewZones   []*draft.Zone         // those that AddExactZone has added, and that have no answers yet
	IndexZones int                   // how many directories on this machine have a zone because of their index

	Entered        map[*site.Scope]bool     // the locations that an internal redirect or auth_request leads to
	Detours        map[*site.Scope][]Detour // that may lead to each location
	GuardsNewPaths map[*site.Scope]bool     // a route relies on the proxy to apply the location's rules to its new path
	TakesNewPaths  map[*site.Scope]bool     // the location is internal, and its route must not reject the new path of another route
	Lenders        map[Lender][]string      // see AddLender

	Doubts        Doubts
	OriginDenials int  // in the zone that is being answered
	HasUpstream   bool // requests reach one, which could send X-Accel-Redirect
	ReadsHost     bool // a condition has, so the server's hosts may get different answers

	choices     map[string][]Choice  // see ChoicesIn
	directories []Directory          // see DirectoriesOf
	downloads   []*DownloadDirectory // see DownloadDirectories
}

func (c *Conversion) FindingsOf(s *site.Server) *Findings {
	if c.found[s] == nil {
		c.found[s] = &Findings{
			Entered: map[*site.Scope]bool{}, Detours: map[*site.Scope][]Detour{}, GuardsNewPaths: map[*site.Scope]bool{}, TakesNewPaths: map[*site.Scope]bool{},
			Lenders: map[Lender][]string{}, Doubts: Doubts{server: s, Sources: map[string]bool{}},
			choices: map[string][]Choice{},
		}
	}
	return c.found[s]
}

func (f *Findings) HasZone(path string) bool { return f.Zones[pattern.Head{Text: path}] }

func (f *Findings) hasZoneBelow(prefix string) bool {
	return f.Zones[pattern.Head{Text: prefix, Open: true}]
}

// AddExactZone gives a path a zone while the server's requests are being followed. It reports whether the zone is new.
func (f *Findings) AddExactZone(path string) bool {
	exact := pattern.Head{Text: path}
	if f.Zones[exact] {
		return false
	}
	f.Zones[exact], f.NewZones = true, append(f.NewZones, &draft.Zone{Path: path, Exact: true})
	return true
}

// AddLender records that other routes send a lender's files, and which of their headers those files must not get.
func (f *Findings) AddLender(l Lender, foreignHeaders ...string) {
	f.Lenders[l] = site.Unique(slices.Concat(f.Lenders[l], foreignHeaders))
}

// Doubts are the paths that a server's patterns may read differently from its expressions: see pattern.Pattern.Doubts.
type Doubts struct {
	server *site.Server

	First    *site.Directive // the first that has any
	Counts   *site.Directive // the first whose expression counts bytes
	Coarse   *site.Directive // the first for which ordinary paths count as doubtful, since it tests a new path
	IsUnseen bool            // the answers do not show what such a path would have got otherwise
	Sources  map[string]bool // of the paths that might avoid a rule
}

// Add notes that a block uses a pattern.
// Needed by: location ~ ^/../admin { deny all; }
func (ds *Doubts) Add(block *site.Directive, p *pattern.Pattern) {
	d := cmp.Or(ds.server.PatternLines[p], block)
	if p.CountsBytes {
		ds.Counts = cmp.Or(ds.Counts, d)
	}
	ds.IsUnseen = ds.IsUnseen || p.MayMatchLess
	for _, source := range p.Doubts {
		if ds.First = cmp.Or(ds.First, d); !ds.server.OnlyRejects[p] {
			ds.Sources[source] = true
		}
	}
}

// AddMoved notes that a pattern tests a new path, which has a part of the client's. The odd character may be anywhere in the zone.
// Needed by: rewrite ^/v/(.*) /$1; location ~ ^/a/../ { deny all; }
func (ds *Doubts) AddMoved(p *pattern.Pattern, zone string) {
	for _, source := range p.Doubts {
		if !ds.server.OnlyRejects[p] {
			rest := anchor.ReplaceAllString(strings.TrimPrefix(source, "^"+pattern.Quote(p.Lead)), "$1")
			moved := "^" + pattern.Quote(zone) + ".*(?:" + strings.TrimPrefix(rest, ".*") + ")"
			if ds.Sources[moved] {
				continue
			}
			ds.Sources[moved] = true
			if re, err := regexp.Compile(moved); err != nil || re.MatchString(zone+"éé") || re.MatchString(zone+"éé/éé.a") {
				ds.Coarse = cmp.Or(ds.Coarse, ds.server.PatternLines[p])
			}
		}
	}
}

// anchor finds a "^" that does not negate a class, with the character before it.
var anchor = regexp.MustCompile(`(^|[^\\[:])\^/?`)

// AddUnseen notes that a pattern is taken to match all requests that get to it.
func (ds *Doubts) AddUnseen(p *pattern.Pattern) {
	ds.IsUnseen = ds.IsUnseen || len(p.Doubts) > 0 && !ds.server.OnlyRejects[p]
}

// Detour stands for the requests that get a new path, at which a route runs scripts although the path may belong to another location.
type Detour struct {
	Ending string // of those scripts
	Item   string // for when.raw.target; it matches at least these requests
}

// DetoursTo returns the items of the detours that lead to scripts with an ending in a location, or in one around it. An exception comes last.
func (f *Findings) DetoursTo(l *site.Scope, ending string) (items draft.List) {
	for ; l != nil; l = l.Parent {
		for _, d := range f.Detours[l] {
			if d.Ending == ending {
				items = append(items, d.Item)
			}
		}
	}
	slices.Sort(items)
	slices.Reverse(items) // "~" now comes before "!"
	return slices.Compact(items)
}

// Lender stands for the routes that give a file their headers when another route sends it: those of a location, or of one path.
type Lender struct {
	Location *site.Scope
	Path     string
}
