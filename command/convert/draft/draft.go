package draft

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/command/convert/pattern"
)

// Config is everything that goes into the file.
type Config struct {
	From     string // the name of the converted file
	Proxy    Proxy
	Services []Service
	Sites    []*Site // one that a request may fall through to comes later
	Notes    []Note  // about no route in particular
}

// Proxy has the options of the section "proxy".
type Proxy struct {
	At            Place
	HTTP, HTTPS   string
	IPv4Only      []string
	Certificates  [][2]string // each with its key
	Disabled      bool        // HTTPS and the certificates are only comments
	RedirectHTTPS bool
	HTTP3         bool
	OnlyTLS13     bool
	Compress      bool
	Timeouts      map[string]string
	ProxyProtocol bool // from Trusted, which are then no trusted proxies
	Trusted       []string
	ClientHeader  string // in which the trusted proxies name the client
	Recursive     bool   // they skip each other in that header

	request, response map[string]string
	hidden            []string // the headers that all routes with a service hide
	maxBody, charset  string
	allBuffers        string // "" for the default
	hasFiles          bool   // some route has a root
}

// Service is a service with its instances.
type Service struct {
	At        Place
	Name      string
	Protocol  string
	Instances []Instance
	TLS       TLS
}

// TLS is the block "instance_tls" of a service.
type TLS struct {
	ServerName, CAFile string
	CertFile, KeyFile  string
	SkipVerify         bool
}

// Instance is where a service listens.
type Instance struct {
	Address, Socket string
	Port, Weight    int
	MaxConnections  int
	Backup          bool
}

// Site is how the requests for some hosts are answered.
type Site struct {
	Name  string
	Hosts []string // none: any host
	Zones []*Zone
}

// Zone is one path, or a prefix with a final slash. A request is in the zone of its path, or else of its longest
// prefix. The first rule that matches answers it; if none does, the next shorter prefix follows.
type Zone struct {
	Path  string
	Exact bool
	Rules []*Rule
}

// Rule is an answer with its conditions.
type Rule struct {
	At      Place
	Cites   []Place // its location, and the lines that lead to it there
	Hint    string  // for the route's name
	Pattern *pattern.Pattern
	When    When
	Body
	Notes []Note

	// GuardsNewPaths marks a refusal that another rule's new path may meet. It stays even if clients get the same answer without it.
	GuardsNewPaths bool

	isException bool // from the refusal of another zone, which equal rules of that zone may have to follow
}

// OddPaths is the hint of the rule that rejects the paths which a pattern may read differently. It has a note of its own.
const OddPaths = "odd-paths"

func (r *Rule) isConditional() bool { return r.Pattern != nil || !r.When.isZero() }

// Body has the options of a route that say what happens to a request.
type Body struct {
	Guards
	Status   int     `json:",omitempty"`
	Location string  `json:",omitempty"`
	Text     *string `json:",omitempty"`

	Service     string `json:",omitempty"`
	Balance     string `json:",omitempty"`
	HashOn      string `json:",omitempty"`
	NotSticky   bool   `json:",omitempty"`
	CleanPath   bool   `json:",omitempty"`
	StripPrefix bool   `json:",omitempty"`
	Rewrite     string `json:",omitempty"`

	Root         string            `json:",omitempty"`
	Try          []string          `json:",omitempty"`
	Index, Links []string          `json:",omitempty"`
	MaxAge       string            `json:",omitempty"`
	FileHeaders  map[string]string `json:",omitempty"`
	Accel        map[string]string `json:",omitempty"`

	Scripts  []string          `json:",omitempty"`
	CatchAll bool              `json:",omitempty"`
	Params   map[string]string `json:",omitempty"`

	Request   map[string]string `json:",omitempty"`
	Response  map[string]string `json:",omitempty"`
	Hidden    []string          `json:",omitempty"` // headers of the service that clients do not get, unless Response has a value for them
	Locations map[string]string `json:",omitempty"`
	Charset   string            `json:",omitempty"`
	// LendsHeaders says that other routes serve its file, which gets Response there too.
	LendsHeaders bool              `json:",omitempty"`
	ErrorPage    string            `json:",omitempty"`
	Timeouts     map[string]string `json:",omitempty"`
	MaxBody      string            `json:",omitempty"` // a refusal has none, and gets the proxy's
	ChunkedBody  string            `json:",omitempty"` // if it differs from MaxBody
	Buffer       string            `json:",omitempty"`
}

// NeverServed is the candidate of a route that sends no file.
const NeverServed = "/.none"

// NoIndex is the index of a route that only redirects to directories.
const NoIndex = "no-index"

// isRelative reports whether the body means something else at another path.
func (b *Body) isRelative() bool {
	return b.StripPrefix || strings.Contains(b.Location+b.Rewrite+strings.Join(b.Try, ""), "{rest}")
}

// Guards are the rules that a request has to pass.
type Guards struct {
	Allow, Deny []string `json:",omitempty"`
	Login       Login    `json:",omitzero"`
	SkipFrom    []string `json:",omitempty"`
	Rate        Rate     `json:",omitzero"`
}

// Login is basic_auth, forward_auth or both.
type Login struct {
	File, Realm, URL string
	Headers          string // for the request to URL, as lines of "name:value"
}

// Rate is the block "rate_limit".
type Rate struct {
	Requests, Burst int
	Per             string
}

// Include reports whether a request that has passed g passes o too.
func (g Guards) Include(o Guards) bool {
	addresses := len(o.Allow)+len(o.Deny) == 0 || slices.Equal(g.Allow, o.Allow) && slices.Equal(g.Deny, o.Deny)
	login := o.Login == Login{} || g.Login == o.Login && slices.Equal(g.SkipFrom, o.SkipFrom)
	return addresses && login && (o.Rate == Rate{} || g.Rate == o.Rate)
}

// Place is a line of the converted file.
type Place struct {
	File   string
	Line   int
	Index  int    // orders the places of all files
	Source string // what the line says
}

// Subject returns the beginning of the line, without the values that may be secret.
func (p Place) Subject() string {
	words := strings.Fields(p.Source)
	if len(words) > 2 && (strings.HasSuffix(words[0], "_header") || strings.HasSuffix(words[0], "_param")) {
		return words[0] + " " + words[1]
	}
	name, _, _ := strings.Cut(p.Source, " ")
	return name
}

// Note says what differs because of a line.
type Note struct {
	Place
	Text string
	// Minor marks what neither a visitor nor the application sees, unless it holds for every site.
	Minor bool
	// NeedsIndex marks a difference that a route avoids if no file counts as its index.
	NeedsIndex bool
}

// Key returns a text that is equal for values that mean the same: bodies, conditions, or lists of them.
func Key(values ...any) string {
	text, _ := json.Marshal(values) // the types of this package have no value that fails
	return string(text)
}

func (r *Rule) key() string { return Key(r.Pattern.Text(), r.When, r.Body, r.GuardsNewPaths) }

// Key returns a text that is equal for zones that answer alike.
func (z *Zone) Key() string {
	parts := []string{Key(z.Path, z.Exact)}
	for _, r := range z.Rules {
		parts = append(parts, r.key())
	}
	return strings.Join(parts, "")
}

func sortedKeys[T any](m map[string]T) []string { return slices.Sorted(maps.Keys(m)) }
