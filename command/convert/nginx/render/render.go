package render

import (
	"cmp"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/command/convert/draft"
	"github.com/rondel-project/rondel/command/convert/nginx/answer"
	"github.com/rondel-project/rondel/command/convert/nginx/request"
	"github.com/rondel-project/rondel/command/convert/nginx/site"
	"github.com/rondel-project/rondel/command/convert/nginx/tmpl"
	"github.com/rondel-project/rondel/command/convert/pattern"
)

// Renderer turns answers into rules, and remembers what it has read from the disk for them.
type Renderer struct {
	conv *request.Conversion

	links         map[string][]string // the option for each root
	wellKnownDirs map[string][]string // see addWellKnownScripts
	filesSeen     int                 // entries that the search for links has read
}

func New(conv *request.Conversion) *Renderer {
	return &Renderer{conv: conv, links: map[string][]string{}, wellKnownDirs: map[string][]string{}}
}

// Render turns the templates of an answer into the options of a route.
func (w *Renderer) Render(a answer.Answer) *draft.Rule {
	if a.Status == answer.NotKept {
		a.Status = 501
	}
	a.FitNewPaths()
	templates := a.Location + " " + a.Rewrite + " " + fmt.Sprint(a.Files)
	// Needed by: location /a/ { proxy_pass http://app/b; }
	if answer.RestInName.MatchString(templates) { // {rest} would begin a segment
		if p := w.conv.Patterns.Capturing(a.Zone, a.Pattern); p != nil && !tmpl.Capture.MatchString(templates) {
			a = a.WithRestAsCapture(p)
		} else {
			return w.refuse(a, tmpl.Unknown("uri"))
		}
	}
	if found := answer.TargetCapture.FindString(a.Rewrite + fmt.Sprint(a.Files)); found != "" { // Needed by: location / { if ($request_uri ~ ^/a/(.*)) { proxy_pass http://app/$1; } }
		return w.refuse(a, tmpl.Unknown(found[len("${target"):len(found)-1]))
	}
	if a.Location != "" {
		a.Location = a.RenderLocation()
	}
	if a.Rewrite != "" {
		a.Rewrite = renderTarget(tmpl.CutQuery(a.Rewrite))
	}
	if a.Status == 0 && (a.Service == "" || len(a.Files) > 0) {
		w.renderFiles(&a)
	}
	if rest := a.Location + a.Rewrite + strings.Join(a.Try, ""); !tmpl.IsFixed(rest) {
		return w.refuse(a, rest)
	}
	a.RemoveHeaders()
	a.RenderHeaders()
	a.RemoveRetryAfter()
	if a.CheckHeadersOfLimit(); a.Status >= 400 { // the request fails whatever its size
		a.MaxBody = ""
	}
	if a.Service == "" || a.ChunkedBody == cmp.Or(a.MaxBody, draft.HighestLimit) {
		a.ChunkedBody = ""
	}
	// A response with Rondel's cookie would be private, unless it is explicitly public.
	control := a.Response["Cache-Control"]
	a.NotSticky = a.Service != "" && answer.Lifetime.MatchString(control) && !strings.Contains(control, "public") && !strings.Contains(control, "private")
	return &a.Rule
}

// refuse returns a rule that responds with 501, because of a template.
func (w *Renderer) refuse(a answer.Answer, template string) *draft.Rule {
	a.Body = draft.Body{Status: 501}
	a.Notes = append(a.Notes, draft.Note{Place: a.At, Text: "requests get 501: " + w.conv.Site.Lacks(a.From.Location().Directive, template)})
	return &a.Rule
}

// renderTarget returns the option rewrite, or a candidate. A capture at the beginning has to bring its own slash, as in nginx.
func renderTarget(path, query string) string {
	if !strings.HasPrefix(path, "/") && !strings.HasPrefix(path, tmpl.Path) && !tmpl.FirstCapture.MatchString(path) {
		path = "/" + path
	}
	own, keeps := tmpl.OwnQuery(query)
	if path = tmpl.JoinFile(path, ""); own != "" {
		path += "?" + own
	}
	if !keeps {
		path += "?"
	}
	return answer.Placeholders(path)
}

// renderFiles finds the root that all candidates are below, and writes those that the route would not find by itself.
func (w *Renderer) renderFiles(a *answer.Answer) {
	root := a.Dir
	if a.KeepOwnHeaders(); a.Scripts != nil {
		dropSiblings(a)
		if runsOwnScriptInstead(a) {
			*a = a.Denied(a.From.Location().Directive, "if the script is missing, the route would run the one at the client's own path: name one script, or give the scripts their own paths")
			return
		}
		dropBarriersThatRun(a)
	}
	for _, f := range slices.DeleteFunc(slices.Clone(a.Files), answer.Candidate.IsSource) {
		isBelow := func() bool {
			rest, ok := strings.CutPrefix(f.Path, root)
			keepsRoot := a.Scripts != nil && strings.HasPrefix(rest, "${") // scripts need it, so a capture without a first slash finds nothing
			return ok && (beginsWithSlash(w.conv.Patterns, a.Pattern, rest) || keepsRoot)
		}
		for !f.IsScript && root != "" && !isBelow() {
			root = strings.TrimSuffix(path.Dir(root), "/")
		}
	}
	isWidened := strings.TrimSuffix(root, "/") != strings.TrimSuffix(a.Dir, "/")
	if isWidened && slices.ContainsFunc(a.Scripts, answer.IsInEveryDirectory) && slices.ContainsFunc(a.Files, answer.Candidate.IsDirectory) {
		text := "a directory gets 404 instead of its script, because this location has its files in " + a.Dir + ", and its fallback has others: end try_files with =404 or with one script"
		a.Notes = append(a.Notes, draft.Note{Place: a.At, Text: text})
	}
	var try []string
	for _, f := range a.Files {
		if f.IsScript {
			try = append(try, renderTarget(a.SlashAfter(a.Base, f.Path), f.Query))
		} else if !f.IsSource() {
			try = append(try, strings.ReplaceAll(renderTarget(a.SlashAfter(root, strings.TrimPrefix(f.Path, root)), tmpl.Query), "%20", " "))
		}
	}
	try = site.Unique(try)
	if len(a.Files) == 0 && a.Scripts == nil { // a route with respond would also reject the aliases of its paths
		a.Root, a.Try = cmp.Or(root, "/"), []string{draft.NeverServed}
		return
	}
	if len(try) == 0 {
		a.Body = draft.Body{Status: 404, Guards: a.Guards}
		return
	}
	a.Root = cmp.Or(root, "/")
	if !hasUsualIndex(a) {
		a.Index = a.IndexNames
	}
	if w.addLinks(a); a.Scripts != nil {
		try = renderScripts(a, try)
		w.addWellKnownScripts(a)
	}
	switch list := strings.Join(try, " "); {
	case list == "{path} {path}/", list == "":
	case list == "/{rest} /{rest}/" && a.Service == "" && !a.NeedsNewName: // the proxy checks a candidate's path, but not every stripped one
		a.StripPrefix = true
	default:
		a.Try = try
	}
}

// beginsWithSlash reports whether a template always begins with a slash. Its captures are those of p.
func beginsWithSlash(patterns *pattern.Comparer, p *pattern.Pattern, template string) bool {
	n, values := answer.LeadingCapture(patterns, p, template)
	return strings.HasPrefix(template, "/") || strings.HasPrefix(template, tmpl.Path) || n > 0 && patterns.Covers(patterns.Prefix("/x/"), values)
}

// hasUsualIndex reports whether a route finds a directory's index without the option index. Without that option, the
// proxy passes over an index.php that does not run.
func hasUsualIndex(a *answer.Answer) bool {
	if a.Scripts == nil {
		return slices.Equal(a.IndexNames, []string{"index.html"})
	}
	runsAll := slices.Contains(a.Scripts, "/**/index.php") || slices.Contains(a.Scripts, "/**/*.php")
	return runsAll && slices.Equal(a.IndexNames, []string{"index.php", "index.html"})
}

// renderScripts returns the candidates without those that the FastCGI service finds by itself.
func renderScripts(a *answer.Answer, try []string) []string {
	if a.Base != strings.TrimSuffix(a.Root, "/") && a.Params["DOCUMENT_ROOT"] == "" {
		a.Params = maps.Clone(a.Params)
		a.Params["DOCUMENT_ROOT"] = cmp.Or(a.Base, "/")
	}
	isIndex := func(candidate string) bool { return strings.HasSuffix(candidate, "/") }
	runsAny := slices.ContainsFunc(a.Files, func(f answer.Candidate) bool {
		return f.IsScript && !request.ScriptEnd.MatchString(f.Path) && !tmpl.IsFixed(f.Path)
	})
	if name := a.Params["SCRIPT_NAME"]; name != "" && len(a.Scripts) > 1 && (runsAny || slices.ContainsFunc(try, isIndex)) {
		if slices.Contains(try, "/{rest}") && name == path.Join(a.Zone, a.Scripts[0]) { // each candidate gets the prefix by itself
			a.Params = maps.Clone(a.Params)
			delete(a.Params, "SCRIPT_NAME")
			return try
		}
		a.Notes = append(a.Notes, checkSharedScriptName(a, name, runsAny)...)
	}
	a.CheckMovedScripts()
	if last := len(try) - 1; try[last] == a.Scripts[0] && a.Files[len(a.Files)-1].IsScript {
		// Without the last candidate, the client's own path could name a script, and "/a" would be redirected for "/a/index.php".
		isRedirected := path.Dir(try[last]) != "/" && !slices.ContainsFunc(try, isIndex)
		if a.CatchAll = true; last > 0 && !a.IsRewritten && !isRedirected {
			try = try[:last]
		}
	}
	for i, name := range try {
		isScript := i == 0 && name == "{path}" && a.Files[0].IsScript && len(try) > 1 || strings.HasPrefix(name, "{path}.php")
		if isScript && !a.Exact && a.Patterns.Overlap(a.ZonePaths(), a.Pattern, request.WithPathInfo) {
			try[i] = a.Zone + "{rest}" + strings.TrimPrefix(name, "{path}") // "{path}" would leave a script with PATH_INFO to the next candidate
		}
	}
	if len(try) > 1 || try[0] != "{path}" || !a.Files[0].IsScript {
		return try
	}
	if a.Exact || a.Patterns.Covers(request.ScriptPath, a.ZonePaths(), a.Pattern) {
		a.CatchAll = a.CatchAll || len(a.Scripts) == 1 && strings.HasPrefix(a.Zone, a.Scripts[0]) // all its requests name that script
		return nil
	}
	a.Notes = append(a.Notes, draft.Note{Place: a.At, Minor: true, Text: "no file is sent from here, so the only candidate is one that is never served"})
	return []string{draft.NeverServed}
}

// checkSharedScriptName reports that a route with several scripts gives all of them the SCRIPT_NAME of its first one.
// Needed by: location /a/ { alias /b/; index index.php; try_files $uri/ /a/index.php; location ~ \.php$ { include fastcgi_params; fastcgi_param SCRIPT_FILENAME $request_filename; fastcgi_pass php:9000; } }
func checkSharedScriptName(a *answer.Answer, name string, runsAny bool) []draft.Note {
	n := draft.Note{Place: a.At, Text: "SCRIPT_NAME is " + name}
	isOtherScript := func(index string) bool { return index != "index.php" && request.ScriptPath.Matches("/"+index) }
	switch {
	case runsAny:
		n.Text += " for every script of this location: let a missing script get 404 instead of the fallback"
	case a.Exact && name == a.Zone+"index.php" && !slices.ContainsFunc(a.IndexNames, isOtherScript): // there is only one index
		return nil
	default:
		n.Text += " for the index of every directory: " + request.UseMountedForm
	}
	return []draft.Note{n}
}

// dropBarriersThatRun ends the names of index before a barrier that the route's scripts would run.
func dropBarriersThatRun(a *answer.Answer) {
	i := slices.IndexFunc(a.IndexNames, func(name string) bool { return slices.Contains(a.Barriers, name) && a.MayRunAsIndex(name) })
	if i < 0 {
		return
	}
	_, d := a.From.Indexes()
	a.Notes = append(slices.Clip(a.Notes), answer.LaterIndexNote(d, a.IndexNames[i]))
	if a.IndexNames = a.IndexNames[:i]; i == 0 { // without the option, index.php would run
		a.IndexNames = answer.NoIndex
	}
}

// RuleForDoubts reports a server's doubts. If such paths could avoid a rule among the answers of its zones, it returns
// one that rejects them.
// Needed by: location ~ ^/a.b$ { } location / { deny all; }
func (w *Renderer) RuleForDoubts(s *site.Server, answers [][]answer.Answer) *draft.Rule {
	const longest = 3500
	all := w.conv.FindingsOf(s).Doubts
	if all.First == nil {
		return nil
	}
	outcome, rejects := "may match differently", len(all.Sources) > 0 && s.IsGuarded() && (all.IsUnseen || slices.ContainsFunc(answers, isException))
	if rejects {
		outcome = "gets 403 where it could avoid a rule"
	}
	n := site.Remark(all.First, "nginx's expressions match bytes, so a path with a rare character outside ASCII "+outcome+"; ordinary paths are not affected")
	if all.Counts != nil {
		n = site.Note(all.Counts, "the expression counts bytes, and a pattern counts characters, so a path outside ASCII "+outcome+": name the characters, as in [a-z0-9]{2}")
	} else if all.Coarse != nil && rejects {
		n = site.Note(all.Coarse, "the expression matches bytes of a rewritten path, so some ordinary paths outside ASCII get 403: name the characters, as in [a-z0-9]")
	}
	if w.conv.Log.Add(n); !rejects {
		return nil
	}
	source := strings.Join(slices.Sorted(maps.Keys(all.Sources)), "|")
	if len(source) > longest || w.conv.Patterns.Compiled(source) == nil {
		source = `[^[:ascii:]]`
		n = site.Note(all.First, "paths with a character outside ASCII are denied, because many expressions could read them differently: escape the dots that mean a dot")
	}
	return &draft.Rule{At: n.Place, Cites: []draft.Place{n.Place}, Hint: draft.OddPaths, Pattern: w.conv.Patterns.Compiled(source), Body: draft.Body{Status: 403}, Notes: []draft.Note{n}}
}

// isException reports whether an answer with a pattern lets requests pass that a later one would stop.
func isException(answers []answer.Answer) bool {
	for i, a := range answers {
		stops := func(later answer.Answer) bool {
			return later.Status != 0 && later.Status != a.Status || !a.Include(later.Guards)
		}
		if a.Pattern != nil && a.Status < 400 && slices.ContainsFunc(answers[i+1:], stops) {
			return true
		}
	}
	return false
}
