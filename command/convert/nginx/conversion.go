package nginx

import (
	"github.com/rondel-project/rondel/command/convert/draft"
	"github.com/rondel-project/rondel/command/convert/pattern"
)

// maxSteps limits the steps of all requests through conditions and locations.
const maxSteps = 1_000_000

// conversion is what the requests of one file share, besides the site.
type conversion struct {
	site     *Site
	patterns *pattern.Comparer
	log      *Log
	found    map[*server]*findings

	steps       int
	failedJoins int // how often a request's pattern could not be joined with another

	serviceList []draft.Service
	services    map[destination]service
	names       draft.Names // of services

	rateUsers  map[string]rateUser // the first route that counts for each zone of limit_req
	hasLogin   bool                // some route has a login, and the note about it is written
	forwarding *directive          // the first that passes a forwarding header on

	origins     map[[4]string]*pattern.Pattern // see originsOf
	rawForms    map[test][]*pattern.Pattern    // see rawPatterns
	joined      map[*mapping][]entry           // see joinedLiterals
	scriptNotes map[*scope][]draft.Note        // see checkScriptDirectories

	dirs        map[string]tree // the directories below each root
	dirsSeen    int             // entries that the search for directories has read
	dirsMatched int             // how often a server's step has been tried on a directory
}

// newConversion begins that of a site.
func newConversion(s *Site, patterns *pattern.Comparer, log *Log) *conversion {
	return &conversion{
		site: s, patterns: patterns, log: log, found: map[*server]*findings{},
		services: map[destination]service{}, names: draft.Names{}, rateUsers: map[string]rateUser{},
		origins: map[[4]string]*pattern.Pattern{}, rawForms: map[test][]*pattern.Pattern{}, joined: map[*mapping][]entry{},
		scriptNotes: map[*scope][]draft.Note{}, dirs: map[string]tree{},
	}
}

// isSpent counts a step, and reports whether the conversion has to stop.
func (c *conversion) isSpent(d *directive) bool {
	if c.steps++; c.steps > maxSteps {
		c.log.Fail(d, "the conditions and locations have too many combinations: convert fewer servers at once")
	}
	return c.log.Err != nil
}
