package answer

import (
	"cmp"
	"fmt"
	"maps"
	"net/textproto"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/command/convert/draft"
	"github.com/rondel-project/rondel/command/convert/nginx/request"
	"github.com/rondel-project/rondel/command/convert/nginx/site"
	"github.com/rondel-project/rondel/command/convert/nginx/tmpl"
	"github.com/rondel-project/rondel/command/convert/pattern"
)

// scriptPlaceholder stands for SCRIPT_FILENAME in params.
const scriptPlaceholder = "{script_filename}"

const OtherDocumentURI = "DOCUMENT_URI is the script's path instead of the request's: check that the script does not read it"

// ownParams are the variables that Rondel sets itself, each with the values of nginx that mean the same.
var ownParams = strings.Fields(`CONTENT_LENGTH=$content_length CONTENT_TYPE=$content_type DOCUMENT_URI=$document_uri HTTPS=$https
	PATH_INFO=$fastcgi_path_info PATH_INFO=$fastcgi_script_name PATH_INFO=$uri QUERY_STRING=$query_string QUERY_STRING=$args
	REMOTE_ADDR=$remote_addr REMOTE_PORT=$remote_port REMOTE_USER=$remote_user REQUEST_METHOD=$request_method REQUEST_SCHEME=$scheme
	REQUEST_URI=$request_uri SERVER_ADDR=$server_addr SERVER_NAME=$host SERVER_PORT=$server_port SERVER_PROTOCOL=$server_protocol
	GATEWAY_INTERFACE=CGI/1.1 HTTP_PROXY= REDIRECT_STATUS=200 SERVER_SOFTWARE=nginx/$nginx_version SERVER_SOFTWARE=nginx`)

// AddScript adds the script for a request's present path, or returns why it cannot.
func AddScript(r request.Request, a *Answer, filename *site.Directive) (problem string) {
	if strings.HasSuffix(r.Settled(r.URI), "/") && request.ScriptEnd.FindString(r.Settled(r.URI)) == "" {
		r.URI = r.Settled(r.URI) + r.Scope.Last("fastcgi_index").Arg(0)
	}
	file := tmpl.JoinFile(r.Expand(filename.Arg(1)), "")
	if !strings.HasPrefix(file, "/") && !strings.HasPrefix(file, tmpl.Path) || tmpl.IsUnknown(file) || strings.Contains(file, tmpl.Host) {
		return "SCRIPT_FILENAME must be a fixed directory with a script below it: write files.root and fastcgi.scripts by hand"
	}
	base := strings.TrimSuffix(r.Root(), "/")
	if stem, ok := strings.CutSuffix(file, r.URI); ok && tmpl.IsFixed(stem) && r.Scope.Alias() == nil && r.Scope.Location().DirOfCapturedScripts() == "" {
		base = stem
	} else if !tmpl.IsFixed(base) || !strings.HasPrefix(file, base+"/") && !strings.HasPrefix(file, base+"${") {
		base = tmpl.FixedDir(file)
	}
	if a.Scripts != nil && a.Base != base {
		return "its scripts are in different directories: write a route for each"
	}
	name := strings.TrimPrefix(file, base)
	script := strings.TrimRight(request.ScriptEnd.FindString(r.Lead(name)+"$"), "/$")
	if script == "" && tmpl.IsFixed(r.Settled(name)) {
		script = r.Settled(name)
	}
	if tmpl.IsFixed(name) && !tmpl.IsFixed(r.URI) {
		var notes []draft.Note
		name, notes = fixedScript(r, name)
		a.Notes = append(a.Notes, notes...)
	}
	scripts := []string{script}
	tries := r.Scope.Own["try_files"]
	isOneForAll := tmpl.IsFixed(r.Settled(file)) && !tmpl.IsFixed(r.Settled(r.URI)) && !strings.Contains(r.Lead(r.URI), script)
	testsOtherFile := tries != nil && tmpl.IsFixed(file) && slices.Contains(tries[0].Args, r.URI) && !strings.HasSuffix(file, r.URI)
	a.RunsOtherScript = a.RunsOtherScript || isOneForAll || testsOtherFile
	if script == "" {
		if problem := problemOfSplit(r); problem != "" && strings.Contains(filename.Arg(1), "fastcgi_script_name") {
			return problem
		}
		if scripts = wildcardScripts(r); scripts == nil {
			return "only scripts with a usual extension, such as .php, can be listed: name the others in fastcgi.scripts"
		}
		if d := r.Scope.Last("fastcgi_index"); d != nil && d.Arg(0) != "index.php" && r.Patterns.Overlap(append(r.PresentPaths(), site.OrdinaryDirectory)...) {
			a.Notes = append(a.Notes, site.Note(d, "a directory runs its index.php instead: give it an exact route with a rewrite to this script"))
		}
		if name != tmpl.Path && !r.Patterns.Covers(request.ScriptPath, r.PresentPaths()...) {
			return "the route would also send files that are no scripts" + request.GiveScriptsALocation
		}
		a.Notes = slices.Concat(a.Notes, checkScriptNames(r, base, name), checkScriptSlash(r, filename, base, name))
	} else if a.Scripts == nil {
		addScriptName(r, a, script)
	}
	a.Base, a.Scripts = base, site.Unique(slices.Concat(a.Scripts, scripts))
	a.Files = append(a.Files, Candidate{Path: name, Query: r.Query, IsScript: true})
	return ""
}

// wildcardScripts returns the option scripts for a location in which any script runs. The route's pattern narrows it.
func wildcardScripts(r request.Request) []string {
	paths, lead := r.PresentPaths(), r.Lead(r.URI)
	dir := pattern.Quote(lead[:strings.LastIndex(lead, "/")+1]) // it may have dots
	named := func(names, extension string) []*pattern.Pattern {
		return append(slices.Clip(paths), r.Patterns.Compiled("^("+dir+")?("+names+`|/\.well-known/)*\.`+extension+"$"))
	}
	has := func(names, extension string) bool { return r.Patterns.Overlap(named(names, extension)...) }
	const plain, dotted = `[^.]`, `[^.]|[^/]\.` // no wildcard matches a name that begins with a dot
	scripts := []string{"/index.php"}
	for _, extension := range request.ScriptExtensions {
		if has(plain, extension) && (extension == "php" || !has(plain, extension+"x") && !has(plain, "zzz")) {
			scripts = append(scripts, "/**/*."+extension)
		}
	}
	switch {
	case len(scripts) > 1:
		// Another extension may occur only beside other dots. It does not count after the name of a script.
		afterScript := r.Patterns.Compiled("(?i)" + AnyExtensionOf(scripts[1:]) + `.*\.`)
		for _, extension := range request.ScriptExtensions {
			if !has(plain, extension) && !r.Patterns.Covers(afterScript, named(dotted, extension)...) {
				scripts = append(scripts, "/**/*."+extension)
			}
		}
		return scripts
	case has(dotted, "php") && r.Patterns.Covers(phpScript, paths...): // the expression names other dots
		return append(scripts, "/**/*.php")
	}
	return nil
}

// AddParams translates fastcgi_param, except for the variables that name the script.
func AddParams(r request.Request, a *Answer) {
	if a.Params == nil {
		a.Params = map[string]string{}
	}
	for _, d := range r.Scope.All("fastcgi_param") {
		name, arg := d.Arg(0), d.Arg(1)
		if losesPathInfo(r.Scope) {
			arg = strings.ReplaceAll(arg, "$fastcgi_path_info", "")
		}
		value := r.Settled(r.Expand(arg))
		written, canBeWritten := r.WithPlaceholders(value)
		switch header, isHeader := strings.CutPrefix(strings.ToLower(name), "http_"); {
		case name == "SCRIPT_FILENAME", name == "SCRIPT_NAME", d != paramFor(r, name): // see AddScript
		case slices.Contains(ownParams, name+"="+d.Arg(1)):
		case name == "PATH_INFO" && strings.Contains(arg, "$") && (value == "" || value == tmpl.Unknown("fastcgi_path_info")): // by a variable that set has filled
		case name == "SERVER_NAME" && value == tmpl.Unknown("server_name"): // scripts get the request's host
		case name == "DOCUMENT_ROOT" && value == a.Base: // package render sets it
		case name == "DOCUMENT_ROOT" && value != a.Base+"/":
			a.Notes = append(a.Notes, documentRootNote(r, d, a.Base, value))
		case isHeader && (value == tmpl.Unknown("http_"+header) || isDefaultHeader(strings.ReplaceAll(header, "_", "-"), d.Arg(1))):
		case namesScriptFile(r, arg):
			a.Params[name] = scriptPlaceholder
		case tmpl.IsFixed(value):
			if strings.Contains(value, scriptPlaceholder) {
				a.Notes = append(a.Notes, site.Note(d, "scripts get the path of their file in place of "+scriptPlaceholder+": choose another text"))
			}
			a.Params[name] = value
		case isHeader && canBeWritten && !isOptional(written) && name == strings.ToUpper(name) && isSetByRoute(header): // scripts get the request's headers under such names
			a.Request[textproto.CanonicalMIMEHeaderKey(strings.ReplaceAll(header, "_", "-"))] = written
		default:
			a.Notes = append(a.Notes, site.Note(d, "scripts do not get this value, so remove the line if they do not read it: "+r.Site.Lacks(d, value)))
			if isHeader { // a client could send it
				a.Params[name] = ""
			}
		}
	}
}

// paramFor is Scope.Param for a request. It passes over a line with if_not_empty that adds nothing to the one before it.
func paramFor(r request.Request, name string) (found *site.Directive) {
	value := ""
	for _, d := range r.Scope.All("fastcgi_param") {
		if d.Arg(0) != name {
			continue
		}
		own := r.Settled(r.Expand(d.Arg(1)))
		if isSkipped := d.Arg(2) == "if_not_empty" && found != nil && (own == "" || own == value); !isSkipped {
			found, value = d, own
		}
	}
	return found
}

func documentRootNote(r request.Request, d *site.Directive, base, value string) draft.Note {
	passed := "another"
	if l := r.Scope.Alias(); l != nil && l.Regex != nil {
		passed = "the whole alias"
	} else if tmpl.IsFixed(value) {
		passed = value
	}
	return site.Note(cmp.Or(r.Scope.Param("SCRIPT_FILENAME"), d), "DOCUMENT_ROOT is "+base+", the script's own root, where nginx passes "+passed+": check that the scripts do not read it")
}

// isSetByRoute reports whether scripts get a header as headers.request sets it. The name is in lower case, with underscores.
func isSetByRoute(header string) bool { return strings.HasPrefix(header, "x_") && site.IsToken(header) }

// losesPathInfo reports whether $fastcgi_path_info is empty when a scope's script runs. nginx splits the path again after try_files.
func losesPathInfo(s *site.Scope) bool {
	tries := s.Own["try_files"]
	return s.Last("fastcgi_split_path_info") == nil || tries != nil && slices.Contains([]string{"$fastcgi_script_name", "$uri"}, tries[0].Arg(0))
}

// namesScriptFile reports whether an argument repeats SCRIPT_FILENAME, and that has nothing after the script's name.
func namesScriptFile(r request.Request, arg string) bool {
	filename := r.Scope.Param("SCRIPT_FILENAME")
	if filename == nil || !strings.Contains(arg, "$") || r.Expand(arg) != r.Expand(filename.Arg(1)) {
		return false
	}
	splits := r.Scope.Last("fastcgi_split_path_info") != nil
	if splits && (losesPathInfo(r.Scope) || strings.HasSuffix(arg, "$fastcgi_script_name")) {
		return true
	}
	if splits && arg != filename.Arg(1) { // for "/a.php/b.php", only SCRIPT_FILENAME ends with the script
		return false
	}
	own := r.Scope.Location().Regex
	return own != nil && r.Patterns.Covers(request.EndsWithScript, own) || r.Patterns.Covers(request.EndsWithScript, r.Paths(), r.Pattern)
}

// addScriptName sets SCRIPT_NAME, from which applications build their URLs, if the one script of a location has another path
// in URLs than below its root. Among many scripts, each gets its own path.
func addScriptName(r request.Request, a *Answer, script string) {
	d := r.Scope.Param("SCRIPT_NAME")
	if d == nil {
		return
	}
	name, isLiteral := r.Lead(r.Settled(r.Expand(d.Arg(1)))), !strings.Contains(d.Arg(1), "$")
	pathBeginsWithScript := strings.HasPrefix(r.Lead(r.URI), name) && strings.HasSuffix(name, script)
	if isLiteral && !pathBeginsWithScript && r.Scope.Param("DOCUMENT_URI").Arg(1) == "$document_uri" {
		a.Notes = append(a.Notes, site.Note(d, OtherDocumentURI))
	}
	switch end := strings.Index(name, script); {
	case end > 0:
		a.Params = map[string]string{"SCRIPT_NAME": name[:end+len(script)]}
	case isLiteral && name != script:
		a.Params = map[string]string{"SCRIPT_NAME": name}
	case end < 0 && r.Scope.Param("SCRIPT_FILENAME") != nil:
		a.Notes = append(a.Notes, site.Note(r.Scope.Param("SCRIPT_FILENAME"), "SCRIPT_NAME is "+script+" instead of the request's path: if the application builds its URLs from it, give SCRIPT_NAME a fixed value, and convert again"))
	}
}

// checkScriptNames reports a SCRIPT_NAME that a route cannot give each of many scripts. name is a script's path below base.
// Needed by: location ~ \.php$ { fastcgi_param SCRIPT_NAME /a$uri; fastcgi_pass unix:/s; }
func checkScriptNames(r request.Request, base, name string) []draft.Note {
	d := r.Scope.Param("SCRIPT_NAME")
	if d == nil {
		return nil
	}
	lacksPrefix := "SCRIPT_NAME is the script's path below " + base + " instead of the request's path: " + request.UseMountedForm
	switch value := r.Expand(d.Arg(1)); {
	case r.Whole(value) != r.Whole(r.URI) && (value != name || !r.BeginsWith(name)):
		return []draft.Note{site.Note(d, "SCRIPT_NAME is each script's own path instead of this value: if only one script needs the value, give it an exact location")}
	case name == r.URI && movesPrefix(r.Whole(name)):
		return []draft.Note{site.Note(r.Scope.Location().Directive, hasClientsPrefix)}
	case !tmpl.Capture.MatchString(name), name == tmpl.JoinFile(r.URI, ""), r.BeginsWith(name):
	case r.Scope.Alias() == nil:
		return []draft.Note{site.Note(cmp.Or(r.Scope.Param("SCRIPT_FILENAME"), d), lacksPrefix)}
	case needsCapture(r.Scope.Alias()):
		return []draft.Note{site.Note(r.Scope.Last("root"), lacksPrefix)}
	}
	return nil
}

// checkScriptSlash reports a SCRIPT_FILENAME whose capture may continue the name of its directory. An alias has zones for that.
// Such a request gets 404. After a rewrite that is only advice, since nginx responds alike unless there is such a neighbour.
func checkScriptSlash(r request.Request, filename *site.Directive, base, name string) []draft.Note {
	if r.Scope.Alias() != nil || strings.HasSuffix(base, "/") || r.RootKeepsSlash() {
		return nil
	}
	isRewritten := r.URI != tmpl.Path
	if r.URI = name; !strings.HasPrefix(name, tmpl.Rest) && !mayLackFirstSlash(r) {
		return nil
	}
	n := site.Note(filename, "where the capture has no first slash, nginx looks for the script beside "+base+", and Rondel does not: "+writeFirstSlash)
	n.Minor = isRewritten
	return []draft.Note{n}
}

const hasClientsPrefix = "SCRIPT_NAME may begin with the client's prefix, where nginx passes the new path: check the URLs that scripts build from it"

// movesPrefix reports whether a candidate has the client's path, or its rest, below another directory. The proxy takes that for an alias.
func movesPrefix(name string) bool {
	return strings.Contains(name, tmpl.Rest) || strings.Index(name, tmpl.Path) > 0
}

// needsCapture reports whether the files of a location's alias are found by a capture, and not by the zones of its prefix.
func needsCapture(l *site.Scope) bool { return l.Regex != nil || l.AliasStem() == "" }

// CheckMovedScripts deals with SCRIPT_NAME in a route that finds its scripts below another prefix. The proxy would begin
// it with the client's prefix, and nginx begins it with the new one.
// Needed by: index index.php; rewrite ^/v/(.*) /$1; location ~ \.php$ { fastcgi_pass unix:/s; }
func (a *Answer) CheckMovedScripts() {
	isMoved := func(f Candidate) bool { // checkScriptNames has the candidates that are scripts themselves
		return !f.IsScript && movesPrefix(strings.TrimPrefix(f.Path, a.Dir)) && !request.ScriptEnd.MatchString(f.Path)
	}
	switch {
	case !a.IsRewritten || a.From.Alias() != nil || a.Params["SCRIPT_NAME"] != "" || !slices.ContainsFunc(a.Files, isMoved):
	case len(a.Scripts) == 1:
		a.Params = maps.Clone(a.Params)
		a.Params["SCRIPT_NAME"] = a.Scripts[0]
	default:
		a.Notes = append(a.Notes, draft.Note{Place: a.At, Text: hasClientsPrefix})
	}
}

// checkSharedParams reports a variable or a request header that two locations set differently. Their route has those of the second.
// Needed by: location ~ \.php$ { try_files $uri /a.php; fastcgi_pass unix:/s; } location = /a.php { fastcgi_param A b; fastcgi_pass unix:/s; }
func checkSharedParams(d *site.Directive, first, second Answer) []draft.Note {
	for _, both := range [][2]map[string]string{{first.Params, second.Params}, {first.Request, second.Request}} {
		for _, name := range slices.Sorted(slices.Values(slices.Concat(slices.Collect(maps.Keys(both[0])), slices.Collect(maps.Keys(both[1]))))) {
			if isOfScript := name == "SCRIPT_NAME" || name == "DOCUMENT_ROOT"; !isOfScript && both[0][name] != both[1][name] {
				return []draft.Note{site.Note(d, fmt.Sprintf("all scripts of this location get %s as those of line %d do: give both locations the same fastcgi_param lines", name, second.At.Line))}
			}
		}
	}
	return nil
}

// withRemovals returns values, with an empty one for each name with a prefix that only others has. Otherwise a client could send that header.
func withRemovals(values, others map[string]string, prefix string) map[string]string {
	all := map[string]string{}
	for name := range others {
		if strings.HasPrefix(name, prefix) {
			all[name] = ""
		}
	}
	maps.Copy(all, values)
	return all
}
