package nginx

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// nginx joins the parts of a new path as text. A route joins decoded parts, with one slash between them.

// hasTargetInPath reports whether a template has $request_uri before its own query.
func hasTargetInPath(template string) bool {
	before, _, found := strings.Cut(template, vTarget)
	path, _ := cutQuery(before)
	return found && path == before
}

// checkEscapes reports a new path that contains $request_uri. Routes have only the decoded path.
func (r request) checkEscapes(d *directive, target string) request {
	if !hasTargetInPath(target) {
		return r
	}
	return r.with(note(d, "the new path is decoded and cleaned, where nginx takes $request_uri as it was sent: use $uri and $args instead, if the application needs no escapes such as %2F"))
}

const (
	twoSlashes  = "the new path has one slash where nginx may write two"
	removeSlash = ": remove one of them from this line"
)

var markAfterSlash = regexp.MustCompile(`/\$\{(path|\d+)\}`)

// hasSlashTwiceAtVariable reports whether a path has a slash before a variable that may begin with one.
func hasSlashTwiceAtVariable(r request, path string) bool {
	beginsWithSlash := func(found []string) bool {
		if found[1] == "path" {
			return true
		}
		n, _ := strconv.Atoi(found[1]) // it has only digits
		return !r.pattern.FollowsSlash(n) && r.patterns.Overlap(r.patterns.Compiled("^"+r.pattern.Group(n)+"$"), r.patterns.Prefix("/"))
	}
	return slices.ContainsFunc(markAfterSlash.FindAllStringSubmatch(path, -1), beginsWithSlash)
}

// mayHaveTwoSlashes reports whether a request's new path may have two in a row, for any reason.
func (r request) mayHaveTwoSlashes() bool {
	return strings.Contains(r.uri, "//") || hasSlashTwiceAtVariable(r, r.uri) || hasSlashTwiceAfterVariable(r)
}

// checkSlashes reports a path for a client or an application in which nginx may have two slashes in a row.
func checkSlashes(r request, d *directive, path string) request {
	if !hasSlashTwiceAtVariable(r, path) {
		return r
	}
	if d.Name == "proxy_pass" && !strings.Contains(d.Arg(0), "$") { // it replaces the location's prefix
		return r.with(note(d, twoSlashes+": end the location's path with a slash"))
	}
	return r.with(note(d, twoSlashes+removeSlash))
}

// checkForwardedSlashes is checkSlashes for the path that an application gets. There, a route also merges two slashes
// that are written out, or that a variable before a slash leads to.
func checkForwardedSlashes(r request) request {
	if strings.Contains(r.uri, "//") || hasSlashTwiceAfterVariable(r) {
		return r.with(note(r.cause, twoSlashes+removeSlash))
	}
	return checkSlashes(r, r.cause, r.uri)
}

var (
	schemeAndHost   = regexp.MustCompile(`^[^/]*//[^/]*?(/|\$\{(path|\d+)\}|$)`)
	markBeforeSlash = regexp.MustCompile(`\$\{(path|rest|\d+)\}/`)
)

// checkRedirectSlashes is checkSlashes for the location of a redirect, without its query.
func checkRedirectSlashes(r request, d *directive, location string) request {
	target := r
	target.uri = schemeAndHost.ReplaceAllString(location, "$1")
	if mayLackFirstSlash(target) {
		return r.with(note(d, "where the capture has no first slash, Rondel adds one, and nginx does not: "+writeFirstSlash))
	}
	addsMissingSlash := d.Name == "location" || target.uri == vPath+"/" && r.lacksSlash(vPath)
	if !addsMissingSlash && markBeforeSlash.MatchString(target.uri) && hasSlashTwiceAfterVariable(target) {
		return r.with(note(d, twoSlashes+removeSlash))
	}
	return checkSlashes(r, d, location)
}

// hasSlashTwiceAfterVariable reports whether a slash in a request's new path may follow another, because the variable
// before it is empty or ends in one.
func hasSlashTwiceAfterVariable(r request) bool {
	if _, isKnown := r.knownPath(); isKnown || r.isIndex || !strings.Contains(r.uri, "}/") {
		return false
	}
	twice := r.patterns.Compiled("//")
	return !r.patterns.Covers(twice, r.zonePaths(), r.pattern, r.originsOf("", twice))
}
