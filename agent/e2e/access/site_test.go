package access

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/gohcl"
	"github.com/hashicorp/hcl/v2/hclsyntax"
)

// site is a configuration with its files. Paths of files and roots begin at the site's directory.
type site struct {
	title    string
	routes   []*route
	tree     tree
	services map[string]backend
	options  string   // of the block proxy
	appRoot  string   // the directory that the HTTP application serves itself, if any
	appIndex []string // the names that it tries as an index before the usual ones
}

type backend int

const (
	noBackend backend = iota
	fastCGI
	application
	pagesOnly // a second application, which serves no files
)

// route is a route as the manual describes it. Its text has $SITE for the site's directory, $USERS
// for the password file, and $SSO for the URL of the single sign-on server.
type route struct {
	name, text   string
	hosts, paths []string
	pattern      *regexp.Regexp

	Host        hcl.Expression `hcl:"host,optional"`
	Path        hcl.Expression `hcl:"path,optional"`
	Exact       bool           `hcl:"exact,optional"`
	Pattern     string         `hcl:"pattern,optional"`
	Order       int            `hcl:"order,optional"`
	Service     string         `hcl:"service,optional"`
	Allow       []string       `hcl:"allow,optional"`
	Deny        []string       `hcl:"deny,optional"`
	StripPrefix bool           `hcl:"strip_prefix,optional"`
	Rewrite     string         `hcl:"rewrite,optional"`
	When        *condition     `hcl:"when,block"`
	RateLimit   *ignored       `hcl:"rate_limit,block"`
	BasicAuth   *login         `hcl:"basic_auth,block"`
	ForwardAuth *login         `hcl:"forward_auth,block"`
	Respond     *respond       `hcl:"respond,block"`
	Files       *files         `hcl:"files,block"`
	FastCGI     *scripts       `hcl:"fastcgi,block"`
	Other       hcl.Body       `hcl:",remain"`
}

type ignored struct {
	Other hcl.Body `hcl:",remain"`
}

type condition struct {
	Method []string          `hcl:"method,optional"`
	Scheme string            `hcl:"scheme,optional"`
	Header map[string]string `hcl:"header,optional"`
	Query  map[string]string `hcl:"query,optional"`
	Raw    *hcl.Attribute    `hcl:"raw,optional"`

	raw []func(request) bool // nil if the model does not know one of its parts
}

type login struct {
	SkipFrom      []string `hcl:"skip_from,optional"`
	SkipPreflight bool     `hcl:"skip_preflight,optional"`
	Other         hcl.Body `hcl:",remain"`
}

type respond struct {
	Status int      `hcl:"status"`
	Other  hcl.Body `hcl:",remain"`
}

type files struct {
	Root     string   `hcl:"root,optional"`
	Index    []string `hcl:"index,optional"`
	Fallback string   `hcl:"fallback,optional"`
	Try      []string `hcl:"try,optional"`
	TryHTML  bool     `hcl:"try_html,optional"`
	Hide     []string `hcl:"hide,optional"`
	Other    hcl.Body `hcl:",remain"`
}

type scripts struct {
	Scripts []string `hcl:"scripts,optional"`
	Other   hcl.Body `hcl:",remain"`
}

func parseBlocks(t *testing.T, text string) hclsyntax.Blocks {
	t.Helper()
	file, problems := hclsyntax.ParseConfig([]byte(text), "site.hcl", hcl.InitialPos)
	if problems.HasErrors() {
		t.Fatalf("%v\n%s", problems, text)
	}
	return file.Body.(*hclsyntax.Body).Blocks
}

// parseRoute reads one route block, and fills in the defaults.
func parseRoute(t *testing.T, text string) *route {
	t.Helper()
	block := parseBlocks(t, text)[0]
	r := &route{name: block.Labels[0], text: text, Service: block.Labels[0]}
	if problems := gohcl.DecodeBody(block.Body, nil, r); problems.HasErrors() {
		t.Fatalf("%v\n%s", problems, text)
	}
	r.hosts, r.paths, r.pattern = oneOrMore(r.Host, ""), oneOrMore(r.Path, "/"), regexp.MustCompile(r.Pattern)
	if r.When != nil && r.When.Raw != nil {
		r.When.raw = parseRaw(r.When.Raw)
	}
	if r.Files == nil {
		r.Files = &files{}
	}
	r.Files.Root = strings.TrimSuffix(strings.TrimPrefix(r.Files.Root, "$SITE"), "/")
	if r.FastCGI == nil || r.FastCGI.Scripts == nil {
		r.FastCGI = &scripts{Scripts: []string{"/index.php"}}
	}
	return r
}

// oneOrMore reads an option that is a string or a list of strings.
func oneOrMore(option hcl.Expression, otherwise string) (list []string) {
	if !gohcl.DecodeExpression(option, nil, &list).HasErrors() && list != nil {
		return list
	}
	_ = gohcl.DecodeExpression(option, nil, &otherwise) // a missing option leaves the default
	return []string{otherwise}
}

func (r *route) isConditional() bool { return r.Pattern != "" || r.When != nil }

func (r *route) refuses() bool { return r.Respond != nil && r.Respond.Status >= 400 }

// isModelled reports whether the model knows all conditions of the site.
func (s *site) isModelled() bool {
	return !slices.ContainsFunc(s.routes, func(r *route) bool { return r.When != nil && r.When.Raw != nil && r.When.raw == nil })
}

func (s *site) config() string {
	var text strings.Builder
	for _, r := range s.routes {
		text.WriteString(r.text + "\n")
	}
	return text.String()
}

func (s *site) without(r *route) *site {
	smaller := *s
	smaller.routes = slices.DeleteFunc(slices.Clone(s.routes), func(other *route) bool { return other == r })
	return &smaller
}
