package nginx

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/command/convert/draft"
)

// authRequest adds the URL that auth_request asks and its headers to a login, or returns why forward_auth would ask something else.
func authRequest(r request, login *draft.Login) (reason string) {
	const byHand = ": write forward_auth by hand"
	path := r.scope.last("auth_request").Arg(0)
	l, regexes := r.server.descend(path, true)
	last := l.lastOfSubrequest()
	if strings.ContainsAny(path, "$?") || slices.ContainsFunc(regexes, func(l *scope) bool { return l.re.Matches(path) }) || len(l.path) > len(path) || !last.onlyForwards() {
		return "forward_auth needs a location with a path and nothing but proxy_pass" + byHand
	}
	// The server's own if and rewrite also run for the subrequest, which has another path and no query.
	r.found.entered[l], r.scope = true, r.server.scope
	passed := map[string]bool{} // the conditions under which they have already answered the request itself
	for _, a := range runSteps(r, r.server.script.general, func(request) []answer { return nil }) {
		passed[draft.Key(a.When)] = passed[draft.Key(a.When)] || a.Pattern == r.pattern && draft.Key(a.When) != draft.Key(r.when)
	}
	r.uri, r.query = path, ""
	var arrivals []request
	arrive := func(r request) []answer {
		arrivals = append(arrivals, r)
		return nil
	}
	for _, a := range runSteps(r, r.server.script.general, arrive) {
		if !passed[draft.Key(a.When)] {
			return "the server's own if or rewrite answers this subrequest" + byHand
		}
	}
	if l.maxBody().isBelow(r.maxBody) {
		r.conv.log.Report(l.d, "a request with a body above "+string(l.maxBody())+" passes, where nginx fails with 500: raise client_max_body_size in this location, or lower request_body in the routes with the login")
	}
	scheme, address, uri := cutURL(last.handler.Arg(0))
	if up := r.site.upstreams[address]; up != nil {
		address = ""
		if servers := slices.DeleteFunc(slices.Clone(up.Block), func(d *directive) bool { return d.Name != "server" }); len(servers) == 1 {
			address = servers[0].Arg(0)
		}
	}
	if address == "" || strings.HasPrefix(address, "unix:") || strings.Contains(last.handler.Arg(0), "$") {
		return "forward_auth needs one fixed URL, with a host and a port" + byHand
	}
	if uri != "" {
		path = uri + path[len(l.path):]
	}
	login.URL = scheme + "://" + address + path
	for i, sub := range arrivals {
		sub.scope = last
		headers, reason := authHeaders(sub.set("proxy_host", hostOf(scheme, address)))
		switch {
		case reason != "":
			return reason
		case sub.uri != r.uri || i > 0 && headers != login.Headers:
			return "the server's own if or rewrite changes this subrequest" + byHand
		}
		login.Headers = headers
	}
	return ""
}

// lastOfSubrequest returns the named location that "try_files /dev/null @name" hands all requests of a location to, or else the location itself.
func (l *scope) lastOfSubrequest() *scope {
	tries := l.own["try_files"]
	isRootDirectory := l.last("root").Arg(0) == "/" // there, nginx finds the candidate
	if tries == nil || len(tries[0].Args) != 2 || tries[0].Arg(0) != "/dev/null" || isRootDirectory || l.mayStopSubrequest() {
		return l
	}
	return cmp.Or(l.server.byName[tries[0].Arg(1)], l)
}

func (l *scope) mayStopSubrequest() bool {
	return len(l.script.steps)+len(l.guards)+len(l.own["allow"]) > 0 || l.limit != nil
}

// onlyForwards reports whether a location passes a subrequest on, with the client's headers, and does nothing else.
func (l *scope) onlyForwards() bool {
	changes := l.last("proxy_pass_request_headers").Arg(0) == "off" || l.last("proxy_method") != nil || l.last("proxy_set_body") != nil
	return l.handler != nil && l.handler.Name == "proxy_pass" && !l.mayStopSubrequest() && l.own["try_files"] == nil && !changes
}

// sentToAuth are the headers that forward_auth sets, each with the values of nginx that mean the same.
var sentToAuth = map[string][]string{
	"x-forwarded-for":    {unknown("remote_addr"), unknown("proxy_add_x_forwarded_for")},
	"x-real-ip":          {unknown("remote_addr")},
	"x-forwarded-host":   {vHostHeader, vHost},
	"x-forwarded-proto":  {vScheme},
	"x-forwarded-method": {unknown("request_method")},
	"x-original-method":  {unknown("request_method")},
	"x-forwarded-uri":    {vTarget},
	"x-original-uri":     {vTarget},
	"x-original-url":     {vScheme + "://" + vHostHeader + vTarget, vScheme + "://" + vHost + vTarget},
}

// authHeaders returns draft.Login.Headers, or why forward_auth cannot send them.
func authHeaders(r request) (lines, reason string) {
	headers := map[string]string{}
	for _, d := range r.scope.all("proxy_set_header") {
		name, value := headerName(headers, d.Arg(0)), r.expand(d.Arg(1))
		lower := strings.ToLower(name)
		written, ok := r.withPlaceholders(value)
		_, isRepeated := headers[name]
		switch {
		case namesClient.MatchString(value) && r.site.whyOtherClient(r.server) != "":
			return "", "the server may decide by " + d.Arg(0) + ", and " + r.site.whyOtherClient(r.server)
		case slices.Contains(fixedHeaders, lower), slices.ContainsFunc(sentToAuth[lower], func(own string) bool { return r.settled(own) == r.settled(value) }):
		case value == unknown("http_"+strings.ReplaceAll(lower, "-", "_")) && (lower == "cookie" || lower == "authorization"):
		case lower == "x-forwarded-proto" && r.site.isFromClient(value):
			r.conv.log.Add(r.conv.forwardingNote(d))
		case ok && isHeader(name, written) && !isRepeated && (lower != "host" || value != ""):
			headers[name] = written
		default:
			return "", "the server may decide by " + d.Arg(0) + ", and forward_auth cannot send this value: set another in its request_headers"
		}
	}
	for _, name := range slices.Sorted(maps.Keys(headers)) {
		lines += name + ":" + headers[name] + "\n"
	}
	return lines, ""
}
