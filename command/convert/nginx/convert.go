package nginx

import (
	"fmt"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/command/convert/draft"
	"github.com/rondel-project/rondel/command/convert/nginxconf"
	"github.com/rondel-project/rondel/command/convert/pattern"
)

// The limits, besides those of reading.
const (
	MaxZones    = 20_000    // locations and literal redirects of a server
	MaxPatterns = 1000      // of its other regular expressions
	maxSteps    = 1_000_000 // of all requests through conditions and locations
	maxRules    = 1200      // of one zone
)

type directive = nginxconf.Directive

type converter struct {
	pattern.Comparer
	file *nginxconf.Config
	out  draft.Config

	servers     []*server
	named       map[string]bool       // the names of all servers
	upstreams   map[string]*directive // by name
	maps        map[string]*mapping   // by the variable that they define
	rates       map[string]*directive // limit_req_zone by its name
	services    map[destination]service
	names       draft.Names // of services
	patterns    map[string]*pattern.Pattern
	origins     map[[4]string]*pattern.Pattern // see originsOf
	rawForms    map[test][]*pattern.Pattern
	links       map[string][]string     // the option for each root
	dirs        map[string]tree         // the directories below each root
	scriptNotes map[*scope][]draft.Note // see checkScriptDirectories
	spellings   map[string]string       // how the file writes each variable
	isUsed      map[string]bool         // variables that are no flags
	definedBy   map[string]string       // the directive other than set that defines a variable, such as map or geo
	literals    map[string][]string     // see findLiterals
	timeouts    []*directive            // see readTimeout
	rateUsers   map[string]rateUser     // the first route that counts for each zone of limit_req

	wellKnownDirs     map[string][]string // see addWellKnownScripts
	isUnderscoreAName bool                // see hasUnderscoreApart

	isBare     bool       // the file has locations without a server
	hasLogin   bool       // some route has a login, and the note about it is written
	forwarding *directive // the first that passes a forwarding header on
	lostRealIP *directive // clients' addresses differ because of it

	answeringLines int // the locations, rewrites and returns of the file
	filesSeen      int // entries that the search for links has read
	dirsSeen       int // entries that the search for directories has read
	dirsMatched    int // how often a server's step has been tried on a directory
	failedJoins    int // how often a request's pattern could not be joined with another
	steps          int
	err            error // the first
}

// Convert returns the configuration for Rondel that answers like one of nginx, and what differs.
func Convert(file *nginxconf.Config) (draft.Result, error) {
	c := &converter{
		file: file, out: draft.Config{From: file.Name}, named: map[string]bool{}, upstreams: map[string]*directive{}, maps: map[string]*mapping{},
		rates: map[string]*directive{}, services: map[destination]service{}, names: draft.Names{}, patterns: map[string]*pattern.Pattern{},
		literals: map[string][]string{}, origins: map[[4]string]*pattern.Pattern{}, wellKnownDirs: map[string][]string{},
		rawForms: map[test][]*pattern.Pattern{}, isUsed: map[string]bool{}, links: map[string][]string{}, dirs: map[string]tree{},
		scriptNotes: map[*scope][]draft.Note{}, spellings: map[string]string{}, definedBy: map[string]string{}, rateUsers: map[string]rateUser{},
	}
	c.findUses(file.Directives)
	c.readScope(&directive{Name: "http", File: file.Name, Line: 1, Block: c.httpBlock()}, nil)
	if c.err == nil && len(c.servers) == 0 {
		c.err = fmt.Errorf("%s has no server and no location, so there is nothing to convert", file.Name)
	}
	if c.err == nil {
		for _, s := range c.servers {
			c.settleLoosened(s)
		}
		c.addTimeouts()
		c.addSites(c.chooseListeners())
	}
	if c.err != nil {
		return draft.Result{}, c.err
	}
	return draft.Write(&c.out)
}

// httpBlock returns the directives of the block http, also for a file that is only a part of one.
func (c *converter) httpBlock() []*directive {
	top := c.file.Directives
	has := func(name string) bool {
		return slices.ContainsFunc(top, func(d *directive) bool { return d.Name == name })
	}
	var inner, outer []*directive
	switch {
	case has("http"):
		for _, d := range top {
			if r := rowOf(d.Name); d.Name == "http" {
				inner = append(inner, d.Block...)
			} else if r.effect == kept {
				c.fail(d, "%s is not allowed outside of http", d.Name)
			} else if r.effect != harmless {
				c.report(d, strings.TrimSuffix(r.differs, ", and may have rules that reject requests"))
			} else {
				c.noteTuning(d)
			}
		}
		return inner
	case has("location") && !has("server"):
		for _, d := range top {
			if slices.Contains([]string{"upstream", "map", "geo", "limit_req_zone"}, d.Name) {
				outer = append(outer, d)
			} else {
				inner = append(inner, d)
			}
		}
		c.isBare = true
		c.out.Notes = append(c.out.Notes, remark(inner[0], "the file has no server, so other paths may get 404: to translate those too, convert the file that includes this one"))
		return append(outer, &directive{Name: "server", File: inner[0].File, Line: inner[0].Line, Block: inner})
	}
	return top
}

func (c *converter) fail(d *directive, format string, args ...any) {
	if c.err == nil {
		c.err = d.Errorf(format, args...)
	}
}

// isSpent counts a step, and reports whether the conversion has to stop.
func (c *converter) isSpent(d *directive) bool {
	if c.steps++; c.steps > maxSteps {
		c.fail(d, "the conditions and locations have too many combinations: convert fewer servers at once")
	}
	return c.err != nil
}

func place(d *directive) draft.Place {
	return draft.Place{File: d.File, Line: d.Line, Index: d.Index, Source: d.String()}
}

func note(d *directive, text string) draft.Note { return draft.Note{Place: place(d), Text: text} }

// remark returns a note about a difference that does not count.
func remark(d *directive, text string) draft.Note {
	return draft.Note{Place: place(d), Text: text, Minor: true}
}

// report adds a note that holds whichever routes there are.
func (c *converter) report(d *directive, text string) {
	c.out.Notes = append(c.out.Notes, note(d, text))
}

// compiled returns the pattern for an expression that the converter has built.
func (c *converter) compiled(source string) *pattern.Pattern {
	p, known := c.patterns[source]
	if !known {
		p, _ = pattern.Compile(source) // nil, for all paths, if it is too large
		c.patterns[source] = p
	}
	return p
}

func (c *converter) prefix(text string) *pattern.Pattern {
	return c.compiled("^" + pattern.Quote(text))
}
