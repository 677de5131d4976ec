package resolve

import (
	"bytes"
	"time"

	"github.com/hashicorp/go-hclog"
	"golang.org/x/time/rate"

	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/protocol/http1"
	"github.com/rondel-project/rondel/agent/proxy/fanout"
	"github.com/rondel-project/rondel/agent/proxy/fastcgi"
	"github.com/rondel-project/rondel/agent/proxy/files"
	"github.com/rondel-project/rondel/agent/proxy/route"
)

// Resolver is what the requests of an agent share. Many goroutines may use it.
type Resolver struct {
	Disk files.Disk

	peers       Peers
	patience    time.Duration
	log         hclog.Logger
	calls       fanout.Calls
	wideLookups *rate.Limiter // see lookupRate
}

// New returns a resolver. With nil peers, it looks for files on this machine alone. A request that can go on
// without other members waits for them as long as patience.
func New(peers Peers, patience time.Duration, log hclog.Logger) *Resolver {
	return &Resolver{peers: peers, patience: patience, log: log, wideLookups: rate.NewLimiter(lookupRate, 5*lookupRate)}
}

// Service says what kind of instances a route has.
type Service struct {
	Exists        bool // otherwise what is no file gets 404
	FastCGI       bool // an instance speaks it
	MayRunScripts bool // an instance speaks FastCGI, or there is none to tell
	MayServeFiles bool // an instance speaks HTTP, or there is none to tell
}

// Client is what only others know about a request.
type Client interface {
	// Address returns that of the client.
	Address() []byte
	// Passed returns the logins that the request has passed.
	Passed() []files.Login
	// MayHide reports whether the gate may refuse a script of this name if it exists.
	MayHide(name string) bool
	// Members returns those that are present, perhaps with this one.
	Members() []member.ID
	// OwnMembers returns the members of the client's instances, whose version of a file fits its page.
	OwnMembers() []member.ID
	// HasInstanceAt reports whether the route's service has an instance at a member.
	HasInstanceAt(member.ID) bool
}

// Request is a request with its route.
type Request struct {
	*Resolver
	HTTP    *http1.Request
	Site    *route.Site
	Route   route.Match
	Service Service
	Scripts Scripts // of all routes
	Memory  *Memory // of the route
	Client  Client

	IsUpgrade            bool // it asks for a WebSocket, so it gets no file
	RedirectsDirectories bool // the option redirect_directories
	MayWait              bool

	// UsedDisk says that resolving it has used the disk.
	UsedDisk bool

	parts    *route.Parts
	sought   []string       // the names that have been looked for in the route's root
	refused  []files.Coding // see SkipCoding
	withheld int            // how often another agent has withheld its file
}

// Resolve finds the request's target. The first step that finds something ends the search. The caller releases the target.
func (r *Request) Resolve(t *Target) (err error) {
	*t = Target{Path: r.Route.Sent, Query: r.HTTP.Query}
	if r.parts, r.sought = nil, nil; r.Route.Mount() != "" {
		t.Path, t.IsMapped = route.StripPrefix(t.Path, r.Route.Prefix), r.Service.Exists
	}
	if len(r.Route.Files.Try) > 0 {
		err = r.tryCandidates(t)
	} else if err = r.findNamed(t); err == nil && t.goesToService() && r.RedirectsDirectories {
		err = r.redirectWithoutIndex(t)
	}
	if err == nil && t.goesToService() && t.Rewritten == nil && r.Route.Rewrite != "" {
		err = r.rewrite(t)
	}
	if err == nil && t.goesToService() && r.Service.MayServeFiles {
		err = r.findReadable(t)
	}
	if err == nil && t.goesToService() && t.Candidate == nil {
		err = r.findFallback(t)
	}
	if err == nil && t.goesToService() && r.Service.FastCGI {
		err = r.findScript(t)
	}
	return err
}

// goesToService reports whether nothing but the service has been found for the request yet.
func (t *Target) goesToService() bool { return t.Outcome == Forward }

// rewrite gives a request that names no file or script the route's target, and looks for the file of that.
func (r *Request) rewrite(t *Target) error {
	if t.Path[0] != '/' {
		return nil
	}
	if r.Service.FastCGI {
		script, known := fastcgi.ScriptOf(r.Route.Route, string(route.CleanPath(t.Path)), r.MayWait)
		if !known {
			return ErrWouldBlock
		}
		if script != "" {
			return nil
		}
	}
	if r.pathParts().LacksFirstSlash(r.Route.Rewrite) {
		return ErrNoSlash
	}
	t.retarget(r.expand(r.Route.Rewrite))
	if route.HasDotSegments(t.Path) { // such as "..;", by which a request could leave the new prefix
		return ErrDots
	}
	t.IsMapped, t.IsFixed = true, route.IsFixed(r.Route.Rewrite)
	return r.findNamed(t)
}

func (t *Target) retarget(target []byte) {
	t.Rewritten = target
	t.Path, t.Query, _ = bytes.Cut(target, []byte("?"))
}

// expand returns the path and query that a rewrite or a candidate makes of the request.
func (r *Request) expand(template string) []byte {
	return route.Target(template, *r.pathParts(), string(r.HTTP.Query))
}

// pathParts returns what the placeholders stand for in this request.
func (r *Request) pathParts() *route.Parts {
	if r.parts == nil {
		r.parts = new(r.Site.Parts(r.Route.Entry, r.HTTP.Path))
	}
	return r.parts
}

// isFixed reports whether the request gets what the route gives to many: the index of "/", or a fixed target.
func (r *Request) isFixed(t *Target) bool {
	return t.IsFixed || string(route.CleanPath(r.HTTP.Path)) == "/"
}
