package convert

import (
	"cmp"
	"maps"
	"net"
	"net/http"
	"net/url"
	"path"
	"regexp"
	"slices"
	"strings"
)

// exchange is a request with both answers.
type exchange struct {
	request
	config           *node
	path             string
	stage            string
	found            found // at the path
	guarded          bool  // nginx rejected the request by a guard
	refuses          bool  // Rondel has responded with an error
	nginx, rondel    answer
	aliases          []string // of its path
	refusals         []string // the statuses with which nginx rejects the aliases of the request
	slashed          answer   // nginx's for the directory that it redirects to
	withSlashes      answer   // nginx's for the path with slashes instead of backslashes
	ifMissing        answer   // nginx's for a missing directory, if this one has a denied index from the first stage on
	first            string   // the status of nginx while few files existed
	isDirectory      bool     // the path, or what a rewrite makes of it, names one
	isAsMissing      bool     // Rondel answers as it did while few files existed, which was compared with nginx then
	lacksIndex       bool     // nginx's 403 is only for a directory without an index
	replaces403      bool     // an error_page has replaced a 403, which may be that of a directory
	isDisguised      bool     // an error_page has replaced a 403 that is not for a directory
	isForPage        bool     // nginx has rejected only its own request for the page of a 404
	fileOfHEAD       string   // the file that nginx sends for the same request with GET
	passesReturns    bool     // nginx's 404 is known to come from no return
	passesInternal   bool     // its 404 does not come from internal
	runsForbidden    bool     // Rondel has run a script under another name, and nginx runs it under none
	needsPassword    bool     // Rondel rejects the request without the password that it has
	redirectsAnySize bool     // the converter has said that redirect_https does not keep a location's limit for bodies
	hasDoubts        bool     // the converter has said that expressions read odd paths differently
}

// rules are the differences that do not count. Each removes what it excuses from the answers.
var rules = []func(*exchange){
	returnsHoldWithSlashes, oddSpellings, rulesHoldForAliases, dotFilesStayHidden, scriptSourceStaysHidden, spellingsOfAnIndex,
	directoriesMayBeMissing, filesAreOnlyForGET, scriptsGetPathInfo, clientsAddressIsReplaced, rondelsOwnHeaders,
	loginsNameTheUser, addedHeadersReplace, expiresIsLeftOut, upstreamGetsClientsHost, headersOnErrors,
	nginxHasFailed, earlyRejections, oversizedRequestsFail, errorBodies, rejectionsAreAlike, permanentRedirectsAreAlike, httpsComesFirst, bareLocationsAreAll, tuning,
}

func (e *exchange) excuseIf(applies bool) {
	if applies {
		clear(e.nginx)
		clear(e.rondel)
	}
}

func (e *exchange) ignore(names ...string) {
	for _, name := range names {
		delete(e.nginx, name)
		delete(e.rondel, name)
	}
}

func (a answer) isError() bool { return a["status"] >= "400" && a["status"] < "600" }

// addsSlash reports whether an answer redirects to the request's path as a directory.
func (e *exchange) addsSlash(a answer) bool {
	location, _, _ := strings.Cut(a["location"], "?")
	return strings.HasSuffix(location, e.usualHost(e.url().Host)+e.path+"/")
}

// seemsMissing reports whether Rondel may have treated a file as missing. The first stage has no earlier answer to tell that by.
func (e *exchange) seemsMissing() bool {
	got := e.rondel["SCRIPT_FILENAME"] + e.rondel["file"]
	isEntry := slices.ContainsFunc(entriesOf(e.config), func(entry string) bool {
		return got != "" && strings.HasSuffix(entry, e.rondel["SCRIPT_NAME"]) && path.Base(entry) == path.Base(got)
	})
	isLaterIndex := strings.HasSuffix(e.path, "/") && e.listsIndex(path.Base(e.rondel["file"])) && path.Dir(got) == path.Dir(e.nginx["file"]) && !hasDotName(got)
	isLaterCandidate := isEntry || isLaterIndex || strings.HasPrefix(path.Base(got), path.Base(e.path)+".") // such as "$uri.html"
	return e.rondel.isError() || (e.isAsMissing || e.first == "" || isLaterCandidate) && (got == "" || got != e.nginx["file"])
}

func (e *exchange) listsIndex(name string) bool {
	return slices.ContainsFunc(e.config.all("index"), func(d *node) bool { return slices.Contains(d.args, name) })
}

func (e *exchange) isRead() bool { return slices.Contains([]string{"", "GET", "HEAD"}, e.method) }

func hasDotName(name string) bool {
	return strings.Contains(strings.ReplaceAll(name+"/", "/.well-known/", "/"), "/.")
}

// oddSpellings lets Rondel clean a path, and deliver nothing for one that servers read in different ways. If the converter
// has said so, Rondel may also reject what it cannot match exactly, or without a guard match it as RE2 does.
func oddSpellings(e *exchange) {
	sent, _, _ := strings.Cut(cmp.Or(e.target, e.uri), "?")
	hasDots := strings.Contains(sent+"/", "/../") || strings.Contains(sent+"/", "/./")
	isTooOdd := strings.ContainsFunc(e.path, func(r rune) bool { return r < ' ' || r == 0x7F || r == '\u017F' || r == '\u212A' }) // for strict_requests
	deliversNothing := e.rondel["upstream"] == "" && (e.rondel["file"] == "" || e.rondel.isError())                               // an error may have a page
	e.excuseIf((hasDots || strings.Contains(sent, "%2F") || strings.Contains(e.path, ";")) && deliversNothing)
	e.excuseIf(isTooOdd && e.rondel["status"] == "400")
	if strings.TrimRight(e.rondel["location"], " ") == e.nginx["location"] && strings.HasSuffix(e.path, " ") { // nginx does not escape it, and clients drop it
		e.ignore("location")
	}
	e.excuseIf(isOdd(e.path) && e.hasDoubts && (e.rondel.isError() || !e.guarded))
	for _, name := range []string{"target", "location"} {
		if strings.Contains(e.path, "%") && e.nginx[name] == decoded(e.rondel[name]) { // nginx does not escape a capture again
			e.ignore(name)
		}
	}
	isMoved := slices.ContainsFunc(e.config.all("location"), func(l *node) bool { return l.mayTake(e.path) != l.mayTake(sent) })
	isMoved = isMoved || slices.ContainsFunc(e.config.all("if"), func(d *node) bool { // it becomes a route too
		if d.arg(0) != "$uri" || !strings.Contains(d.arg(1), "~") {
			return false
		}
		p := compileLoosely(d.arg(2), strings.HasSuffix(d.arg(1), "*"))
		return p.MatchString(e.path) != p.MatchString(sent)
	})
	for _, name := range []string{"target", "REQUEST_URI"} { // an application must not get a path that looks like another route's
		u, query, _ := strings.Cut(e.nginx[name], "?")
		clean := cleaned(escapedDelimiter.ReplaceAllStringFunc(u, decoded))
		if (hasDots || isMoved) && e.rondel[name] == strings.TrimSuffix(clean+"?"+query, "?") {
			e.ignore(name)
		}
	}
	if strings.Count(e.rondel["location"], "//") > strings.Count(e.nginx["location"], "//") { // a redirect that should clean the path would never end
		return
	}
	hasEmptySegment := strings.Contains(sent, "//")
	for _, a := range []answer{e.nginx, e.rondel} {
		if u, query, _ := strings.Cut(a["location"], "?"); u != "" && (hasDots || hasEmptySegment) {
			a["location"] = cleaned(strings.TrimSuffix(u, ".")) + "?" + query
		}
	}
}

// returnsHoldWithSlashes lets Rondel answer a path with a backslash as a return does for a slash in its place.
func returnsHoldWithSlashes(e *exchange) {
	if e.withSlashes == nil || e.rondel.isError() || e.rondel["file"]+e.rondel["upstream"] != "" {
		return
	}
	isLike := func(a answer) bool {
		hasBody := a["location"] != "" || e.rondel["body"] == a["body"]                                                    // that of a redirect is each server's own
		hasLocation := e.rondel["location"] == a["location"] || withSlashes.Replace(e.rondel["location"]) == a["location"] // it may repeat the path
		return e.rondel["status"] == a["status"] && hasLocation && hasBody && a["file"]+a["upstream"] == ""
	}
	e.excuseIf(isLike(e.withSlashes) && !isLike(e.nginx) || e.nginx.isError() && e.rondel["location"] != "")
}

var withSlashes = strings.NewReplacer(`\`, "/", "%5C", "/")

func isOdd(uri string) bool {
	return strings.ContainsFunc(uri, func(r rune) bool { return r < ' ' || r > '~' })
}

var (
	parameters      = regexp.MustCompile(`;[^/]*`)
	frontController = regexp.MustCompile(`^/(index|app)(_dev)?\.php`)
)

// aliases returns the other names that the manual's page on access rules gives a path.
func aliases(uri string, files tree) []string {
	list := []string{uri, withoutPathInfo(uri), parameters.ReplaceAllString(uri, ""), strings.ReplaceAll(uri, `\`, "/")}
	if rest := frontController.ReplaceAllString(uri, ""); rest != uri && rest != "" {
		list = append(list, "/"+strings.TrimPrefix(rest, "/"))
	}
	if dir := strings.TrimSuffix(uri, "/"); dir != uri || files.look(uri).dirWithIndex {
		list = append(list, dir+"/index.html", dir+"/index.php")
		for candidate, page := range map[string]string{"$uri.html": dir + "/index", "$uri/index.html": dir} { // a route finds the index by adding to that path
			if slices.ContainsFunc(files.jumps, func(d *node) bool { return slices.Contains(d.args, candidate) }) && files.look(dir+"/index.html").file {
				list = append(list, page)
			}
		}
	}
	for _, other := range slices.Clone(list) { // an application may take "/a.txt/b" for that file
		for above := path.Dir(other + "x"); len(above) > 1; above = path.Dir(above) {
			if files.look(above).file {
				list = append(list, above)
			}
		}
	}
	return slices.DeleteFunc(unique(list), func(other string) bool { return other == uri || !strings.HasPrefix(other, "/") })
}

// rulesHoldForAliases lets Rondel reject a request as nginx rejects one of its aliases.
func rulesHoldForAliases(e *exchange) {
	e.excuseIf(slices.ContainsFunc(e.refusals, func(status string) bool {
		return status == e.rondel["status"] || slices.Contains(alikeRejections, status) && e.rondel["status"] == "403"
	}))
}

// dotFilesStayHidden lets Rondel treat a file as missing if a name in its path begins with a dot.
func dotFilesStayHidden(e *exchange) {
	isOpened := hasDotName(e.nginx["file"] + e.nginx["SCRIPT_FILENAME"] + e.slashed["SCRIPT_FILENAME"])
	isSeen := !e.guarded && e.found != found{} && (e.addsSlash(e.nginx) || e.nginx["status"] == "405")
	e.excuseIf(hasDotName(e.path) && (isOpened || isSeen) && e.seemsMissing())
	e.excuseIf(strings.HasSuffix(e.path, "/") && strings.Contains(e.nginx["file"]+e.nginx["SCRIPT_FILENAME"], e.path+".") && e.isAsMissing) // by "$uri.html"
}

var scriptSource = regexp.MustCompile(`(?i)\.(php\d?|phps|phtml|phar|inc)(\W|$)`)

// scriptSourceStaysHidden lets Rondel treat PHP source, and a name with a backslash, as missing where nginx sends it.
func scriptSourceStaysHidden(e *exchange) {
	e.excuseIf(e.nginx["file"] != "" && scriptSource.MatchString(path.Base(e.fileOfHEAD)) && e.seemsMissing())
	e.excuseIf((scriptSource.MatchString(path.Base(e.nginx["file"])) || strings.Contains(e.nginx["file"], `\`)) && e.seemsMissing())
	e.excuseIf(scriptSource.MatchString(path.Base(e.path)) && e.isDirectory && e.addsSlash(e.nginx) && e.isAsMissing) // a directory with such a name
}

// spellingsOfAnIndex lets Rondel find an index by more spellings than nginx does. What nginx finds, Rondel must find too.
func spellingsOfAnIndex(e *exchange) {
	name := strings.TrimSuffix(e.path, "/")
	name = name[strings.LastIndex(name, "/")+1:]
	finds := func(a answer) bool {
		dir, file := path.Split(a["file"] + a["SCRIPT_FILENAME"])
		return e.found.dirWithIndex && strings.HasPrefix(file, "index.") && (name == "" || path.Base(dir) == name)
	}
	findsMore := (finds(e.rondel) || e.found.dirWithIndex && e.addsSlash(e.rondel) && !e.addsSlash(e.nginx)) && !finds(e.nginx)
	if target, _, _ := strings.Cut(e.nginx["target"], "?"); strings.HasSuffix(target, "/") && strings.HasSuffix(e.rondel["file"], target+"index.html") { // also at a new path
		findsMore = true
	}
	if e.isDirectory && !e.found.dirWithoutIndex && e.nginx["target"] != "" && e.addsSlash(e.rondel) { // and it redirects there first
		findsMore = true
	}
	redirectsFirst := finds(e.nginx) && e.addsSlash(e.rondel)
	e.excuseIf(!e.guarded && (findsMore || redirectsFirst))
}

// directoriesMayBeMissing lets Rondel treat a directory as missing if it has no index, or one that is denied or never sent.
// It has to add the final slash all the same.
func directoriesMayBeMissing(e *exchange) {
	if e.addsSlash(e.nginx) {
		return
	}
	isBare := e.lacksIndex || e.found.dirWithoutIndex && e.nginx["status"] == "403"
	hasNoPage := e.slashed != nil && (e.slashed.isError() || scriptSource.MatchString(path.Base(e.slashed["file"])))
	script := e.slashed["SCRIPT_FILENAME"]
	served := path.Base(script + e.slashed["file"])
	isIndex := served == "index.html" || e.listsIndex(served)
	runsNoIndex := e.found.dirWithScript && e.slashed != nil && (!isIndex || script != "" && script == e.rondel["SCRIPT_FILENAME"])
	isDenied := e.isDirectory && e.nginx.isError() && (slices.Contains(alikeRejections, e.nginx["status"]) || len(e.refusals) > 0)
	getsErrorPage := e.found.dirWithoutIndex && !e.found.dirWithIndex && strings.HasSuffix(e.path, "/") && len(e.config.all("error_page")) > 0
	// If a return answers for the directory, nothing shows whether the default index counts there.
	mayLackIndex := e.slashed["body"] != "" && slices.ContainsFunc(e.config.all("index"), e.mayReach) && !e.found.dirWithNamedIndex
	e.excuseIf(e.ifMissing["file"] != "" && e.ifMissing["file"] == e.rondel["file"] && e.ifMissing["status"] == e.rondel["status"])
	isNotFound := slices.Contains(alikeRejections, e.rondel["status"])
	e.excuseIf(!e.guarded && getsErrorPage && e.replaces403 && e.first == "" && e.rondel["status"] == "404") // the first stage has no earlier answer to compare with
	e.excuseIf(!e.guarded && isBare && e.seemsMissing() || hasNoPage && isNotFound || (hasNoPage || runsNoIndex || isDenied || getsErrorPage || mayLackIndex) && e.isAsMissing)
}

// stickyCookie stands in an answer for the cookie of Rondel's sticky sessions.
const stickyCookie = "sticky cookie"

// ownHeaders are those that a comment names in each result.
var ownHeaders = []string{"header Rondel-Request-Id", "sent Rondel-Request-Id", "sent Rondel-Request-Key", "sent Rondel-Session", "sent Via"}

var forwardingHeader = regexp.MustCompile(`^sent (X-Forwarded-(For|Host|Proto|Port|Prefix)|X-Real-Ip)$`)

// rondelsOwnHeaders lets Rondel send its headers where nginx sends none of their name.
func rondelsOwnHeaders(e *exchange) {
	if rest, ok := strings.CutPrefix(e.nginx["location"], "http:"); ok && strings.HasSuffix(e.path, movedPath) && strings.HasPrefix(e.rondel["location"], "https:") && e.tls {
		e.nginx["location"] = "https:" + rest // the application has followed X-Forwarded-Proto
	}
	isLogin := func(d *node) bool { return d.arg(0) != "off" }
	isPersonal := e.rondel[stickyCookie] != "" || e.rondel["file"] != "" && slices.ContainsFunc(e.config.all("auth_basic", "auth_request"), isLogin)
	if e.ignore(stickyCookie); isPersonal && e.rondel["header Cache-Control"] == asSet([]string{e.nginx["header Cache-Control"], "private"}) {
		e.ignore("header Cache-Control")
	}
	if name, _, _ := strings.Cut(e.header, ":"); forwardingHeader.MatchString("sent " + http.CanonicalHeaderKey(name)) { // it replaces a client's
		if e.ignore("sent " + http.CanonicalHeaderKey(name)); strings.HasSuffix(e.path, movedPath) { // the stand-in redirects by it
			e.ignore("location")
		}
	}
	if e.nginx["charset"] == "" || e.rondel["charset"] == "" { // it is only compared if both send HTML
		e.ignore("charset")
	}
	if !namesType(e.config, e.nginx["header Content-Type"], path.Ext(e.nginx["file"])) {
		e.ignore("header Content-Type")
	}
	maps.DeleteFunc(e.rondel, func(name, value string) bool {
		isOwn := forwardingHeader.MatchString(name) || slices.Contains(ownHeaders, name) ||
			name == "header Cache-Control" && slices.Contains([]string{"no-cache", "no-store", "private"}, value)
		return e.nginx[name] == "" && isOwn
	})
}

// loginsNameTheUser lets Rondel name the user after its own login, and only then.
func loginsNameTheUser(e *exchange) {
	if e.needsPassword && e.rondel["sent Remote-User"] == user && e.nginx["sent Remote-User"] == "" {
		e.ignore("sent Remote-User")
	}
	if !e.needsPassword && e.rondel["REMOTE_USER"] == "" {
		e.ignore("REMOTE_USER")
	}
	if challenge := "header Www-Authenticate"; e.rondel[challenge] == e.nginx[challenge]+`, charset="UTF-8"` { // as browsers send it anyway
		e.ignore(challenge)
	}
}

// clientsAddressIsReplaced lets Rondel write the headers that name the client anew, if the file takes the address from one.
// Each then has the address that Rondel believes in, at its beginning. Address rules show whether that is the right one.
func clientsAddressIsReplaced(e *exchange) {
	client := e.rondel["sent X-Real-Ip"]
	if len(e.config.all("set_real_ip_from")) == 0 || net.ParseIP(client) == nil {
		return
	}
	for _, name := range append(e.config.firstArgs("real_ip_header"), "X-Real-Ip", "X-Forwarded-For") {
		isSet := slices.ContainsFunc(e.config.firstArgs("proxy_set_header"), func(set string) bool { return strings.EqualFold(set, name) })
		name = "sent " + http.CanonicalHeaderKey(name)
		if first, _, _ := strings.Cut(e.rondel[name], ","); first == client && !isSet {
			e.ignore(name)
		}
	}
}

// addedHeadersReplace lets add_header replace an application's header, where nginx sends both.
func addedHeadersReplace(e *exchange) {
	for name, own := range e.rondel {
		if strings.HasPrefix(name, "header ") && e.nginx[name] == asSet([]string{own, standIn}) && !strings.Contains(own, standIn) {
			e.ignore(name)
		}
	}
}

// expiresIsLeftOut lets expires set only Cache-Control.
func expiresIsLeftOut(e *exchange) {
	if e.rondel["header Expires"] == "" && !slices.Contains(e.config.firstArgs("add_header"), "Expires") {
		e.ignore("header Expires")
	}
}

// namesType reports whether an add_header chooses a media type, or a location does for an extension that it names, or for none.
func namesType(config *node, value, extension string) bool {
	return slices.ContainsFunc(config.all("add_header", "default_type", "types"), func(d *node) bool {
		if d.name == "types" {
			return d.location() != nil && slices.ContainsFunc(d.children, func(line *node) bool { return mediaType(line.name) == value })
		}
		if d.name == "default_type" {
			isNamed := d.location() != nil && strings.Contains(strings.Join(d.location().args, ""), extension)
			return isNamed && mediaType(d.arg(0)) == value
		}
		return strings.EqualFold(d.arg(0), "Content-Type") && mediaType(d.arg(1)) == value
	})
}

// headersOnErrors lets Rondel send added headers with an error too, which nginx does only with "always".
func headersOnErrors(e *exchange) {
	maps.DeleteFunc(e.rondel, func(name, _ string) bool {
		return e.rondel.isError() && strings.HasPrefix(name, "header ") && e.nginx[name] == ""
	})
}

// upstreamGetsClientsHost lets an upstream get the client's Host with its port, and so redirect there,
// where nginx sends $host, or by default the upstream's own name if that is not public.
func upstreamGetsClientsHost(e *exchange) {
	mayDiffer := func(host string) bool {
		name := (&url.URL{Host: host}).Hostname()
		isLocal := net.ParseIP(name) != nil || !strings.Contains(name, ".") || slices.Contains(e.config.firstArgs("upstream"), name)
		isSet := slices.ContainsFunc(e.config.all("proxy_set_header"), func(d *node) bool { return d.arg(1) == host })
		return host == e.host || host != "" && isLocal && !isSet
	}
	if e.rondel["sent Host"] == e.url().Host && mayDiffer(e.nginx["sent Host"]) {
		e.ignore("sent Host")
	}
	if port := (&url.URL{Host: e.url().Host}).Port(); e.rondel["SERVER_PORT"] == cmp.Or(port, map[bool]string{false: "80", true: "443"}[e.tls]) {
		e.ignore("SERVER_PORT")
	}
	_, rest, _ := strings.Cut(e.nginx["location"], "://") // it is decoded, so it may be no valid URL
	if host, _, _ := strings.Cut(rest, "/"); strings.HasSuffix(e.path, movedPath) && mayDiffer(host) {
		if strings.Replace(e.nginx["location"], host, e.url().Host, 1) == e.rondel["location"] {
			e.ignore("location")
		}
	}
}

// filesAreOnlyForGET lets Rondel treat a file or directory as missing for other methods than GET and HEAD.
func filesAreOnlyForGET(e *exchange) {
	isOfFile := e.found.file || e.isDirectory || !slices.Contains(e.config.firstArgs("return"), "405")
	metFile := e.nginx["status"] == "405" && isOfFile && (e.rondel["upstream"] != "" || e.addsSlash(e.rondel) || e.rondel["status"] == "404" && e.isDirectory)
	metDirectory := e.slashed != nil && e.isAsMissing && !e.addsSlash(e.nginx) || e.found.dirWithoutIndex && e.nginx["status"] == "403"
	e.excuseIf(!e.isRead() && e.method != "TRACE" && !e.guarded && (metFile || metDirectory))
}

// scriptsGetPathInfo lets a script get PATH_INFO where nginx runs it without, also where nginx does not find it.
func scriptsGetPathInfo(e *exchange) {
	if e.nginx["DOCUMENT_URI"]+e.rondel["PATH_INFO"] == e.rondel["DOCUMENT_URI"] {
		e.ignore("DOCUMENT_URI")
	}
	script := withoutPathInfo(e.path)
	followsScript := script != e.path || len(e.config.all("rewrite")) > 0 && e.rondel["PATH_INFO"] == e.path
	// Rondel passes all that follows the script's name, whatever nginx makes of it, as with "/index.php/a.php/b".
	isWholeRest := e.rondel["PATH_INFO"] != "" && e.nginx["DOCUMENT_URI"] == e.nginx["SCRIPT_NAME"]+e.rondel["PATH_INFO"]
	if (followsScript && e.nginx["PATH_INFO"] == "" || isWholeRest) && e.nginx["SCRIPT_FILENAME"] == e.rondel["SCRIPT_FILENAME"] {
		e.ignore("PATH_INFO")
	}
	// A greedy fastcgi_split_path_info gives nginx's SCRIPT_NAME a part of that rest.
	isSameText := e.nginx["SCRIPT_NAME"]+e.nginx["PATH_INFO"] == e.rondel["SCRIPT_NAME"]+e.rondel["PATH_INFO"]
	if isSameText && e.nginx["SCRIPT_FILENAME"] == e.rondel["SCRIPT_FILENAME"] && strings.HasPrefix(e.nginx["SCRIPT_NAME"], script+"/") && e.rondel["SCRIPT_NAME"] == script {
		e.ignore("SCRIPT_NAME")
		e.ignore("PATH_INFO")
	}
	if script == e.path {
		return
	}
	isMissed := e.nginx["status"] == "404" || slices.Contains(entriesOf(e.config), e.nginx["SCRIPT_NAME"]) && e.nginx["SCRIPT_NAME"] != script // a fallback has got it
	isOtherGuard := func(d *node) bool {
		isTest := d.parent.name == "if" && d.parent.arg(0) == "!-f" && d.parent.parent.own("fastcgi_pass") != nil
		return (d.name == "internal" && !e.passesInternal || d.arg(0) == "404") && !isTest && e.mayReach(d) && !e.isTakenBefore(d.parent)
	}
	isTested := e.nginx["status"] == "404" && !e.isDisguised && !slices.ContainsFunc(e.config.all("return", "internal"), isOtherGuard)
	e.excuseIf((!e.guarded || isTested) && isMissed && e.rondel["SCRIPT_NAME"] == script)
}

// isTakenBefore reports whether a block is a location with an expression, and an earlier one for scripts matches the request's path.
func (e *exchange) isTakenBefore(block *node) bool {
	isExpression := func(n *node) bool { return n.name == "location" && strings.HasPrefix(n.arg(0), "~") }
	if !isExpression(block) || len(e.config.all("rewrite")) > 0 { // a new path may get the later one
		return false
	}
	siblings := block.parent.children
	return slices.ContainsFunc(siblings[:slices.Index(siblings, block)], func(earlier *node) bool {
		isLoose := strings.Contains(strings.Join(earlier.args, " "), "(?") // the rig's pattern may match more
		return isExpression(earlier) && earlier.own("fastcgi_pass") != nil && !isLoose && earlier.mayTake(e.path)
	})
}

// nginxHasFailed lets Rondel respond with another error where nginx cannot open a path that it has made, or runs in a cycle.
func nginxHasFailed(e *exchange) {
	isFailure := e.nginx["status"] == "500" && !slices.Contains(e.config.firstArgs("return"), "500") && len(e.config.all("auth_request")) == 0
	e.excuseIf(isFailure && e.rondel.isError())
}

// earlyRejections lets Rondel leave out a server's headers where both reject a request whatever the file says.
func earlyRejections(e *exchange) {
	isEarly := e.nginx["status"] == "400" && strings.HasPrefix(e.nginx["body"], "<html>") || e.nginx["status"] == "405" && e.method == "TRACE"
	e.excuseIf(isEarly && e.rondel["status"] == e.nginx["status"])
}

// oversizedRequestsFail lets one server respond with 413 where the other rejects the request for another reason.
func oversizedRequestsFail(e *exchange) {
	isOversized := e.length > slices.Min(bodyLimitsOf(e.config)) && (e.nginx["status"] == "413") != (e.rondel["status"] == "413")
	e.excuseIf(isOversized && e.nginx.isError() && e.rondel.isError())
}

// errorBodies lets the pages of errors differ, except for a file that is named by the status.
func errorBodies(e *exchange) {
	if e.nginx.isError() && e.rondel.isError() {
		isKept := e.rondel["header Cache-Control"] == "no-store"
		isNamed := e.nginx["status"] == e.rondel["status"] && path.Base(e.nginx["file"]) == e.nginx["status"]+".html" && e.method != "HEAD"
		isPage := func(name, _ string) bool {
			if name == "file" {
				return !isNamed
			}
			return slices.Contains([]string{"header Content-Type", "header Etag", "header Last-Modified", "header Server", "header X-Accel-Buffering"}, name) || name == "header Cache-Control" && isKept || name != "status" && !strings.HasPrefix(name, "header ")
		}
		maps.DeleteFunc(e.nginx, isPage)
		maps.DeleteFunc(e.rondel, isPage)
	}
}

var alikeRejections = []string{"403", "404", "405", "444"}

// rejectionsAreAlike makes no difference between 403, 404, 405 and a closed connection.
func rejectionsAreAlike(e *exchange) {
	if slices.Contains(alikeRejections, e.nginx["status"]) && slices.Contains(alikeRejections, e.rondel["status"]) {
		e.ignore("status")
	}
}

// permanentRedirectsAreAlike makes no difference between 301 and 308.
func permanentRedirectsAreAlike(e *exchange) {
	alike := []string{"301", "308"}
	if slices.Contains(alike, e.nginx["status"]) && slices.Contains(alike, e.rondel["status"]) {
		e.ignore("status")
	}
}

// httpsComesFirst lets redirect_https answer a request whose body is too large, if the converter has said so.
func httpsComesFirst(e *exchange) {
	e.excuseIf(e.redirectsAnySize && !e.tls && e.nginx["status"] == "413" && e.rondel["status"] == "308")
}

// bareLocationsAreAll lets Rondel have no route for a path that only the rig's own server answers, because the file has no location for it.
func bareLocationsAreAll(e *exchange) {
	takesPath := func(l *node) bool { return !strings.HasPrefix(l.arg(0), "@") && l.mayTake(e.path) }
	isOutside := slices.ContainsFunc(e.config.servers(), func(server *node) bool {
		return server.file == wrapperFile && server.own("root") == nil && !slices.ContainsFunc(server.own("location"), takesPath)
	})
	isOfRig := strings.HasPrefix(e.nginx["file"], nginxPrefix+"/html/") || e.addsSlash(e.nginx) && e.isDirectory
	e.excuseIf(isOutside && isOfRig && strings.HasPrefix(e.rondel["body"], "no route"))
}

// tuning leaves out how messages are transported, and by which program. Nothing of TLS is compared either.
func tuning(e *exchange) {
	e.ignore("sent Connection", "sent Upgrade", "sent Accept-Encoding", "sent Content-Length", "sent Transfer-Encoding",
		"header Connection", "header Keep-Alive", "header Upgrade", "SERVER_SOFTWARE")
	allowsMuch := func(d *node) bool { return (sizeOf(d.arg(0)) == 0 || sizeOf(d.arg(0)) > 1<<30) && e.mayReach(d) }
	if slices.ContainsFunc(e.config.all("client_max_body_size"), allowsMuch) {
		e.ignore("framing") // a body that may be too large for a buffer is streamed
	}
	if vary := e.nginx["header Vary"] + e.rondel["header Vary"]; vary == "Accept-Encoding" { // each compresses by its own rules
		e.ignore("header Vary")
	}
}
