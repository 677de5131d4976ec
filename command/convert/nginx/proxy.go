package nginx

import (
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/rondel-project/rondel/command/convert/draft"
	"github.com/rondel-project/rondel/command/convert/pattern"
)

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

var withSpace = pattern.Must(" ")

// proxyPass answers by proxy_pass.
func proxyPass(r request, guards draft.Guards, pass *directive) []answer {
	written := strings.ReplaceAll(pass.Arg(0), "$scheme:", r.listener.scheme()+":")
	url := strings.ReplaceAll(r.answered().expand(written), vScheme, r.listener.scheme())
	_, address, uri := cutURL(url)
	if address == "" && isFixed(url) && !isUnknown(r.expand(written)) {
		return []answer{r.unable(pass, "the upstream's name is empty for them, so nginx fails too: give its variable a default")}
	}
	if isUnknown(url) || address == "" || strings.HasPrefix(uri, vHost) || strings.HasPrefix(uri, vHostHeader) || strings.HasSuffix(address, ":") {
		return []answer{r.unable(pass, r.site.lacks(pass, r.expand(written)))} // the message names an unset variable too
	}
	r = r.answered()
	l, located := r.scope.location(), r
	if uri != "" {
		r.isDecoded = uri != vTarget
	}
	switch {
	case uri == "", uri == l.path && !strings.Contains(pass.Arg(0), "$"):
	case strings.Contains(pass.Arg(0), "$"): // it replaces path and query
		r.uri, r.query = cutQuery(uri)
		if r.isFromTarget && r.query == "" {
			r = withQueryOfPath(r, pass)
		}
		if r = r.checkQuery(pass, r.query); r.isDecoded {
			r = r.checkEscapes(pass, uri)
		}
		r.uri, r.cause = r.whole(r.uri), pass
		if !strings.Contains(uri, vTarget) && !isFixed(r.settled(r.uri)) && r.patterns.Overlap(r.paths(), withSpace) {
			r = r.with(note(pass, "the application gets the path with escapes, where nginx sends it decoded, and an invalid request if it has a space"))
		}
	case !r.broken:
		var rest string
		r, rest = r.after(l.path)
		r.uri, r.cause = r.whole(uri+rest), pass
	}
	return forwardValid(r, guards, func(r request) answer { return forwardPath(r, located, guards, pass, url) })
}

// forwardPath answers by proxy_pass, once the request has the path that the application gets. located has the path before that.
func forwardPath(r, located request, guards draft.Guards, pass *directive, url string) answer {
	scheme, address, uri := cutURL(url)
	l := r.scope.location()
	r = checkForwardedSlashes(r)
	if d := r.scope.linesOfFileTest(); r.scope.leadsToRules(d) {
		return r.deny(d[0], "a route cannot reject a missing file and pass the others on: remove try_files, and let the application decide")
	} else if d != nil {
		r = r.with(note(d[0], "every request reaches the application, whether its file exists or not: add files to the route if that matters"))
	}
	a := beginAnswer(r, guards)
	to := destination{address: address}
	if scheme == "https" {
		to.protocol, to.tls = scheme, tlsOf(r, &a, address)
	}
	if scheme != "http" && scheme != "https" || !r.conv.addService(&a, pass, to) {
		return r.unable(pass, "a service needs http or https, and a fixed address or socket: write one service and route for each")
	}
	switch {
	case r.uri == vPath && r.query == vQuery:
		a.CleanPath = r.isDecoded
	case r.uri == "/"+vRest && r.query == vQuery && !r.relocated && !strings.HasPrefix(l.path, "@"): // a fallback shares its route with files
		a.CleanPath, a.StripPrefix = true, true
	default:
		a.Rewrite = r.uri + "?" + r.query
		a = checkTarget(r, a)
	}
	r.uri, r.query = located.uri, located.query // proxy_pass changes no variable
	host, isFixedURL := hostOf(scheme, address), !strings.Contains(pass.Arg(0), "$")
	// With the client's Host, the application's redirects would lack the location's path, or https.
	movesPath := isFixedURL && uri != "" && uri != l.path
	if a.Request = map[string]string{}; movesPath || r.listener.tls || r.anyScheme || r.site.isVirtualHost(scheme, address) {
		a.Request["Host"] = host
	}
	if !r.server.readsUnderscores() && !r.listener.fallback.readsUnderscores() {
		a.Request["*_*"] = "" // nginx drops the headers with an underscore
	}
	addRequestHeaders(r.set("proxy_host", host), &a)
	origin := scheme + "://" + host
	if scheme == "http" && a.Request["Host"] == host { // the application may build its URLs from that and X-Forwarded-Proto
		origin = "//" + host
	}
	knowsHost := a.Request["Host"] == host || !strings.HasPrefix(address, "unix:") && r.site.upstreams[address] == nil // so it may redirect there
	switch {
	case !isFixedURL || !knowsHost:
		addLocations(r, &a, "", "")
	case movesPath:
		addLocations(r, &a, origin+uri, strings.ReplaceAll(l.path, " ", "%20"))
	default:
		addLocations(r, &a, origin+"/", "/")
	}
	if outer := l.parent; outer != nil && outer.handler != nil && outer.last("proxy_redirect") == nil && l.own["proxy_redirect"] == nil {
		_, same, moved := cutURL(outer.handler.Arg(0))
		if movesPath || same == address && (!isFixedURL || moved != "" && moved != outer.path) {
			a.Notes = append(a.Notes, note(pass, "nginx changes the application's redirects as for the location around this one, and Rondel as for this one: see headers.locations"))
		}
	}
	addForwarding(r, &a, "proxy")
	addBuffer(r, &a, pass)
	return a
}

// hostOf returns the Host that nginx sends unless it is told otherwise.
func hostOf(scheme, address string) string {
	if strings.HasPrefix(address, "unix:") {
		return "localhost"
	}
	return strings.TrimSuffix(address, ":"+usualPort[scheme])
}

// isVirtualHost reports whether an upstream is likely to choose a site by that Host. Others are better off with the client's.
func (all *Site) isVirtualHost(scheme, address string) bool {
	in, _ := parseInstance(address, 0)
	_, err := netip.ParseAddr(in.Address)
	return scheme == "https" || err != nil && strings.Contains(in.Address, ".") && all.upstreams[address] == nil
}

// addLocations translates proxy_redirect. Its default turns the URL of proxy_pass back into the location's path.
func addLocations(r request, a *answer, from, to string) {
	lines := r.scope.all("proxy_redirect")
	a.Locations = map[string]string{}
	if from != "" && (lines == nil || slices.ContainsFunc(lines, func(d *directive) bool { return d.Arg(0) == "default" })) {
		a.Locations[from] = to
	}
	for _, d := range lines {
		from, to := r.settled(r.expand(d.Arg(0))), strings.NewReplacer(vHostHeader, vHost, unknown("server_name"), vHost).Replace(r.expand(d.Arg(1)))
		for _, own := range []string{vScheme, r.listener.scheme()} {
			if rest, ok := strings.CutPrefix(to, own+"://"+vHost+"/"); ok {
				to = "/" + rest
			}
		}
		switch to = r.settled(to); {
		case len(d.Args) < 2, from == to:
		case !isFixed(from+to) || !isURL(from) && !strings.HasPrefix(from, "/") || !isURL(to) && !strings.HasPrefix(to, "/"):
			a.Notes = append(a.Notes, note(d, "the application's Location is not changed: headers.locations replaces only a fixed beginning"))
		case a.Locations[from] == "":
			a.Locations[from] = to
		}
	}
}

// addForwarding adds what routes to HTTP and FastCGI have in common. The module is how its directives begin.
func addForwarding(r request, a *answer, module string) {
	addHeaders(r, a)
	a.Hidden = hiddenByDefault(r.scope, module)
	for _, d := range r.scope.all(module + "_hide_header") {
		name := headerName(a.headers, d.Arg(0))
		if a.headers[name] == "" && isToken(name) && !slices.Contains(fixedHeaders, strings.ToLower(name)) && !r.scope.passesHeader(module, name) {
			a.headers[name] = ""
		}
	}
	a.serviceHeaders = a.headers
	isForwarded := func(d *directive) bool { return strings.EqualFold(d.Arg(0), "Forwarded") }
	if a.Request == nil {
		a.Request = map[string]string{}
	}
	if module != "proxy" || !slices.ContainsFunc(r.scope.all("proxy_set_header"), isForwarded) {
		a.Request["Forwarded"] = "" // nginx adds none, and applications prefer it to the headers that the file sets
	}
	a.Timeouts = map[string]string{}
	for option, name := range map[string]string{"response": "_read_timeout", "send": "_send_timeout"} {
		if wait, ok := parseDuration(r.scope.last(module + name).Arg(0)); ok && wait > 0 && wait != time.Minute {
			if a.Timeouts[option] = formatDuration(min(wait, longestTimeout)); option == "response" && wait > time.Hour {
				a.Timeouts["tunnel"] = a.Timeouts[option]
			}
		}
	}
	ignoresAccel := func(d *directive) bool { return slices.Contains(upper(d.Args), "X-ACCEL-REDIRECT") }
	if !slices.ContainsFunc(r.scope.all(module+"_ignore_headers"), ignoresAccel) {
		a.Accel = accelRedirects(r, a.Guards)
	}
	a.ChunkedBody, a.reader = string(r.chunkedLimit()), r.scope
	addErrorPage(r, a, 502)
	checkErrorPages(r, a, module)
}

// hiddenByDefault returns the headers of an application that nginx keeps from clients unless it is told to pass them.
func hiddenByDefault(s *scope, module string) []string {
	isPassed := func(name string) bool { return s.passesHeader(module, name) }
	names := strings.Fields("X-Accel-Buffering X-Accel-Charset X-Accel-Expires X-Accel-Limit-Rate X-Accel-Redirect")
	if !slices.ContainsFunc(names, isPassed) {
		names = []string{"X-Accel-*"}
	}
	if module == "proxy" {
		names = append(names, "Server")
	}
	return slices.DeleteFunc(names, isPassed)
}

func (s *scope) passesHeader(module, name string) bool {
	return slices.ContainsFunc(s.all(module+"_pass_header"), func(d *directive) bool { return strings.EqualFold(d.Arg(0), name) })
}

// defaultHeaders are the request headers that Rondel sets, with the values of nginx that mean the same.
var defaultHeaders = map[string]string{
	"host":              "$host $http_host",
	"x-real-ip":         "$remote_addr",
	"x-forwarded-for":   "$proxy_add_x_forwarded_for $remote_addr",
	"x-forwarded-proto": "$scheme",
	"x-forwarded-host":  "$host $http_host",
}

func isDefaultHeader(name, value string) bool {
	return slices.Contains(strings.Fields(defaultHeaders[name]), value)
}

func isForwarding(name string) bool {
	name = strings.ToLower(name)
	return strings.HasPrefix(name, "x-forwarded-") || name == "x-real-ip" || name == "forwarded"
}

// isFromClient reports whether a value is a forwarding header of the request, also by way of a map that has no texts of its own.
func (all *Site) isFromClient(value string) bool {
	name := unknownName(value)
	if m := all.maps[name]; m != nil && !m.hasOwnTexts() {
		name = nameOf(m.d.Arg(0))
	}
	header, isHeader := strings.CutPrefix(name, "http_")
	return name == "proxy_add_x_forwarded_for" || isHeader && isForwarding(strings.ReplaceAll(header, "_", "-"))
}

// isReplaced reports whether Rondel's own header stands for one that a file passes on from the client. The name is in lower case.
func (all *Site) isReplaced(name, value string) bool {
	return defaultHeaders[name] != "" && name != "host" && all.isFromClient(value)
}

// forwardingNote returns the one note for all lines that pass forwarding headers on.
func (c *conversion) forwardingNote(d *directive) draft.Note {
	if c.forwarding == nil {
		c.forwarding = d
	}
	if c.site.proxy.Trusted != nil {
		return remark(c.forwarding, "the application gets the client that client_ip_header names, and none of the load balancer's other forwarding headers except X-Forwarded-Proto; without that option, it would get all forwarding headers of trusted_proxies")
	}
	return remark(c.forwarding, "Rondel replaces a client's forwarding headers: if a load balancer stands in front, list it in trusted_proxies")
}

func addRequestHeaders(r request, a *answer) {
	isSent := map[string]bool{}
	for _, d := range r.scope.all("proxy_set_header") {
		name, value := headerName(a.Request, d.Arg(0)), r.settled(r.expand(d.Arg(1)))
		if isForwarding(name) && r.site.isFromClient(value) {
			a.Notes = append(a.Notes, r.conv.forwardingNote(d))
		}
		if lower := strings.ToLower(name); value == "" && isSent[lower] { // it does not take back the earlier line
			continue
		} else if value != "" && !slices.Contains(fixedHeaders, lower) {
			if isSent[lower] {
				a.Notes = append(a.Notes, note(d, "the application gets this header once, where nginx sends it for each line: remove the other line"))
			}
			isSent[lower] = true
		}
		written, ok := r.withPlaceholders(value)
		switch lower := strings.ToLower(name); {
		case lower == "upgrade" && value == "":
			a.Notes = append(a.Notes, note(d, "WebSockets still reach the application: to reject them, add a route with when on this header"))
		case r.site.overridesBalancer(lower, d.Arg(1)) && d.Arg(1) == "$scheme" && r.anyScheme: // when.scheme follows that header too
			a.Notes = append(a.Notes, note(d, "the application gets the scheme that a trusted proxy names, where nginx sends that of the connection: check that the load balancer sets this header"))
		case r.site.overridesBalancer(lower, d.Arg(1)):
			a.Request[name] = written
		case isDefaultHeader(lower, d.Arg(1)), lower == "host" && d.Arg(1) == "$host:$server_port" && r.anyScheme, slices.Contains(fixedHeaders, lower), lower == "host" && value == "":
			delete(a.Request, name)
		case value == unknown("http_"+strings.ReplaceAll(lower, "-", "_")) && defaultHeaders[lower] == "" && (!strings.Contains(name, "_") || r.server.readsUnderscores()): // the client's own
		case lower == "remote-user" && value == unknown("remote_user") && a.Login.File != "" && a.SkipFrom == nil: // basic_auth sends it
		case r.site.isReplaced(lower, value):
			delete(a.Request, name)
		case ok && isHeader(name, written):
			a.Request[name] = written
		case defaultHeaders[lower] != "":
			delete(a.Request, name)
			a.Notes = append(a.Notes, note(d, "the application gets Rondel's own value: "+r.site.lacks(d, value)))
		default:
			if a.Notes = append(a.Notes, note(d, "the application does not get this header: "+r.site.whyNoHeader(d, value))); isToken(name) {
				a.Request[name] = "" // a client could send it
			}
		}
	}
}
