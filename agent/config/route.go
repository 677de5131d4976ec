package config

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/agent/catalog"
	"github.com/rondel-project/rondel/agent/proxy/login"
	"github.com/rondel-project/rondel/agent/proxy/route"
)

var neededInBlocks = route.Tagged("block", "needs")

var usualMethods = strings.Fields(`GET HEAD POST PUT PATCH DELETE OPTIONS TRACE CONNECT QUERY PURGE
	PROPFIND PROPPATCH MKCOL MKCALENDAR COPY MOVE LOCK UNLOCK REPORT SEARCH ACL`)

// normalizeRoute completes and checks a route, also by the rules that depend on what is written. Here has
// the names of the services in this configuration.
func (l *loader) normalizeRoute(r *route.Route, here map[string]bool) {
	at := "route." + r.Name + "."
	r.Normalize(l.fail)
	r.ExpectsService = r.Files.Root != "" && (here[r.Service] || l.isSet(at+"service"))
	r.Respond.HasBody = l.isSet(at + "respond.body")
	if r.HashOn.From == route.HashClientIP && !l.isSet(at+"hash_balance_factor") {
		r.HashBalance = 0 // a client's parallel requests belong together
	}
	needs := func(block, name string) {
		if l.isSet(at+block) && !l.isSet(at+block+"."+name) {
			l.fail(at+block, nil, "needs the option "+name)
		}
	}
	for _, f := range neededInBlocks {
		block, name, _ := strings.Cut(f.Name, ".")
		needs(block, name)
	}
	if l.isSet(at+"when") && !r.When.IsSet() { // it would match every request
		l.fail(at+"when", nil, "needs one of method, scheme, header, query and raw")
	}
	for name, value := range map[string]string{"basic_auth.file": r.BasicAuth.File, "forward_auth.url": r.ForwardAuth.URL} {
		if value == "" && l.isSet(at+name) { // as from a variable that is not set
			l.fail(at+name, value, "is empty: to let everybody in, remove the block")
		}
	}
	for _, allowed := range r.Allow {
		if coverAll(r.Deny, allowed) {
			l.warn(at+"allow", allowed, "has no effect, because deny comes first; allow alone already rejects all others")
		}
	}
	if !l.isSet(at + "files.accel_redirect") {
		needs("files", "root")
	}
	checkNginxHabits(l, r)
	checkPlaceholders(l, at+"headers.request", r.Headers.Request)
	checkPlaceholders(l, at+"headers.response", r.Headers.Response)
	checkPlaceholders(l, at+"files.headers", r.Files.Headers)
	checkPlaceholders(l, at+"forward_auth.request_headers", r.ForwardAuth.RequestHeaders)
	for _, method := range r.When.Method {
		if !slices.Contains(usualMethods, strings.ToUpper(method)) {
			l.warn(at+"when.method", method, "is no usual method of HTTP or WebDAV")
		}
	}
	if r.HasLiteralStar() {
		l.warn(at+"path", r.Path, route.StarRule)
	}
}

var wordInBraces = regexp.MustCompile(`\{\w+(:[\w-]+)?\}`)

// checkPlaceholders warns of headers that seem to have a misspelt placeholder.
func checkPlaceholders(l *loader, at string, headers map[string]string) {
	for _, name := range slices.Sorted(maps.Keys(headers)) {
		if wordInBraces.MatchString(route.HeaderPlaceholder.ReplaceAllString(headers[name], " ")) { // the value may be a secret
			l.warn(at, nil, name+" has a word in braces that is sent as it is: the placeholders are "+
				"{host}, {method}, {target}, {client_ip}, {request_id}, {header:NAME}, {cookie:NAME} and {query:NAME}")
		}
	}
}

// usualExtensions are those that sites hide. Other names with a first dot, such as ".env", are whole names.
var usualExtensions = strings.Fields(".bak .cfg .conf .csv .db .dist .gz .inc .ini .json .key .lock .log .map .md .pem .php .py .sh .sql .sqlite .tar .toml .tpl .twig .txt .xml .yaml .yml .zip")

var nginxVariable = regexp.MustCompile(`\$(args|document_root|host|https|realpath_root|scheme|uri|(fastcgi|http|proxy|remote|request|server)_[a-z_]+)\b`)

// checkNginxHabits warns of values that are valid, but do not mean what they do in nginx.
func checkNginxHabits(l *loader, r *route.Route) {
	const literal = "contains an nginx variable, which Rondel does not expand"
	at := "route." + r.Name + "."
	if slices.Contains(r.Hosts(), "_") {
		l.warn(at+"host", "_", "matches only that name: a route without host gets the requests for all other hosts")
	}
	if strings.HasPrefix(r.Pattern, "~ ") || strings.HasPrefix(r.Pattern, "~*") {
		l.warn(at+"pattern", r.Pattern, "begins with an nginx location modifier: remove it, and write (?i) if the pattern should ignore case")
	}
	if nginxVariable.MatchString(r.Respond.Location) {
		l.warn(at+"respond.location", r.Respond.Location, literal+": "+route.TargetPlaceholder+" is the request's path and query")
	}
	if r.StripPrefix && r.Respond.Status != 0 {
		l.warn(at+"strip_prefix", true, "has no effect with respond: "+route.TargetPlaceholder+" is the whole path, and "+route.RestPlaceholder+" what follows the prefix")
	}
	if targets := r.Rewrite + strings.Join(r.Files.Try, " "); nginxVariable.MatchString(targets) || strings.Contains(targets+r.Respond.Location, "$1") {
		l.warn(strings.TrimSuffix(at, "."), nil, literal+": "+route.RestPlaceholder+" is what follows the route's path, and {1} its pattern's first capture")
	}
	if script, _, _ := strings.Cut(r.Rewrite, "?"); r.Files.Root != "" && strings.HasSuffix(script, ".php") && !strings.Contains(script, "{") && !r.FastCGI.Lists(script) {
		l.warn(at+"rewrite", r.Rewrite, "names a script that does not run unless it is in fastcgi.scripts")
	}
	for _, pattern := range r.Files.Hide {
		if strings.HasPrefix(pattern, `\.`) || slices.Contains(usualExtensions, strings.ToLower(pattern)) {
			l.warn(at+"files.hide", pattern, `has to match a whole name; for an extension, write "*`+strings.TrimPrefix(pattern, `\`)+`"`)
		} else if strings.HasPrefix(pattern, strings.TrimSuffix(r.Files.Root, "/")+"/") && r.Files.Root != "/" {
			l.warn(at+"files.hide", pattern, "is relative to root: remove the leading "+r.Files.Root)
		}
	}
	if strings.HasPrefix(filepath.Base(r.ErrorPage), "40") {
		l.warn(at+"error_page", r.ErrorPage, "is only for 502, 503 and 504: write "+route.StatusPlaceholder+" for the number")
	}
	check := func(option string, values map[string]string) {
		for _, name := range slices.Sorted(maps.Keys(values)) {
			if nginxVariable.MatchString(values[name]) { // the value may be a secret
				l.warn(at+option, nil, name+" "+literal+": remove it, or write a fixed value")
			}
		}
	}
	check("headers.request", r.Headers.Request)
	check("headers.response", r.Headers.Response)
	check("files.headers", r.Files.Headers)
	check("forward_auth.request_headers", r.ForwardAuth.RequestHeaders)
	check("fastcgi.params", r.FastCGI.Params)
}

// checkRouteFiles warns of directories and error pages that are missing. A deployment may still
// create them.
func checkRouteFiles(l *loader, routes []route.Route) {
	passwordProblems := map[string]string{} // by file, which many routes may share
	for _, r := range routes {
		if root := r.Files.Root; root != "" && !isDir(root) {
			l.warn("route."+r.Name+".files.root", root, "is not a directory that the agent can read on this machine")
		}
		if file := r.BasicAuth.File; file != "" {
			if _, read := passwordProblems[file]; !read {
				passwordProblems[file] = passwordProblem(file)
			}
			if problem := passwordProblems[file]; problem != "" {
				l.warn("route."+r.Name+".basic_auth.file", file, problem)
			}
		}
		for _, file := range r.When.Switches() {
			if _, err := os.Stat(filepath.Dir(filepath.Clean(file)) + "/."); err != nil {
				l.warn("route."+r.Name+".when.raw", nil, file+" counts as missing, because its directory "+reason(err))
			}
		}
		for _, dir := range r.Files.Links {
			if !isDir(dir) {
				l.warn("route."+r.Name+".files.links", dir, "is not a directory that the agent can read on this machine")
			}
		}
		if name := r.Files.Fallback; strings.HasPrefix(name, "/") && isDir(r.Files.Root) {
			if _, err := os.Stat(r.Files.Root + name); err != nil {
				l.warn("route."+r.Name+".files.fallback", name, "below root: "+reason(err))
			}
		}
		if page := r.ErrorPage; page != "" && !strings.Contains(page, route.StatusPlaceholder) {
			if _, err := os.Stat(page); err != nil {
				l.warn("route."+r.Name+".error_page", page, reason(err))
			}
		}
	}
}

// passwordProblem says why some users of an htpasswd file cannot log in, or returns "".
func passwordProblem(file string) string {
	users, err := login.ReadUsers(file)
	if err != nil {
		return reason(err) + ": requests get 503"
	}
	if err := users.Problem(); err != nil {
		return err.Error()
	}
	return ""
}

// checkServices compares the services that are configured here with the routes.
// Others may be registered by API or at other agents.
func checkServices(l *loader, r Runtime) {
	services, routes := map[string]bool{}, route.ByService(r.Routes)
	for _, s := range r.Services {
		if s.Protocol == catalog.FastCGI && !services[s.Name] {
			checkScriptRoots(l, routes[s.Name])
		}
		services[s.Name] = true
	}
	const unknown = "is not the name of a service in this configuration: requests get 503 unless another agent or the API registers it"
	hasFiles := slices.ContainsFunc(r.Routes, func(o route.Route) bool { return o.Files.Root != "" })
	for _, route := range r.Routes {
		switch at := "route." + route.Name + ".service"; {
		case !route.NeedsService() || services[route.Service]:
		case hasFiles && route.Restricts() && !l.isSet(at):
			l.warn(at, route.Service, unknown+". A route inherits nothing: repeat the site's files or service in it")
		case len(services) > 0:
			l.warn(at, route.Service, unknown)
		}
	}
}

// checkScriptRoots reports routes to a FastCGI service that do not say where its scripts are.
func checkScriptRoots(l *loader, routes []*route.Route) {
	const rule = `leads to a FastCGI service, so it needs the directory of the scripts, as in files { root = "/srv/shop/public" }`
	for _, r := range routes {
		switch at := "route." + r.Name; {
		case r.Files.Root != "" || !r.NeedsService():
		case l.isSet(at):
			l.fail(at, nil, rule)
		default: // the default route, which an entry of the cluster may replace
			l.warn(at, nil, rule+"; write it here, or for all machines with `rondel config write`")
		}
	}
}

// Unrouted returns a warning for each service of this agent that gets no requests. Routes for all
// machines count only in the configuration in force.
func (r *Runtime) Unrouted() (list Problems) {
	if !r.Proxy.Listens() {
		return nil
	}
	seen, routes := map[string]bool{}, route.ByService(r.Routes)
	for _, s := range r.Services {
		if seen[s.Name] || len(routes[s.Name]) > 0 {
			continue
		}
		seen[s.Name] = true
		rule := fmt.Sprintf("gets no requests without a route: write one here, as in route %q { host = \"%[1]s.example.com\" }, or for all machines with `rondel config write`", s.Name)
		if first := r.DefaultService(); first != "" {
			rule += fmt.Sprintf("; %s, which gets all requests until then, needs one as well", first)
		}
		list = append(list, Problem{Origin: r.Origins.of("service." + s.ID), Option: "service." + s.ID, Rule: rule})
	}
	return list
}

// checkRedirects reports routes that would redirect clients in a loop between https and
// http, or to a port of the wrong protocol. Members announce the port of http if they
// have one, otherwise that of https.
func checkRedirects(l *loader, routes []route.Route, p Proxy) {
	for _, r := range routes {
		if r.Mode != route.ModeRedirect {
			continue
		}
		at, https := "route."+r.Name+".redirect_to", strings.HasPrefix(r.RedirectTo, "https://")
		port := r.RedirectTo == "" || strings.Contains(r.RedirectTo, "{port}")
		switch {
		case p.RedirectHTTPS && !https:
			l.fail(at, r.RedirectTo, "must be https, because members redirect every client there (proxy.redirect_https)")
		case port && https && p.HTTP.IsValid():
			l.fail(at, r.RedirectTo, `{port} is that of proxy.http, which does not support https: write the port of proxy.https instead, as in "https://{address}:8443"`)
		case port && !https && !p.HTTP.IsValid() && p.HTTPS.IsValid():
			l.fail(at, r.RedirectTo, `{port} is that of proxy.https, since proxy.http is off: it must begin with https, as in "https://{address}:{port}"`)
		}
	}
}
