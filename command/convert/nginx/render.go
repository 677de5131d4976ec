package nginx

import (
	"cmp"
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/command/convert/draft"
	"github.com/rondel-project/rondel/command/convert/pattern"
)

// renderer turns the answers of a server into rules, once all its requests have been followed.
type renderer struct {
	conv *conversion

	links         map[string][]string // the option for each root
	wellKnownDirs map[string][]string // see addWellKnownScripts
	filesSeen     int                 // entries that the search for links has read
}

// newRenderer returns that of a conversion.
func newRenderer(conv *conversion) *renderer {
	return &renderer{conv: conv, links: map[string][]string{}, wellKnownDirs: map[string][]string{}}
}

// render turns the templates of an answer into the options of a route.
func (w *renderer) render(a answer) *draft.Rule {
	if a.Status == notKept {
		a.Status = 501
	}
	a.fitNewPaths()
	templates := a.Location + " " + a.Rewrite + " " + fmt.Sprint(a.files)
	if restInName.MatchString(templates) { // {rest} would begin a segment
		if p := w.conv.patterns.Capturing(a.zone, a.Pattern); p != nil && !capture.MatchString(templates) {
			a = a.withRestAsCapture(p)
		} else {
			return w.refuse(a, unknown("uri"))
		}
	}
	if found := targetCapture.FindString(a.Rewrite + fmt.Sprint(a.files)); found != "" {
		return w.refuse(a, unknown(found[len("${target"):len(found)-1]))
	}
	if a.Location != "" {
		a.Location = a.renderLocation()
	}
	if a.Rewrite != "" {
		a.Rewrite = renderTarget(cutQuery(a.Rewrite))
	}
	if a.Status == 0 && (a.Service == "" || len(a.files) > 0) {
		w.renderFiles(&a)
	}
	if rest := a.Location + a.Rewrite + strings.Join(a.Try, ""); !isFixed(rest) {
		return w.refuse(a, rest)
	}
	a.removeHeaders()
	a.renderHeaders()
	a.removeRetryAfter()
	if a.checkHeadersOfLimit(); a.Status >= 400 { // the request fails whatever its size
		a.MaxBody = ""
	}
	if a.Service == "" || a.ChunkedBody == cmp.Or(a.MaxBody, draft.HighestLimit) {
		a.ChunkedBody = ""
	}
	// A response with Rondel's cookie would be private, unless it is explicitly public.
	control := a.Response["Cache-Control"]
	a.NotSticky = a.Service != "" && lifetime.MatchString(control) && !strings.Contains(control, "public") && !strings.Contains(control, "private")
	return &a.Rule
}

// removeRetryAfter keeps the proxy from asking clients to come back in a second, as it does with each 503 of its own.
func (a *answer) removeRetryAfter() {
	if name := headerName(a.Response, "Retry-After"); a.Status == 503 && a.Response[name] == "" {
		headers := map[string]string{name: ""}
		maps.Copy(headers, a.Response)
		a.Response = headers
	}
}

var (
	targetCapture     = regexp.MustCompile(`\$\{target\d\}`)
	restInName        = regexp.MustCompile(`[^/=?]\$\{rest\}`)
	beginsWithCapture = regexp.MustCompile(`^\$\{(target)?\d+\}`)
	lifetime          = regexp.MustCompile(`max-age=[1-9]`)
)

func (a answer) withRestAsCapture(p *pattern.Pattern) answer {
	replace := strings.NewReplacer(vRest, "${1}").Replace
	a.Pattern, a.Location, a.Rewrite, a.files = p, replace(a.Location), replace(a.Rewrite), slices.Clone(a.files)
	for i, f := range a.files {
		a.files[i].path, a.files[i].query = replace(f.path), replace(f.query)
	}
	return a
}

// refuse returns a rule that responds with 501, because of a template.
func (w *renderer) refuse(a answer, template string) *draft.Rule {
	a.Body = draft.Body{Status: 501}
	a.Notes = append(a.Notes, draft.Note{Place: a.At, Text: "requests get 501: " + w.conv.site.lacks(a.from.location().d, template)})
	return &a.Rule
}

var placeholder = regexp.MustCompile(`\$\{(path|rest|\d+|target\d)\}|\$\{[^}]*\}|[{} ]`)

// placeholders writes the marks that all templates of routes have, and escapes what would be taken for one.
func placeholders(template string) string {
	return placeholder.ReplaceAllStringFunc(template, func(found string) string {
		switch {
		case len(found) == 1:
			return fmt.Sprintf("%%%X", found[0])
		case placeholder.FindStringSubmatch(found)[1] != "":
			return found[1:]
		}
		return found
	})
}

// renderTarget returns the option rewrite, or a candidate. A capture at the beginning has to bring its own slash, as in nginx.
func renderTarget(path, query string) string {
	if !strings.HasPrefix(path, "/") && !strings.HasPrefix(path, vPath) && !firstCapture.MatchString(path) {
		path = "/" + path
	}
	own, keeps := ownQuery(query)
	if path = joinFile(path, ""); own != "" {
		path += "?" + own
	}
	if !keeps {
		path += "?"
	}
	return placeholders(path)
}

func (a *answer) renderLocation() string {
	path, query := cutQuery(a.Location)
	own, keeps := ownQuery(query)
	if path = strings.Replace(path, a.zone+vRest, vPath, 1); beginsWithCapture.MatchString(path) {
		path = "/" + path
	}
	stem, endsInPath := strings.CutSuffix(path, vPath)
	followed := strings.Contains(path+own, vPath) || strings.Contains(path+own, vRest) || capture.MatchString(path+own)
	switch {
	case a.repeatsTarget && endsInPath && keeps && stem != "":
		path, query = strings.TrimSuffix(stem, "/")+vTarget, own
	case keeps && !followed:
		query = joinQueries(own, vQuery)
	case !keeps && followed:
		query = own + "?"
	default:
		query = own
	}
	if query != "" && query != "?" {
		path += "?"
	}
	return strings.NewReplacer(vHost, "{host}", vTarget, "{target}", vQuery, "{query}").Replace(placeholders(path + query))
}

// renderFiles finds the root that all candidates are below, and writes those that the route would not find by itself.
func (w *renderer) renderFiles(a *answer) {
	root := a.dir
	if a.keepOwnHeaders(); a.Scripts != nil {
		dropSiblings(a)
		if runsOwnScriptInstead(a) {
			*a = a.denied(a.from.location().d, "if the script is missing, the route would run the one at the client's own path: name one script, or give the scripts their own paths")
			return
		}
		dropBarriersThatRun(a)
	}
	for _, f := range slices.DeleteFunc(slices.Clone(a.files), candidate.isSource) {
		isBelow := func() bool {
			rest, ok := strings.CutPrefix(f.path, root)
			// With scripts the root has to stay, so a capture without a first slash finds nothing.
			return ok && (strings.HasPrefix(rest, "/") || strings.HasPrefix(rest, vPath) || beginsWithSlash(w.conv.patterns, a.Pattern, rest) || a.Scripts != nil && strings.HasPrefix(rest, "${"))
		}
		for !f.isScript && root != "" && !isBelow() {
			root = strings.TrimSuffix(path.Dir(root), "/")
		}
	}
	isWidened := strings.TrimSuffix(root, "/") != strings.TrimSuffix(a.dir, "/")
	if isWidened && slices.ContainsFunc(a.Scripts, isInEveryDirectory) && slices.ContainsFunc(a.files, candidate.isDirectory) {
		text := "a directory gets 404 instead of its script, because this location has its files in " + a.dir + ", and its fallback has others: end try_files with =404 or with one script"
		a.Notes = append(a.Notes, draft.Note{Place: a.At, Text: text})
	}
	var try []string
	for _, f := range a.files {
		if f.isScript {
			try = append(try, renderTarget(a.slashAfter(a.base, f.path), f.query))
		} else if !f.isSource() {
			try = append(try, strings.ReplaceAll(renderTarget(a.slashAfter(root, strings.TrimPrefix(f.path, root)), vQuery), "%20", " "))
		}
	}
	try = unique(try)
	if len(a.files) == 0 && a.Scripts == nil { // a route with respond would also reject the aliases of its paths
		a.Root, a.Try = cmp.Or(root, "/"), []string{draft.NeverServed}
		return
	}
	if len(try) == 0 {
		a.Body = draft.Body{Status: 404, Guards: a.Guards}
		return
	}
	a.Root = cmp.Or(root, "/")
	if !hasUsualIndex(a) {
		a.Index = a.index
	}
	if w.addLinks(a); a.Scripts != nil {
		try = renderScripts(a, try)
		w.addWellKnownScripts(a)
	}
	switch list := strings.Join(try, " "); {
	case list == "{path} {path}/", list == "":
	case list == "/{rest} /{rest}/" && a.Service == "" && !a.needsNewName: // the proxy checks a candidate's path, but not every stripped one
		a.StripPrefix = true
	default:
		a.Try = try
	}
}

// isSource reports whether a candidate would send the source of a script, which the proxy never does.
func (f candidate) isSource() bool { return !f.isScript && strings.HasSuffix(f.path, ".php") }

// slashAfter returns a name in a directory, with the directory's final slash if that has one.
func (a *answer) slashAfter(dir, name string) string {
	if strings.HasSuffix(dir, "/") || a.rootKeepsSlash {
		return joinFile("/", name)
	}
	return name
}

// hasUsualIndex reports whether a route finds a directory's index without the option index. Without that option, the
// proxy passes over an index.php that does not run.
func hasUsualIndex(a *answer) bool {
	if a.Scripts == nil {
		return slices.Equal(a.index, []string{"index.html"})
	}
	runsAll := slices.Contains(a.Scripts, "/**/index.php") || slices.Contains(a.Scripts, "/**/*.php")
	return runsAll && slices.Equal(a.index, []string{"index.php", "index.html"})
}

// renderScripts returns the candidates without those that the FastCGI service finds by itself.
func renderScripts(a *answer, try []string) []string {
	if a.base != strings.TrimSuffix(a.Root, "/") && a.Params["DOCUMENT_ROOT"] == "" {
		a.Params = maps.Clone(a.Params)
		a.Params["DOCUMENT_ROOT"] = cmp.Or(a.base, "/")
	}
	isIndex := func(candidate string) bool { return strings.HasSuffix(candidate, "/") }
	runsAny := slices.ContainsFunc(a.files, func(f candidate) bool { return f.isScript && !scriptEnd.MatchString(f.path) && !isFixed(f.path) })
	if name := a.Params["SCRIPT_NAME"]; name != "" && len(a.Scripts) > 1 && (runsAny || slices.ContainsFunc(try, isIndex)) {
		if slices.Contains(try, "/{rest}") && name == path.Join(a.zone, a.Scripts[0]) { // each candidate gets the prefix by itself
			a.Params = maps.Clone(a.Params)
			delete(a.Params, "SCRIPT_NAME")
			return try
		}
		a.Notes = append(a.Notes, checkSharedScriptName(a, name, runsAny)...)
	}
	a.checkMovedScripts()
	if last := len(try) - 1; try[last] == a.Scripts[0] && a.files[len(a.files)-1].isScript {
		// Without the last candidate, the client's own path could name a script, and "/a" would be redirected for "/a/index.php".
		isRedirected := path.Dir(try[last]) != "/" && !slices.ContainsFunc(try, isIndex)
		if a.CatchAll = true; last > 0 && !a.isRewritten && !isRedirected {
			try = try[:last]
		}
	}
	for i, name := range try {
		isScript := i == 0 && name == "{path}" && a.files[0].isScript && len(try) > 1 || strings.HasPrefix(name, "{path}.php")
		if isScript && !a.exact && a.patterns.Overlap(a.zonePaths(), a.Pattern, withPathInfo) {
			try[i] = a.zone + "{rest}" + strings.TrimPrefix(name, "{path}") // "{path}" would leave a script with PATH_INFO to the next candidate
		}
	}
	if len(try) > 1 || try[0] != "{path}" || !a.files[0].isScript {
		return try
	}
	if a.exact || a.patterns.Covers(scriptPath, a.zonePaths(), a.Pattern) {
		a.CatchAll = a.CatchAll || len(a.Scripts) == 1 && strings.HasPrefix(a.zone, a.Scripts[0]) // all its requests name that script
		return nil
	}
	a.Notes = append(a.Notes, draft.Note{Place: a.At, Minor: true, Text: "no file is sent from here, so the only candidate is one that is never served"})
	return []string{draft.NeverServed}
}
