package request

import (
	"net/textproto"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/rondel-project/rondel/command/convert/draft"
	"github.com/rondel-project/rondel/command/convert/nginx/site"
	"github.com/rondel-project/rondel/command/convert/nginx/tmpl"
	"github.com/rondel-project/rondel/command/convert/pattern"
)

// RawPart returns the key of when.raw that has exactly the value of a template, or "".
func (r Request) RawPart(value string) string {
	name := tmpl.UnknownName(value)
	switch {
	case r.Site.DefinedBy[name] != "": // its name may look like that of a header
		return ""
	case value == tmpl.Target:
		return draft.Target
	case value == tmpl.Query:
		return draft.Query
	case value == tmpl.HostHeader:
		return draft.Header + "Host"
	case name == "remote_addr" && knowsClient(r):
		return draft.Client
	case name == "server_protocol" && r.hasSameProtocols():
		return draft.Protocol
	case name == "request" && r.hasSameProtocols():
		return draft.Line
	case name == "request_method":
		return draft.Method
	case strings.HasPrefix(name, "http_") && name != "http_":
		header := textproto.CanonicalMIMEHeaderKey(strings.ReplaceAll(name[len("http_"):], "_", "-"))
		readsUnderscores := r.Server.ReadsUnderscores() || r.Listener.Fallback.ReadsUnderscores()
		if readsUnderscores && header != "User-Agent" && header != "X-Forwarded-For" { // nginx looks these two up by their names
			header = strings.ReplaceAll(header, "-", "_")
		}
		return draft.Header + header
	case strings.HasPrefix(name, "cookie_") && name != "cookie_":
		return draft.Cookie + name[len("cookie_"):]
	case strings.HasPrefix(name, "arg_") && name != "arg_":
		return draft.Parameter + name[len("arg_"):]
	}
	return ""
}

// hasSameProtocols reports whether clients use the same version of HTTP with both servers. With TLS, Rondel always offers HTTP/2.
// Needed by: listen 443 ssl; if ($server_protocol != HTTP/1.1) { return 403; }
func (r Request) hasSameProtocols() bool {
	offersHTTP2 := func(listen *site.Directive) bool { return slices.Contains(listen.Args, "http2") }
	return !r.Listener.TLS || r.Server.IsOn("http2") || slices.ContainsFunc(r.Listener.Lines, offersHTTP2)
}

// knowsClient reports whether the proxy has the text of $remote_addr for a request. On a listener for both families, nginx writes "::ffff:10.0.0.1".
// Needed by: listen [::]:80 ipv6only=off; if ($remote_addr = 10.0.0.1) { return 403; }
func knowsClient(r Request) bool {
	return r.Site.WhyOtherClient(r.Server) == "" && !r.Listener.IsDualStack
}

func (c *Conversion) rawPatterns(t site.Test) []*pattern.Pattern {
	key := site.Test{Text: t.Text, IgnoresCase: t.IgnoresCase}
	if _, known := c.rawForms[key]; !known {
		c.rawForms[key], _ = pattern.RawFromPCRE(t.Text, t.IgnoresCase) // nil is reported where it is used
	}
	return c.rawForms[key]
}

// ListOf returns the list that a value passes if it passes a test, or nil.
func (c *Conversion) ListOf(t site.Test) (list draft.List) {
	isNoPlainItem := strings.IndexAny(t.Text, "~!") == 0 || strings.ContainsFunc(t.Text, unicode.IsControl)
	switch {
	case t.Network.IsValid():
		list = draft.List{draft.Network(t.Network)}
	case t.Regex == site.IsSet:
		list = draft.List{"!", "!0"}
	case t.IsRegex:
		list = itemsOf(c.rawPatterns(t))
	case t.IgnoresCase && strings.ContainsFunc(t.Text, unicode.IsLetter), isNoPlainItem:
		t.Text, t.IsRegex = "^"+pattern.Quote(t.Text)+"$", true
		return c.ListOf(t)
	default:
		list = draft.List{t.Text}
	}
	if t.IsNegated && list != nil {
		return list.Not()
	}
	return list
}

func itemsOf(patterns []*pattern.Pattern) (list draft.List) {
	for _, p := range patterns {
		if p.Except != nil {
			list = append(list, "!~"+p.Except.Source)
		}
		list = append(list, "~"+p.Source)
	}
	return list
}

// DoubtfulValues returns a list of at least the values that match an expression without a form in RE2.
// If it cannot tell, it returns the empty list, which every value passes.
func DoubtfulValues(t site.Test) draft.List { return itemsOf(pattern.LoosenRaw(t.Text, t.IgnoresCase)) }

// RawCaptured sets the captures of a test that a part has passed. Only redirects can use them, and only those of the target.
func (r Request) RawCaptured(part string, t site.Test) Request {
	if !t.IsRegex || t.IsLiteral || t.IsNegated || t.Regex == site.IsSet {
		return r
	}
	list, known := r.Conv.rawPatterns(t), r.When.Raw[part]
	if len(list) > 1 {
		return r.WithLostCaptures()
	}
	decides := part == draft.Target && len(known) > 0 && known[len(known)-1] == "~"+list[0].Source && known[:len(known)-1].HasOnlyExceptions()
	return r.WithoutCaptures().Captured(list[0], func(n int) string {
		if decides && n <= 9 {
			return "${target" + strconv.Itoa(n) + "}"
		}
		return tmpl.Unknown(strconv.Itoa(n))
	})
}

// Taken lists conditions whose requests have gone another way. A request that starts again need not test them.
type Taken struct {
	key  string
	rest *Taken
}

func (t *Taken) With(when draft.When) *Taken { return &Taken{draft.Key(when), t} }

func (t *Taken) Has(when draft.When) bool {
	for key := draft.Key(when); t != nil; t = t.rest {
		if t.key == key {
			return true
		}
	}
	return false
}

// switchTests has the states of a file that pass each of nginx's tests.
var switchTests = map[string]draft.List{"-f": {"regular"}, "-d": {"directory"}, "-e": {"regular", "directory"}}

// SwitchOf returns the key and the list in when.raw for an if that tests a switch: a file with the same name for all
// requests, as in "if (-f /srv/down) { return 503; }". The key is "" for other conditions.
func SwitchOf(r Request, d *site.Directive) (part string, states draft.List) {
	operator, isNegated := strings.CutPrefix(d.Arg(0), "!")
	states = switchTests[operator]
	if states == nil || site.NamesPath.MatchString(d.Arg(1)) || r.Scope.IsOn("disable_symlinks") { // a route's test follows links
		return "", nil
	}
	file := r.Expand(d.Arg(1))
	if !tmpl.IsFixed(file) || !path.IsAbs(file) || strings.ContainsFunc(file, unicode.IsControl) {
		return "", nil
	}
	if isNegated {
		states = states.Not()
	}
	return draft.File + file, states
}

// identifies finds the variables that have a client's address or name.
var identifies = regexp.MustCompile(`^(binary_|realip_)?remote_|^ssl_client_|^proxy_protocol_|^proxy_add_x_forwarded_for$`)

// SortsClients reports whether an if may keep clients from the usual answer without an error. Another root or upstream is
// mostly a variant of the site, so it counts only if the client's address or name chooses it.
// Needed by: location / { if ($realip_remote_addr != 10.0.0.1) { root /open; } }
func SortsClients(r Request, st *site.Step) bool {
	if st.RedirectsOrRewrites() {
		return r.Site.IsAboutClients(st.Directive)
	}
	isIdentity := func(name string) bool { return identifies.MatchString(name) || r.Site.DefinedBy[name] == "geo" }
	tested := strings.Join(st.Directive.Args, " ")
	for _, name := range r.Site.VariablesIn(tested) { // set may have copied the address
		tested += " " + strings.ReplaceAll(r.Variables[name], "${?", "${")
	}
	return (st.Body.Handler != nil || st.Body.Own["root"] != nil) && slices.ContainsFunc(r.Site.VariablesIn(tested), isIdentity)
}

// IsTakenToExist reports whether an if counts a request's new path as a file. Another fixed path may be a page of the application.
// Needed by: location / { if (!-e $request_filename) { rewrite ^ /a.html last; } }
func (r Request) IsTakenToExist(d *site.Directive) bool {
	switch {
	case !r.Internal || r.Rewritten:
		return false
	case !tmpl.IsFixed(r.URI):
		return r.Scope == r.Server.Scope
	}
	leadsToItself := slices.Contains(r.TestedBy, d) // without the file, nginx would run in a cycle
	return leadsToItself || ScriptPath.Matches(r.URI)
}
