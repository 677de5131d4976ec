package nginx

import (
	"slices"
	"strings"

	"github.com/rondel-project/rondel/command/convert/draft"
	"github.com/rondel-project/rondel/command/convert/nginx/answer"
	"github.com/rondel-project/rondel/command/convert/nginx/request"
	"github.com/rondel-project/rondel/command/convert/nginx/site"
	"github.com/rondel-project/rondel/command/convert/nginx/tmpl"
)

// usualParams are variables that the stock files have. A location without one of them has a shorter list of its own.
var usualParams = strings.Fields(`REQUEST_URI QUERY_STRING SCRIPT_NAME DOCUMENT_ROOT REMOTE_ADDR SERVER_NAME HTTPS REQUEST_SCHEME REQUEST_METHOD
	CONTENT_TYPE CONTENT_LENGTH DOCUMENT_URI SERVER_PROTOCOL SERVER_ADDR SERVER_PORT REMOTE_PORT`)

// runScripts answers with the first script that exists of those that try_files names, or with the request's own.
func runScripts(r request.Request, guards draft.Guards, pass *site.Directive, names []string) answer.Answer {
	filename := r.Scope.Param("SCRIPT_FILENAME")
	if filename == nil { // Needed by: location ~ \.php$ { fastcgi_pass php:9000; }
		filename = &site.Directive{Args: []string{"", "$request_filename"}}
		r = r.With(site.Note(pass, "there is no SCRIPT_FILENAME, so the script is taken to be below the root: set DOCUMENT_ROOT in fastcgi.params if it is elsewhere"))
	}
	if strings.Contains(filename.Arg(1), "$request_filename") {
		r, _ = r.File()
	}
	if strings.Contains(r.URI, "//") || request.HasSlashTwiceAtVariable(r, r.URI) { // Needed by: rewrite ^ /index.php/$uri; location / { include fastcgi.conf; fastcgi_pass php:9000; }
		r = r.With(site.Note(r.Cause, request.TwoSlashes+request.RemoveSlash))
	}
	a := answer.Begin(request.CheckScriptDirectories(r), guards)
	if !a.SetService(r.Conv.ServiceFor(pass, request.Destination{Address: r.Expand(pass.Arg(0)), Protocol: "fastcgi"})) {
		return answer.Unable(r, pass, "a service needs a fixed address and port, or a socket: write one service and route for each")
	}
	if names == nil {
		names = []string{"$uri"}
	}
	for _, name := range names {
		named := r
		if named.URI = r.Whole(r.Expand(name)); strings.HasSuffix(name, "/") {
			a.Notes = append(a.Notes, request.CheckDirectoryCandidate(r, name)...)
			continue
		}
		if uri, ok := strings.CutSuffix(named.URI, tmpl.IsArgs+tmpl.Query); ok { // Needed by: location / { try_files $uri.php$is_args$args =404; include fastcgi.conf; fastcgi_pass php:9000; }
			named.URI = uri
			a.Notes = append(a.Notes, site.Note(r.Scope.Own["try_files"][0], "the candidate "+name+" is also found with a query, which nginx takes for a part of its name: remove $is_args$args from it"))
		}
		// Needed by: location ~ \.php$ { try_files /$cookie_a$uri $uri =404; include fastcgi.conf; fastcgi_pass php:9000; }
		if d := r.Scope.Own["try_files"]; len(names) > 1 && !tmpl.IsOfPath(named.URI) {
			a.Notes = append(a.Notes, site.Note(d[0], "the candidate "+name+" is left out: "+r.Site.Lacks(d[0], named.URI)))
			continue
		}
		if problem := answer.AddScript(request.WithoutLostPathInfo(r, named, name), &a, filename); problem != "" {
			return answer.Unable(r, pass, problem)
		}
	}
	if len(a.Scripts) == 0 {
		return answer.Unable(r, pass, "no script is named")
	}
	if a.RunsOtherScript {
		a.Notes = append(a.Notes, request.CheckOtherScript(r, pass, a.Scripts[0])...)
	}
	a.Notes = append(a.Notes, checkCapturedScript(r, a, filename)...)
	a.Dir = a.Base
	root := r.Scope.Last("root")
	hasFixedRoot := root != nil && root.Name == "root" && strings.HasPrefix(root.Arg(0), "/") && tmpl.IsFixed(r.Root())
	if hasFixedRoot && strings.HasSuffix(filename.Arg(1), "script_name") {
		a.Dir = r.Root() // the FastCGI server may have the same files at another path, as in a container
	}
	if a.RootKeepsSlash && a.LocationRoot != "" { // Needed by: set $a /b/; location ~ \.php$ { root $a; include fastcgi.conf; fastcgi_pass php:9000; }
		a.Notes = append(a.Notes, site.Note(root, "scripts get DOCUMENT_ROOT without the final slash that nginx keeps here, and may get another SCRIPT_NAME: remove that slash, and convert again"))
	}
	a.Notes = append(a.Notes, answer.CheckSplit(r)...)
	if d := r.Server.Last("underscores_in_headers"); r.Server.IsOn("underscores_in_headers") { // Needed by: underscores_in_headers on; location / { include fastcgi.conf; fastcgi_pass php:9000; }
		a.Notes = append(a.Notes, site.Note(d, "scripts get no header with an underscore in its name: let clients send hyphens"))
	}
	// Needed by: location / { fastcgi_param SCRIPT_FILENAME /r/a.php; fastcgi_pass php:9000; }
	if i := slices.IndexFunc(usualParams, func(name string) bool { return r.Scope.Param(name) == nil }); i >= 0 {
		a.Notes = append(a.Notes, site.Note(pass, "scripts get all variables of fastcgi.conf, also "+usualParams[i]+", which this location does not pass: include fastcgi_params to test the site that way in nginx"))
	}
	if request.RunsIndexForDirectory(r, filename) && r.Scope.Param("DOCUMENT_URI") != nil { // Needed by: location / { fastcgi_index a.php; include fastcgi.conf; fastcgi_pass php:9000; }
		a.Notes = append(a.Notes, site.Note(r.Scope.Last("fastcgi_index"), answer.OtherDocumentURI))
	}
	a.Request = map[string]string{}
	answer.AddParams(r, &a)
	addForwarding(r, &a, "fastcgi")
	return a
}
