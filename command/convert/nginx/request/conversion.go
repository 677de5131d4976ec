package request

import (
	"cmp"
	"net/netip"
	"strconv"
	"strings"

	"github.com/rondel-project/rondel/command/convert/draft"
	"github.com/rondel-project/rondel/command/convert/nginx/site"
	"github.com/rondel-project/rondel/command/convert/pattern"
)

// maxSteps limits the steps of all requests through conditions and locations.
const maxSteps = 1_000_000

// Conversion is what the requests of one file share, besides the site.
type Conversion struct {
	Site     *site.Site
	Patterns *pattern.Comparer
	Log      *site.Log
	found    map[*site.Server]*Findings

	Steps       int
	FailedJoins int // how often a request's pattern could not be joined with another

	Services []draft.Service
	services map[Destination]site.Service
	names    draft.Names // of services

	RateUsers  map[string]RateUser // the first route that counts for each zone of limit_req
	hasLogin   bool                // some route has a login, and the note about it is written
	forwarding *site.Directive     // the first that passes a forwarding header on

	origins     map[[4]string]*pattern.Pattern   // see OriginsOf
	rawForms    map[site.Test][]*pattern.Pattern // see rawPatterns
	joined      map[*site.Map][]site.Entry       // see JoinedLiterals
	scriptNotes map[*site.Scope][]draft.Note     // see CheckScriptDirectories

	dirs        map[string]tree // the directories below each root
	dirsSeen    int             // entries that the search for directories has read
	DirsMatched int             // how often a server's step has been tried on a directory
}

func NewConversion(s *site.Site, patterns *pattern.Comparer, log *site.Log) *Conversion {
	return &Conversion{
		Site: s, Patterns: patterns, Log: log, found: map[*site.Server]*Findings{},
		services: map[Destination]site.Service{}, names: draft.Names{}, RateUsers: map[string]RateUser{},
		origins: map[[4]string]*pattern.Pattern{}, rawForms: map[site.Test][]*pattern.Pattern{}, joined: map[*site.Map][]site.Entry{},
		scriptNotes: map[*site.Scope][]draft.Note{}, dirs: map[string]tree{},
	}
}

// IsSpent counts a step, and reports whether the conversion has to stop.
func (c *Conversion) IsSpent(d *site.Directive) bool {
	if c.Steps++; c.Steps > maxSteps {
		c.Log.Fail(d, "the conditions and locations have too many combinations: convert fewer servers at once")
	}
	return c.Log.Err != nil
}

// Destination is what the routes of one service have in common.
type Destination struct {
	Address, Protocol string
	Tls               draft.TLS
}

func (c *Conversion) ServiceFor(pass *site.Directive, to Destination) site.Service {
	if _, known := c.services[to]; !known {
		c.services[to] = c.newService(pass, to)
	}
	return c.services[to]
}

func (c *Conversion) newService(pass *site.Directive, to Destination) (s site.Service) {
	address, protocol := to.Address, to.Protocol
	out, hint := draft.Service{At: site.Place(pass), Protocol: protocol, TLS: to.Tls}, address
	if up := c.Site.Upstreams[strings.ToLower(address)]; up != nil {
		s, out.Instances = c.Log.ReadUpstream(up)
	} else if in, ok := site.ParseInstance(address, map[string]int{"": 80, "https": 443}[protocol]); ok {
		out.Instances = []draft.Instance{in}
		hint, _, _ = strings.Cut(strings.TrimPrefix(in.Address, "www."), ".")
		if _, err := netip.ParseAddr(in.Address); err == nil || hint == "" || hint == "host" {
			hint = map[bool]string{false: "app", true: "php"}[protocol == "fastcgi"]
		}
		if c.names[draft.Name(hint)] > 0 && in.Port > 0 {
			hint += "-" + strconv.Itoa(in.Port)
		}
	}
	if out.Instances != nil {
		out.Name = c.names.Take(cmp.Or(draft.Name(hint), "app"))
		s.Name, c.Services = out.Name, append(c.Services, out)
	}
	return s
}

// ForwardingNote returns the one note for all lines that pass forwarding headers on.
func (c *Conversion) ForwardingNote(d *site.Directive) draft.Note {
	c.forwarding = cmp.Or(c.forwarding, d)
	if c.Site.Proxy.Trusted != nil {
		return site.Remark(c.forwarding, "the application gets the client that client_ip_header names, and none of the load balancer's other forwarding headers except X-Forwarded-Proto; without that option, it would get all forwarding headers of trusted_proxies")
	}
	return site.Remark(c.forwarding, "Rondel replaces a client's forwarding headers: if a load balancer stands in front, list it in trusted_proxies")
}
