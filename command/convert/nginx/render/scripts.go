package render

import (
	"os"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/rondel-project/rondel/command/convert/draft"
	"github.com/rondel-project/rondel/command/convert/nginx/answer"
	"github.com/rondel-project/rondel/command/convert/nginx/request"
	"github.com/rondel-project/rondel/command/convert/nginx/site"
	"github.com/rondel-project/rondel/command/convert/nginx/tmpl"
)

// SeparateScripts splits each answer that has the request's own script among other candidates into one for scripts and one for other paths.
func SeparateScripts(answers []answer.Answer) (out []answer.Answer) {
	for _, a := range answers {
		a.Files = site.Unique(a.Files)
		own := slices.IndexFunc(a.Files, answer.Candidate.IsOwnScript)
		switch {
		case a.MayRunUploads():
			out = append(out, keepUploadsFromRunning(a, out))
		case own < 0, len(a.Files) == 1:
			out = append(out, a)
		case !a.RunsNamedScript(): // Needed by: location / { try_files $uri @a; } location @a { include fastcgi.conf; fastcgi_pass php:9000; }
			out = append(out, a.WithoutOwnScript().WithAdvice("nginx sends the source of a script from here instead of running it, and Rondel does not"))
		case a.Exact, a.Patterns.Covers(request.ScriptPath, a.ZonePaths(), a.Pattern):
			out = append(out, a.WithoutSources())
		default:
			out = append(out, splitByScripts(a)...)
		}
	}
	return out
}

// splitByScripts divides an answer by a pattern for scripts. It denies the answer if there is none, if its candidates need
// their captures, or if one comes before the script.
// Needed by: location / { try_files $uri /index.php; include fastcgi.conf; fastcgi_pass php:9000; }
func splitByScripts(a answer.Answer) []answer.Answer {
	scripts := a.WithoutSources()
	scripts.Pattern = a.Patterns.Both(a.ZonePaths(), a.Pattern, a.Patterns.Compiled(answer.AnyExtensionOf(wildcardsIn(a.Scripts))+"(?:$|/)"))
	if scripts.Pattern == nil || slices.ContainsFunc(scripts.Files, answer.Candidate.HasCapture) || !a.Files[0].IsOwnScript() {
		return []answer.Answer{a.Denied(a.From.Location().Directive, "a route cannot tell the scripts of this location from its other files"+request.GiveScriptsALocation)}
	}
	others := a.WithoutOwnScript().WithAdvice("a file that is no script counts as missing, whereas nginx lets the FastCGI server refuse it")
	others.Hint += "-other"
	return []answer.Answer{scripts, others}
}

// keepUploadsFromRunning denies an answer whose route could run a file that nginx only sends. earlier has the answers before a.
// Needed by: location ^~ /a/ { try_files $uri @a; } location @a { rewrite ^/a/(.*) /b/$1.php last; } location ~ \.php$ { include fastcgi.conf; fastcgi_pass php:9000; }
func keepUploadsFromRunning(a answer.Answer, earlier []answer.Answer) answer.Answer {
	extension := answer.AnyExtensionOf(wildcardsIn(a.Scripts))
	named := a.Patterns.Compiled(extension + "(?:$|/)")
	hasOtherFiles := slices.ContainsFunc(a.Files, func(f answer.Candidate) bool { return a.MayRunFile(f) && f.Path != a.Dir+tmpl.Path })
	switch {
	case a.Exact && !named.Matches(a.Zone), !a.Patterns.Overlap(a.ZonePaths(), a.Pattern, named): // no path names a script
		return a
	case !hasOtherFiles && getsNoScripts(a, a.Patterns.Compiled(extension+"$"), earlier): // clients can run these scripts anyway, or a rule rejects them
		return a
	}
	return a.Denied(a.From.Location().Directive, "the fallback may be any script, so the route would also run uploaded ones: let the fallback name one script, such as /index.php")
}

// wildcardsIn returns the elements of fastcgi.scripts that stand for all scripts of an extension, or else that for PHP.
func wildcardsIn(scripts []string) []string {
	if !slices.ContainsFunc(scripts, answer.IsWildcard) {
		return []string{"/**/*.php"}
	}
	return slices.DeleteFunc(slices.Clone(scripts), func(script string) bool { return !answer.IsWildcard(script) })
}

// dropSiblings drops the candidates that may continue the name of an alias: nginx finds "/bx" for the alias "/b", but a route with scripts has
// the alias itself as its root. The zones of its location have the other candidates. If none is left, the answer also loses its service.
// Needed by: location /a { alias /b; location ~ \.php$ { fastcgi_param SCRIPT_FILENAME $request_filename; fastcgi_pass php:9000; } }
func dropSiblings(a *answer.Answer) {
	alias, all := a.From.Alias(), len(a.Files)
	a.Files = slices.DeleteFunc(slices.Clone(a.Files), func(f answer.Candidate) bool {
		if f.Path == a.Dir { // the alias itself is no file
			return true
		}
		n, _, _ := strings.Cut(strings.TrimPrefix(strings.TrimPrefix(f.Path, a.Dir), "${"), "}")
		number, err := strconv.Atoi(n)
		if err != nil || alias == nil || strings.HasSuffix(a.Dir, "/") || a.Patterns.Covers(answer.SlashOrEnd, a.Patterns.Compiled("^/x"+a.Pattern.Group(number)+"$")) {
			return false
		}
		if stem := alias.AliasStem(); stem == "" || strings.HasPrefix(a.Zone, stem+"/") {
			a.Notes = append(a.Notes, site.Note(a.From.Location().Directive, "a file is not found by a capture that follows "+a.Dir+" without a slash: write a slash before the capture, and convert again"))
		} else if sibling := siblingOf(a.Dir); sibling != "" && f.IsScript {
			text := "a path such as " + stem + "x gets 404, where nginx takes it for a script beside the alias, as in " + sibling + ": "
			remedy := "write the location as " + stem + "/ and the alias with a final slash, and let an exact location redirect " + stem
			a.Notes = append(a.Notes, site.Note(alias.Directive, text+remedy))
		}
		return true
	})
	findsAny := slices.ContainsFunc(a.Files, func(f answer.Candidate) bool { return !f.IsSource() })
	if len(a.Files) < all && !findsAny { // the route gets no respond, which would count as an access rule
		a.Body, a.Files = draft.Body{Guards: a.Guards, MaxBody: a.MaxBody}, nil
	}
}

// siblingOf returns a script or directory on this machine whose name continues that of a directory, or "".
func siblingOf(dir string) string {
	parent, name := path.Split(dir)
	entries, _ := os.ReadDir(parent) // a missing directory counts as empty
	for _, e := range entries {
		if e.Name() != name && strings.HasPrefix(e.Name(), name) && (!e.Type().IsRegular() || request.ScriptPath.Matches("/"+e.Name())) {
			return parent + e.Name()
		}
	}
	return ""
}

// runsOwnScriptInstead reports whether a route may run the script or the index at the client's own path, if that of a new path or of a capture is missing.
// Needed by: location ~ ^/[ab](/.+\.php)$ { fastcgi_param SCRIPT_FILENAME /r$1; fastcgi_pass php:9000; }
func runsOwnScriptInstead(a *answer.Answer) bool {
	isCaptured := len(a.Files) > 0 && a.Files[0].IsScript && tmpl.FirstCapture.MatchString(a.Files[0].Path) && a.From.Alias() == nil
	isOwn := isCaptured && a.Files[0].Path == "${1}" && answer.CapturesBeginning(a.Patterns, a.Pattern)
	namesOtherScript := isCaptured && !isOwn || a.IsRewritten && a.URI != tmpl.Path
	endsAtFixedScript := a.FixedScripts() != nil
	if !namesOtherScript || endsAtFixedScript || a.Rewrite != "" || !slices.ContainsFunc(a.Scripts, answer.IsInEveryDirectory) {
		return false
	}
	runsByName := a.From.HandlerInForce() != nil && slices.ContainsFunc(a.Scripts, answer.IsWildcard) && a.Patterns.Overlap(a.ZonePaths(), a.Pattern, request.ScriptPath)
	return runsByName || a.HasDirectoryAtOwnPath()
}
