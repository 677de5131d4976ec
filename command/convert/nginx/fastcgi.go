package nginx

import (
	"cmp"
	"net/textproto"
	"regexp"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/command/convert/draft"
	"github.com/rondel-project/rondel/command/convert/pattern"
)

// scriptPlaceholder stands for SCRIPT_FILENAME in params.
const scriptPlaceholder = "{script_filename}"

const otherDocumentURI = "DOCUMENT_URI is the script's path instead of the request's: check that the script does not read it"

// ownParams are the variables that Rondel sets itself, each with the values of nginx that mean the same.
var ownParams = strings.Fields(`CONTENT_LENGTH=$content_length CONTENT_TYPE=$content_type DOCUMENT_URI=$document_uri HTTPS=$https
	PATH_INFO=$fastcgi_path_info PATH_INFO=$fastcgi_script_name PATH_INFO=$uri QUERY_STRING=$query_string QUERY_STRING=$args
	REMOTE_ADDR=$remote_addr REMOTE_PORT=$remote_port REMOTE_USER=$remote_user REQUEST_METHOD=$request_method REQUEST_SCHEME=$scheme
	REQUEST_URI=$request_uri SERVER_ADDR=$server_addr SERVER_NAME=$host SERVER_PORT=$server_port SERVER_PROTOCOL=$server_protocol
	GATEWAY_INTERFACE=CGI/1.1 HTTP_PROXY= REDIRECT_STATUS=200 SERVER_SOFTWARE=nginx/$nginx_version SERVER_SOFTWARE=nginx`)

// usualParams are variables that the stock files have. A location without one of them has a shorter list of its own.
var usualParams = strings.Fields(`REQUEST_URI QUERY_STRING SCRIPT_NAME DOCUMENT_ROOT REMOTE_ADDR SERVER_NAME HTTPS REQUEST_SCHEME REQUEST_METHOD
	CONTENT_TYPE CONTENT_LENGTH DOCUMENT_URI SERVER_PROTOCOL SERVER_ADDR SERVER_PORT REMOTE_PORT`)

// param returns the fastcgi_param of a name, or nil. Of two, PHP takes the last.
func (s *scope) param(name string) *directive {
	for _, d := range slices.Backward(s.all("fastcgi_param")) {
		if d.Arg(0) == name {
			return d
		}
	}
	return nil
}

// paramFor is param for a request. It passes over a line with if_not_empty that adds nothing to the one before it.
func paramFor(r request, name string) (found *directive) {
	value := ""
	for _, d := range r.scope.all("fastcgi_param") {
		if d.Arg(0) != name {
			continue
		}
		own := r.settled(r.expand(d.Arg(1)))
		if isSkipped := d.Arg(2) == "if_not_empty" && found != nil && (own == "" || own == value); !isSkipped {
			found, value = d, own
		}
	}
	return found
}

// runScripts answers with the first script that exists of those that try_files names, or with the request's own.
func runScripts(r request, guards draft.Guards, pass *directive, names []string) answer {
	filename := r.scope.param("SCRIPT_FILENAME")
	if filename == nil {
		filename = &directive{Args: []string{"", "$request_filename"}}
		r = r.with(note(pass, "there is no SCRIPT_FILENAME, so the script is taken to be below the root: set DOCUMENT_ROOT in fastcgi.params if it is elsewhere"))
	}
	if strings.Contains(filename.Arg(1), "$request_filename") {
		r, _ = r.file()
	}
	if strings.Contains(r.uri, "//") || hasSlashTwiceAtVariable(r, r.uri) {
		r = r.with(note(r.cause, twoSlashes+removeSlash))
	}
	a := beginAnswer(checkScriptDirectories(r), guards)
	if !r.conv.addService(&a, pass, destination{address: r.expand(pass.Arg(0)), protocol: "fastcgi"}) {
		return r.unable(pass, "a service needs a fixed address and port, or a socket: write one service and route for each")
	}
	if names == nil {
		names = []string{"$uri"}
	}
	for _, name := range names {
		named := r
		if named.uri = r.whole(r.expand(name)); strings.HasSuffix(name, "/") {
			a.Notes = append(a.Notes, checkDirectoryCandidate(r, name)...)
			continue
		}
		if uri, ok := strings.CutSuffix(named.uri, vIsArgs+vQuery); ok {
			named.uri = uri
			a.Notes = append(a.Notes, note(r.scope.own["try_files"][0], "the candidate "+name+" is also found with a query, which nginx takes for a part of its name: remove $is_args$args from it"))
		}
		if d := r.scope.own["try_files"]; len(names) > 1 && !isOfPath(named.uri) {
			a.Notes = append(a.Notes, note(d[0], "the candidate "+name+" is left out: "+r.site.lacks(d[0], named.uri)))
			continue
		}
		if problem := addScript(withoutLostPathInfo(r, named, name), &a, filename); problem != "" {
			return r.unable(pass, problem)
		}
	}
	if len(a.Scripts) == 0 {
		return r.unable(pass, "no script is named")
	}
	if a.runsOtherScript {
		a.Notes = append(a.Notes, checkOtherScript(r, pass, a.Scripts[0])...)
	}
	a.Notes = append(a.Notes, checkCapturedScript(r, a, filename)...)
	a.dir = a.base
	if d := r.scope.last("root"); d != nil && d.Name == "root" && strings.HasPrefix(d.Arg(0), "/") && isFixed(r.root()) && strings.HasSuffix(filename.Arg(1), "script_name") {
		a.dir = r.root() // the FastCGI server may have the same files at another path, as in a container
	}
	if a.rootKeepsSlash && a.root != "" {
		a.Notes = append(a.Notes, note(r.scope.last("root"), "scripts get DOCUMENT_ROOT without the final slash that nginx keeps here, and may get another SCRIPT_NAME: remove that slash, and convert again"))
	}
	a.Notes = append(a.Notes, checkSplit(r)...)
	if d := r.server.last("underscores_in_headers"); r.server.isOn("underscores_in_headers") {
		a.Notes = append(a.Notes, note(d, "scripts get no header with an underscore in its name: let clients send hyphens"))
	}
	if i := slices.IndexFunc(usualParams, func(name string) bool { return r.scope.param(name) == nil }); i >= 0 {
		a.Notes = append(a.Notes, note(pass, "scripts get all variables of fastcgi.conf, also "+usualParams[i]+", which this location does not pass: include fastcgi_params to test the site that way in nginx"))
	}
	if runsIndexForDirectory(r, filename) && r.scope.param("DOCUMENT_URI") != nil {
		a.Notes = append(a.Notes, note(r.scope.last("fastcgi_index"), otherDocumentURI))
	}
	a.Request = map[string]string{}
	addParams(r, &a)
	addForwarding(r, &a, "fastcgi")
	return a
}

var scriptEnd = regexp.MustCompile(`^[^$]*?\.php(/|\$|$)`)

// addScript adds the script for a request's present path, or returns why it cannot.
func addScript(r request, a *answer, filename *directive) (problem string) {
	if strings.HasSuffix(r.settled(r.uri), "/") && scriptEnd.FindString(r.settled(r.uri)) == "" {
		r.uri = r.settled(r.uri) + r.scope.last("fastcgi_index").Arg(0)
	}
	file := joinFile(r.expand(filename.Arg(1)), "")
	if !strings.HasPrefix(file, "/") && !strings.HasPrefix(file, vPath) || isUnknown(file) || strings.Contains(file, vHost) {
		return "SCRIPT_FILENAME must be a fixed directory with a script below it: write files.root and fastcgi.scripts by hand"
	}
	base := strings.TrimSuffix(r.root(), "/")
	if stem, ok := strings.CutSuffix(file, r.uri); ok && isFixed(stem) && r.scope.alias() == nil && r.scope.location().dirOfCapturedScripts() == "" {
		base = stem
	} else if !isFixed(base) || !strings.HasPrefix(file, base+"/") && !strings.HasPrefix(file, base+"${") {
		base = fixedDir(file)
	}
	if a.Scripts != nil && a.base != base {
		return "its scripts are in different directories: write a route for each"
	}
	name := strings.TrimPrefix(file, base)
	script := strings.TrimRight(scriptEnd.FindString(r.lead(name)+"$"), "/$")
	if script == "" && isFixed(r.settled(name)) {
		script = r.settled(name)
	}
	if isFixed(name) && !isFixed(r.uri) {
		var notes []draft.Note
		name, notes = fixedScript(r, name)
		a.Notes = append(a.Notes, notes...)
	}
	scripts := []string{script}
	if isOneForAll := isFixed(r.settled(file)) && !isFixed(r.settled(r.uri)); isOneForAll && !strings.Contains(r.lead(r.uri), script) {
		a.runsOtherScript = true
	}
	if tries := r.scope.own["try_files"]; tries != nil && isFixed(file) && slices.Contains(tries[0].Args, r.uri) && !strings.HasSuffix(file, r.uri) {
		a.runsOtherScript = true
	}
	if script == "" {
		if problem := problemOfSplit(r); problem != "" && strings.Contains(filename.Arg(1), "fastcgi_script_name") {
			return problem
		}
		if scripts = wildcardScripts(r); scripts == nil {
			return "only scripts with a usual extension, such as .php, can be listed: name the others in fastcgi.scripts"
		}
		if d := r.scope.last("fastcgi_index"); d != nil && d.Arg(0) != "index.php" && r.patterns.Overlap(append(r.presentPaths(), ordinaryDirectory)...) {
			a.Notes = append(a.Notes, note(d, "a directory runs its index.php instead: give it an exact route with a rewrite to this script"))
		}
		if name != vPath && !r.patterns.Covers(scriptPath, r.presentPaths()...) {
			return "the route would also send files that are no scripts: move fastcgi_pass into a location for \\.php$"
		}
	}
	if script == "" {
		a.Notes = slices.Concat(a.Notes, checkScriptNames(r, base, name), checkScriptSlash(r, filename, base, name))
	} else if a.Scripts == nil {
		addScriptName(r, a, script)
	}
	a.base, a.Scripts = base, unique(slices.Concat(a.Scripts, scripts))
	a.files = append(a.files, candidate{path: name, query: r.query, isScript: true})
	return ""
}

var (
	scriptExtensions = strings.Fields("php php5 php7 phtml phar cgi fcgi pl py")
	scriptPath       = pattern.Must(`(?i)\.(php\d|` + strings.Join(scriptExtensions, "|") + `)($|/)`)
	withPathInfo     = pattern.Must(`[.]php/`)
)

// presentPaths returns the patterns that a request's present path matches.
func (r request) presentPaths() []*pattern.Pattern {
	switch r.uri {
	case vPath:
		return []*pattern.Pattern{r.zonePaths(), r.pattern}
	case r.locatedAs:
		return []*pattern.Pattern{r.paths(), r.scope.location().re}
	}
	return []*pattern.Pattern{r.paths()}
}

// wildcardScripts returns the option scripts for a location in which any script runs. The route's pattern narrows it.
func wildcardScripts(r request) []string {
	paths, lead := r.presentPaths(), r.lead(r.uri)
	dir := pattern.Quote(lead[:strings.LastIndex(lead, "/")+1]) // it may have dots
	named := func(names, extension string) []*pattern.Pattern {
		return append(slices.Clip(paths), r.patterns.Compiled("^("+dir+")?("+names+`|/\.well-known/)*\.`+extension+"$"))
	}
	has := func(names, extension string) bool { return r.patterns.Overlap(named(names, extension)...) }
	const plain, dotted = `[^.]`, `[^.]|[^/]\.` // no wildcard matches a name that begins with a dot
	scripts := []string{"/index.php"}
	for _, extension := range scriptExtensions {
		if has(plain, extension) && (extension == "php" || !has(plain, extension+"x") && !has(plain, "zzz")) {
			scripts = append(scripts, "/**/*."+extension)
		}
	}
	switch {
	case len(scripts) > 1:
		// Another extension may occur only beside other dots. It does not count after the name of a script.
		afterScript := r.patterns.Compiled("(?i)" + anyExtensionOf(scripts[1:]) + `.*\.`)
		for _, extension := range scriptExtensions {
			if !has(plain, extension) && !r.patterns.Covers(afterScript, named(dotted, extension)...) {
				scripts = append(scripts, "/**/*."+extension)
			}
		}
		return scripts
	case has(dotted, "php") && r.patterns.Covers(phpScript, paths...): // the expression names other dots
		return append(scripts, "/**/*.php")
	}
	return nil
}

func addParams(r request, a *answer) {
	if a.Params == nil {
		a.Params = map[string]string{}
	}
	for _, d := range r.scope.all("fastcgi_param") {
		name, arg := d.Arg(0), d.Arg(1)
		if r.scope.losesPathInfo() {
			arg = strings.ReplaceAll(arg, "$fastcgi_path_info", "")
		}
		value := r.settled(r.expand(arg))
		written, canBeWritten := r.withPlaceholders(value)
		switch header, isHeader := strings.CutPrefix(strings.ToLower(name), "http_"); {
		case name == "SCRIPT_FILENAME", name == "SCRIPT_NAME", d != paramFor(r, name): // see addScript
		case slices.Contains(ownParams, name+"="+d.Arg(1)):
		case name == "PATH_INFO" && strings.Contains(arg, "$") && (value == "" || value == unknown("fastcgi_path_info")): // by a variable that set has filled
		case name == "SERVER_NAME" && value == unknown("server_name"): // scripts get the request's host
		case name == "DOCUMENT_ROOT" && value == a.base: // see renderScripts
		case name == "DOCUMENT_ROOT" && value != a.base+"/":
			a.Notes = append(a.Notes, documentRootNote(r, d, a.base, value))
		case isHeader && (value == unknown("http_"+header) || isDefaultHeader(strings.ReplaceAll(header, "_", "-"), d.Arg(1))):
		case namesScriptFile(r, arg):
			a.Params[name] = scriptPlaceholder
		case isFixed(value):
			if strings.Contains(value, scriptPlaceholder) {
				a.Notes = append(a.Notes, note(d, "scripts get the path of their file in place of "+scriptPlaceholder+": choose another text"))
			}
			a.Params[name] = value
		case isHeader && canBeWritten && !isOptional(written) && name == strings.ToUpper(name) && isSetByRoute(header): // scripts get the request's headers under such names
			a.Request[textproto.CanonicalMIMEHeaderKey(strings.ReplaceAll(header, "_", "-"))] = written
		default:
			a.Notes = append(a.Notes, note(d, "scripts do not get this value, so remove the line if they do not read it: "+r.site.lacks(d, value)))
			if isHeader { // a client could send it
				a.Params[name] = ""
			}
		}
	}
}

// documentRootNote says that scripts get base as DOCUMENT_ROOT, where the line d gives them another value.
func documentRootNote(r request, d *directive, base, value string) draft.Note {
	passed := "another"
	if l := r.scope.alias(); l != nil && l.re != nil {
		passed = "the whole alias"
	} else if isFixed(value) {
		passed = value
	}
	return note(cmp.Or(r.scope.param("SCRIPT_FILENAME"), d), "DOCUMENT_ROOT is "+base+", the script's own root, where nginx passes "+passed+": check that the scripts do not read it")
}

// isSetByRoute reports whether scripts get a header as headers.request sets it. The name is in lower case, with underscores.
func isSetByRoute(header string) bool { return strings.HasPrefix(header, "x_") && isToken(header) }

// losesPathInfo reports whether $fastcgi_path_info is empty when a scope's script runs. nginx splits the path again after try_files.
func (s *scope) losesPathInfo() bool {
	tries := s.own["try_files"]
	return s.last("fastcgi_split_path_info") == nil || tries != nil && slices.Contains([]string{"$fastcgi_script_name", "$uri"}, tries[0].Arg(0))
}

var endsWithScript = pattern.Must(`(?i)\.php$`)

// namesScriptFile reports whether an argument repeats SCRIPT_FILENAME, and that has nothing after the script's name.
func namesScriptFile(r request, arg string) bool {
	filename := r.scope.param("SCRIPT_FILENAME")
	if filename == nil || !strings.Contains(arg, "$") || r.expand(arg) != r.expand(filename.Arg(1)) {
		return false
	}
	splits := r.scope.last("fastcgi_split_path_info") != nil
	if splits && (r.scope.losesPathInfo() || strings.HasSuffix(arg, "$fastcgi_script_name")) {
		return true
	}
	if splits && arg != filename.Arg(1) { // for "/a.php/b.php", only SCRIPT_FILENAME ends with the script
		return false
	}
	own := r.scope.location().re
	return own != nil && r.patterns.Covers(endsWithScript, own) || r.patterns.Covers(endsWithScript, r.paths(), r.pattern)
}
