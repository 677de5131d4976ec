package nginx

import (
	"path"
	"slices"
	"strings"
	"time"

	"github.com/rondel-project/rondel/command/convert/draft"
	"github.com/rondel-project/rondel/command/convert/nginx/answer"
	"github.com/rondel-project/rondel/command/convert/nginx/request"
	"github.com/rondel-project/rondel/command/convert/nginx/site"
	"github.com/rondel-project/rondel/command/convert/nginx/tmpl"
	"github.com/rondel-project/rondel/command/convert/pattern"
)

var withSpace = pattern.Must(" ")

func proxyPass(r request.Request, guards draft.Guards, pass *site.Directive) []answer.Answer {
	written := strings.ReplaceAll(pass.Arg(0), "$scheme:", r.Listener.Scheme()+":")
	url := strings.ReplaceAll(r.Answered().Expand(written), tmpl.Scheme, r.Listener.Scheme())
	_, address, uri := cutURL(url)
	if address == "" && tmpl.IsFixed(url) && !tmpl.IsUnknown(r.Expand(written)) { // Needed by: set $a ""; location / { proxy_pass http://$a; }
		return []answer.Answer{answer.Unable(r, pass, "the upstream's name is empty for them, so nginx fails too: give its variable a default")}
	}
	addressVaries := strings.HasPrefix(uri, tmpl.Host) || strings.HasPrefix(uri, tmpl.HostHeader) || strings.HasSuffix(address, ":")
	if tmpl.IsUnknown(url) || address == "" || addressVaries {
		return []answer.Answer{answer.Unable(r, pass, r.Site.Lacks(pass, r.Expand(written)))} // the message names an unset variable too
	}
	r = r.Answered()
	l, located := r.Scope.Location(), r
	if uri != "" {
		r.IsDecoded = uri != tmpl.Target
	}
	switch {
	case uri == "", uri == l.Path && !strings.Contains(pass.Arg(0), "$"):
	case strings.Contains(pass.Arg(0), "$"): // it replaces path and query
		r.URI, r.Query = tmpl.CutQuery(uri)
		if r.IsFromTarget && r.Query == "" {
			r = request.WithQueryOfPath(r, pass)
		}
		if r = r.CheckQuery(pass, r.Query); r.IsDecoded {
			r = r.CheckEscapes(pass, uri)
		}
		r.URI, r.Cause = r.Whole(r.URI), pass
		if !strings.Contains(uri, tmpl.Target) && !tmpl.IsFixed(r.Settled(r.URI)) && r.Patterns.Overlap(r.Paths(), withSpace) { // Needed by: location / { proxy_pass http://app$uri; }
			r = r.With(site.Note(pass, "the application gets the path with escapes, where nginx sends it decoded, and an invalid request if it has a space"))
		}
	case !r.Broken:
		var rest string
		r, rest = r.After(l.Path)
		r.URI, r.Cause = r.Whole(uri+rest), pass
	}
	return answer.ForwardValid(r, guards, func(r request.Request) answer.Answer { return forwardPath(r, located, guards, pass, url) })
}

// forwardPath answers by proxy_pass, once the request has the path that the application gets. located has the path before that.
func forwardPath(r, located request.Request, guards draft.Guards, pass *site.Directive, url string) answer.Answer {
	scheme, address, uri := cutURL(url)
	l := r.Scope.Location()
	r = request.CheckForwardedSlashes(r)
	if d := r.Scope.LinesOfFileTest(); r.Scope.LeadsToRules(d) { // Needed by: location / { try_files $uri =403; proxy_pass http://app; }
		return answer.Deny(r, d[0], "a route cannot reject a missing file and pass the others on: remove try_files, and let the application decide")
	} else if d != nil {
		r = r.With(site.Note(d[0], "every request reaches the application, whether its file exists or not: add files to the route if that matters"))
	}
	a := answer.Begin(r, guards)
	to := request.Destination{Address: address}
	if scheme == "https" {
		to.Protocol, to.Tls = scheme, answer.TLSOf(r, &a, address)
	}
	if scheme != "http" && scheme != "https" || !a.SetService(r.Conv.ServiceFor(pass, to)) {
		return answer.Unable(r, pass, "a service needs http or https, and a fixed address or socket: write one service and route for each")
	}
	switch {
	case r.URI == tmpl.Path && r.Query == tmpl.Query:
		a.CleanPath = r.IsDecoded
	case r.URI == "/"+tmpl.Rest && r.Query == tmpl.Query && !r.Relocated && !strings.HasPrefix(l.Path, "@"): // a fallback shares its route with files
		a.CleanPath, a.StripPrefix = true, true
	default:
		a.Rewrite = r.URI + "?" + r.Query
		a = checkTarget(r, a)
	}
	r.URI, r.Query = located.URI, located.Query // proxy_pass changes no variable
	host, isFixedURL := hostOf(scheme, address), !strings.Contains(pass.Arg(0), "$")
	// With the client's Host, the application's redirects would lack the location's path, or https.
	movesPath := isFixedURL && uri != "" && uri != l.Path
	if a.Request = map[string]string{}; movesPath || r.Listener.TLS || r.AnyScheme || r.Site.IsVirtualHost(scheme, address) {
		a.Request["Host"] = host
	}
	if !r.Server.ReadsUnderscores() && !r.Listener.Fallback.ReadsUnderscores() {
		a.Request["*_*"] = "" // nginx drops the headers with an underscore
	}
	answer.AddRequestHeaders(r.Set("proxy_host", host), &a)
	origin := scheme + "://" + host
	if scheme == "http" && a.Request["Host"] == host { // the application may build its URLs from that and X-Forwarded-Proto
		origin = "//" + host
	}
	knowsHost := a.Request["Host"] == host || !strings.HasPrefix(address, "unix:") && r.Site.Upstreams[address] == nil // so it may redirect there
	switch {
	case !isFixedURL || !knowsHost:
		answer.AddLocations(r, &a, "", "")
	case movesPath:
		answer.AddLocations(r, &a, origin+uri, strings.ReplaceAll(l.Path, " ", "%20"))
	default:
		answer.AddLocations(r, &a, origin+"/", "/")
	}
	// Needed by: location /a/ { proxy_pass http://app; location /a/b/ { proxy_pass http://app/; } }
	if outer := l.Parent; outer != nil && outer.Handler != nil && outer.Last("proxy_redirect") == nil && l.Own["proxy_redirect"] == nil {
		_, same, moved := cutURL(outer.Handler.Arg(0))
		if movesPath || same == address && (!isFixedURL || moved != "" && moved != outer.Path) {
			a.Notes = append(a.Notes, site.Note(pass, "nginx changes the application's redirects as for the location around this one, and Rondel as for this one: see headers.locations"))
		}
	}
	addForwarding(r, &a, "proxy")
	answer.AddBuffer(r, &a, pass)
	return a
}

// cutURL splits the argument of proxy_pass. The URI begins with a slash or a mark, or is empty.
func cutURL(url string) (scheme, address, uri string) {
	scheme, address, _ = strings.Cut(url, "://")
	if socket, ok := strings.CutPrefix(address, "unix:"); ok {
		socket, uri, _ = strings.Cut(socket, ":")
		return strings.ToLower(scheme), "unix:" + socket, uri
	}
	if end := strings.IndexAny(address, "/$"); end >= 0 {
		address, uri = address[:end], address[end:]
	}
	return strings.ToLower(scheme), strings.ToLower(address), uri
}

// hostOf returns the Host that nginx sends unless it is told otherwise.
func hostOf(scheme, address string) string {
	if strings.HasPrefix(address, "unix:") {
		return "localhost"
	}
	return strings.TrimSuffix(address, ":"+site.UsualPort[scheme])
}

// addForwarding adds what routes to HTTP and FastCGI have in common. The module is how its directives begin.
func addForwarding(r request.Request, a *answer.Answer, module string) {
	answer.AddHeaders(r, a)
	a.Hidden = hiddenByDefault(r.Scope, module)
	for _, d := range r.Scope.All(module + "_hide_header") {
		name := request.HeaderName(a.OwnHeaders, d.Arg(0))
		if a.OwnHeaders[name] == "" && site.IsToken(name) && !slices.Contains(request.FixedHeaders, strings.ToLower(name)) && !passesHeader(r.Scope, module, name) {
			a.OwnHeaders[name] = ""
		}
	}
	a.ServiceHeaders = a.OwnHeaders
	isForwarded := func(d *site.Directive) bool { return strings.EqualFold(d.Arg(0), "Forwarded") }
	if module != "proxy" || !slices.ContainsFunc(r.Scope.All("proxy_set_header"), isForwarded) {
		a.Request["Forwarded"] = "" // nginx adds none, and applications prefer it to the headers that the file sets
	}
	a.Timeouts = map[string]string{}
	for option, name := range map[string]string{"response": "_read_timeout", "send": "_send_timeout"} {
		if wait, ok := site.ParseDuration(r.Scope.Last(module + name).Arg(0)); ok && wait > 0 && wait != time.Minute {
			if a.Timeouts[option] = site.FormatDuration(min(wait, site.LongestTimeout)); option == "response" && wait > time.Hour {
				a.Timeouts["tunnel"] = a.Timeouts[option]
			}
		}
	}
	ignoresAccel := func(d *site.Directive) bool { return slices.Contains(upper(d.Args), "X-ACCEL-REDIRECT") }
	if !slices.ContainsFunc(r.Scope.All(module+"_ignore_headers"), ignoresAccel) {
		a.Accel = accelRedirects(r, a.Guards)
	}
	a.ChunkedBody, a.Reader = string(r.ChunkedLimit()), r.Scope
	addErrorPage(r, a, 502)
	checkErrorPages(r, a, module)
}

// hiddenByDefault returns the headers of an application that nginx keeps from clients unless it is told to pass them.
func hiddenByDefault(s *site.Scope, module string) []string {
	isPassed := func(name string) bool { return passesHeader(s, module, name) }
	names := strings.Fields("X-Accel-Buffering X-Accel-Charset X-Accel-Expires X-Accel-Limit-Rate X-Accel-Redirect")
	if !slices.ContainsFunc(names, isPassed) {
		names = []string{"X-Accel-*"}
	}
	if module == "proxy" {
		names = append(names, "Server")
	}
	return slices.DeleteFunc(names, isPassed)
}

func passesHeader(s *site.Scope, module, name string) bool {
	return slices.ContainsFunc(s.All(module+"_pass_header"), func(d *site.Directive) bool { return strings.EqualFold(d.Arg(0), name) })
}

// accelRedirects returns the option accel_redirect. The proxy applies no rules to a download, so it lacks a directory in which nginx may reject one.
// That is recorded for ReportRivals.
func accelRedirects(r request.Request, passed draft.Guards) map[string]string {
	dirs := map[string]string{}
	restricts := func(l *site.Scope) bool { return hasStricterRules(r, l, passed) }
	for _, d := range r.Conv.DownloadDirectories(r.Server) {
		all := append([]*site.Scope{d.Location}, d.Rivals...)
		if i := slices.IndexFunc(all, restricts); i >= 0 { // Needed by: location / { proxy_pass http://app; } location /a/ { internal; deny 10.0.0.1; }
			d.LostTo = all[i]
			continue
		}
		download := r.Set("1", "")
		download.Scope, download.URI = d.Location, d.Location.DownloadPrefix()
		_, dir := download.File()
		dirs[strings.TrimSuffix(download.URI, "/")+"/"] = path.Clean(dir)
	}
	return dirs
}
