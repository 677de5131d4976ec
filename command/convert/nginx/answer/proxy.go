package answer

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/rondel-project/rondel/command/convert/draft"
	"github.com/rondel-project/rondel/command/convert/nginx/request"
	"github.com/rondel-project/rondel/command/convert/nginx/site"
	"github.com/rondel-project/rondel/command/convert/nginx/tmpl"
	"github.com/rondel-project/rondel/command/convert/pattern"
)

// SetService lets an answer go to a service. It reports whether that has a usable server.
func (a *Answer) SetService(s site.Service) bool {
	a.Service, a.Balance, a.HashOn = s.Name, s.Balance, s.HashOn
	return s.Name != ""
}

// AddLocations translates proxy_redirect. Its default turns the URL of proxy_pass back into the location's path.
func AddLocations(r request.Request, a *Answer, from, to string) {
	lines := r.Scope.All("proxy_redirect")
	a.Locations = map[string]string{}
	if from != "" && (lines == nil || slices.ContainsFunc(lines, func(d *site.Directive) bool { return d.Arg(0) == "default" })) {
		a.Locations[from] = to
	}
	isURLOrPath := func(text string) bool { return site.IsURL(text) || strings.HasPrefix(text, "/") }
	asHost := strings.NewReplacer(tmpl.HostHeader, tmpl.Host, tmpl.Unknown("server_name"), tmpl.Host)
	for _, d := range lines {
		from, to := r.Settled(r.Expand(d.Arg(0))), asHost.Replace(r.Expand(d.Arg(1)))
		for _, own := range []string{tmpl.Scheme, r.Listener.Scheme()} {
			if rest, ok := strings.CutPrefix(to, own+"://"+tmpl.Host+"/"); ok {
				to = "/" + rest
			}
		}
		switch to = r.Settled(to); {
		case len(d.Args) < 2, from == to:
		case !tmpl.IsFixed(from+to) || !isURLOrPath(from) || !isURLOrPath(to):
			a.Notes = append(a.Notes, site.Note(d, "the application's Location is not changed: headers.locations replaces only a fixed beginning"))
		case a.Locations[from] == "":
			a.Locations[from] = to
		}
	}
}

// AddRequestHeaders translates proxy_set_header.
func AddRequestHeaders(r request.Request, a *Answer) {
	isSent := map[string]bool{}
	for _, d := range r.Scope.All("proxy_set_header") {
		name, value := request.HeaderName(a.Request, d.Arg(0)), r.Settled(r.Expand(d.Arg(1)))
		if site.IsForwarding(name) && r.Site.IsFromClient(value) {
			a.Notes = append(a.Notes, r.Conv.ForwardingNote(d))
		}
		lower := strings.ToLower(name)
		if value == "" && isSent[lower] { // it does not take back the earlier line
			continue
		} else if value != "" && !slices.Contains(request.FixedHeaders, lower) {
			if isSent[lower] {
				a.Notes = append(a.Notes, site.Note(d, "the application gets this header once, where nginx sends it for each line: remove the other line"))
			}
			isSent[lower] = true
		}
		written, ok := r.WithPlaceholders(value)
		isUsualHost := lower == "host" && (value == "" || d.Arg(1) == "$host:$server_port" && r.AnyScheme)
		isClientsOwn := value == tmpl.Unknown("http_"+strings.ReplaceAll(lower, "-", "_")) && (!strings.Contains(name, "_") || r.Server.ReadsUnderscores())
		switch {
		case lower == "upgrade" && value == "":
			a.Notes = append(a.Notes, site.Note(d, "WebSockets still reach the application: to reject them, add a route with when on this header"))
		case r.Site.OverridesBalancer(lower, d.Arg(1)) && d.Arg(1) == "$scheme" && r.AnyScheme: // when.scheme follows that header too
			a.Notes = append(a.Notes, site.Note(d, "the application gets the scheme that a trusted proxy names, where nginx sends that of the connection: check that the load balancer sets this header"))
		case r.Site.OverridesBalancer(lower, d.Arg(1)):
			a.Request[name] = written
		case isDefaultHeader(lower, d.Arg(1)), isUsualHost, slices.Contains(request.FixedHeaders, lower):
			delete(a.Request, name)
		case isClientsOwn && site.DefaultHeaders[lower] == "":
		case lower == "remote-user" && value == tmpl.Unknown("remote_user") && a.Login.File != "" && a.SkipFrom == nil: // basic_auth sends it
		case r.Site.IsReplaced(lower, value):
			delete(a.Request, name)
		case ok && site.IsHeader(name, written):
			a.Request[name] = written
		case site.DefaultHeaders[lower] != "":
			delete(a.Request, name)
			a.Notes = append(a.Notes, site.Note(d, "the application gets Rondel's own value: "+r.Site.Lacks(d, value)))
		default:
			if a.Notes = append(a.Notes, site.Note(d, "the application does not get this header: "+r.Site.WhyNoHeader(d, value))); site.IsToken(name) {
				a.Request[name] = "" // a client could send it
			}
		}
	}
}

func isDefaultHeader(name, value string) bool {
	return slices.Contains(strings.Fields(site.DefaultHeaders[name]), value)
}

// TLSOf translates the directives for TLS to an upstream. Unlike Rondel, nginx verifies nothing by default.
func TLSOf(r request.Request, a *Answer, address string) draft.TLS {
	s := r.Scope
	tls := draft.TLS{SkipVerify: !s.IsOn("proxy_ssl_verify")}
	file := func(name string) string {
		d := s.Last(name)
		if d == nil {
			return ""
		}
		if value := r.Expand(d.Arg(0)); !tmpl.IsFixed(value) {
			a.Notes = append(a.Notes, site.Note(d, "instance_tls lacks this file: "+r.Site.Lacks(d, value)))
			return ""
		}
		return r.Site.InDir(r.Expand(d.Arg(0)))
	}
	if cert, key := file("proxy_ssl_certificate"), file("proxy_ssl_certificate_key"); cert != "" && key != "" {
		tls.CertFile, tls.KeyFile = cert, key
	}
	if !tls.SkipVerify {
		tls.CAFile = file("proxy_ssl_trusted_certificate")
	}
	if !tls.SkipVerify || s.IsOn("proxy_ssl_server_name") {
		tls.ServerName = tlsName(r, a, address)
	}
	return tls
}

// tlsName returns the name that nginx sends to an upstream and verifies, or "" if that is the instance's address.
func tlsName(r request.Request, a *Answer, address string) string {
	name, d := address, r.Scope.Last("proxy_ssl_name")
	if d != nil {
		name = strings.ReplaceAll(r.Set("proxy_host", address).Expand(d.Arg(0)), tmpl.HostHeader, tmpl.Host)
	}
	if name == tmpl.Host && len(r.Server.Names) > 0 && site.IsHost(r.Server.Names[0]) {
		name = r.Server.Names[0]
		n := site.Note(d, "the application is always asked for the name "+name+", whatever host a request has")
		n.Minor = len(r.Server.Names) == 1
		a.Notes = append(a.Notes, n)
	}
	in, isValid := site.ParseInstance(name, 443)
	switch {
	case !isValid && d != nil:
		a.Notes = append(a.Notes, site.Note(d, "the application is asked for the name of its address, until you set server_name in instance_tls: "+r.Site.Lacks(d, name)))
	case name != address || r.Site.Upstreams[address] != nil || in.Address == "" && in.Socket == "":
		host, _, _ := strings.Cut(name, ":")
		return cmp.Or(in.Address, host)
	}
	return ""
}

const writeFirstSlash = `write the slash yourself, as in "^/api/(.*)" with "/$1", and convert again`

// ForwardValid forwards requests, and reports those whose new path has no first slash. nginx makes no valid request of such a
// path, and a route's rewrite that begins with the capture rejects it too. With a slash before the capture, the application
// would get "/admin" for "/apiadmin", without the rules for "/api/admin".
// Needed by: location /api { rewrite ^/api(.+) $1 break; proxy_pass http://app; }
func ForwardValid(r request.Request, guards draft.Guards, forward func(request.Request) Answer) []Answer {
	report := func(result string) request.Request {
		text := "where the new path has no first slash, nginx makes no valid request, and Rondel " + result + ": " + writeFirstSlash
		return r.With(site.Note(cmp.Or(r.Cause, r.Scope.Directive), text))
	}
	switch {
	case r.Cause != nil && r.Cause.Name == "proxy_pass" && (r.URI == "" || mayBeEmpty(r)):
		return forwardEmptyCapture(r, forward)
	case tmpl.IsFixed(r.URI) && !strings.HasPrefix(r.URI, "/"):
		a := Respond(report("responds with 404"), 404)
		a.Guards, a.Hint, a.Dir, a.isInvalid = guards, a.Hint+"-invalid", tmpl.FixedDir(r.Root()+"/"), true
		AddHeaders(r, &a)
		return []Answer{a}
	case strings.HasPrefix(r.URI, tmpl.Rest): // the client's path had a slash there, so it has met the rules
		return []Answer{forward(report("adds one"))}
	case mayLackFirstSlash(r), mayBeEmpty(r):
		return []Answer{forward(report("responds with 400"))}
	}
	return []Answer{forward(r)}
}

// forwardEmptyCapture is ForwardValid for a proxy_pass whose path may be empty. nginx accepts that as a URL without a path.
// Needed by: location ~ ^/a(/\w+)?$ { proxy_pass http://app$1; }
func forwardEmptyCapture(r request.Request, forward func(request.Request) Answer) []Answer {
	withSlash := func(r request.Request) Answer {
		r.URI = cmp.Or(r.URI, "/")
		a := forward(r.With(site.Note(r.Cause, "if the capture is empty, the application gets /, where nginx may send the client's path: write a slash before the capture")))
		if tmpl.FirstCapture.MatchString(a.Rewrite) {
			a.Rewrite = "/" + a.Rewrite
		}
		return a
	}
	if r.Patterns.Covers(SlashOrEnd, r.TextsOf("/x"+r.URI)) {
		return []Answer{withSlash(r)}
	}
	others := forward(r.With(site.Note(r.Cause, "a request gets 400 if its new path has no first slash: "+writeFirstSlash)))
	n, _ := LeadingCapture(r.Patterns, r.Pattern, r.URI)
	empty := r.Pattern.WithGroup(n, emptyGroup(r.Pattern, n))
	if tmpl.FirstCapture.FindString(r.URI) != r.URI || empty == nil || r.Patterns.Overlap(empty, r.Pattern.WithGroup(n, ".+")) { // no pattern has just those requests
		return []Answer{others}
	}
	r.Pattern = empty
	return []Answer{withSlash(r), others}
}

// SlashOrEnd matches the values of LeadingCapture that are empty or begin with a slash.
var SlashOrEnd = pattern.Must("^/x(/|$)")

// LeadingCapture returns the number of the capture that a template begins with, or 0, and a pattern for its values after "/x".
func LeadingCapture(patterns *pattern.Comparer, p *pattern.Pattern, template string) (n int, values *pattern.Pattern) {
	found := tmpl.FirstCapture.FindStringSubmatch(template)
	if found == nil || p == nil {
		return 0, nil
	}
	n, _ = strconv.Atoi(found[1]) // it has only digits
	return n, patterns.Compiled("^/x" + p.Group(n) + "$")
}

func mayLackFirstSlash(r request.Request) bool {
	n, values := LeadingCapture(r.Patterns, r.Pattern, r.URI)
	return n > 0 && !r.Patterns.Covers(SlashOrEnd, values) && mayCapture(r, n, "[^/].*")
}

// mayCapture reports whether a capture may match an expression for some of these requests, as far as their location leaves that open.
func mayCapture(r request.Request, n int, expression string) bool {
	zone := r.ZonePaths()
	own := cmp.Or(r.Patterns.AtStart(zone, r.Pattern), r.Pattern)
	return r.Patterns.Overlap(zone, r.Pattern, own.WithGroup(n, expression))
}

// mayBeEmpty reports whether the present path begins with a capture that may be empty, and need not go on with a slash.
func mayBeEmpty(r request.Request) bool {
	n, values := LeadingCapture(r.Patterns, r.Pattern, r.URI)
	if n == 0 || !values.Matches("/x") || !mayCapture(r, n, emptyGroup(r.Pattern, n)) {
		return false
	}
	return !r.Patterns.Covers(r.Patterns.Prefix("/x/"), r.TextsOf("/x"+tmpl.FirstCapture.ReplaceAllString(r.URI, "")))
}

// emptyGroup returns the expression for a capture that is empty. A final ".*" is so only at the end of the path.
func emptyGroup(p *pattern.Pattern, n int) string {
	if n == p.NumSubexp() && strings.HasSuffix(strings.TrimRight(p.Source, ")"), ".*") {
		return "$"
	}
	return ""
}
