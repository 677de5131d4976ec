package answer

import (
	"cmp"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/command/convert/draft"
	"github.com/rondel-project/rondel/command/convert/nginx/request"
	"github.com/rondel-project/rondel/command/convert/nginx/site"
	"github.com/rondel-project/rondel/command/convert/nginx/tmpl"
	"github.com/rondel-project/rondel/command/convert/pattern"
)

// LeaveOut continues a request on its usual way although a line may give it another. It denies those that only the other way may reject.
// taken matches at least the clients' paths that the line takes, or is nil. deniesAll says that all its requests are denied.
// Needed by: rewrite ^/a/(?<!x) /admin/ last; location /admin/ { deny all; }
func LeaveOut(r request.Request, denial draft.Note, taken *pattern.Pattern, other, usual Way) (answers []Answer, deniesAll bool) {
	usualAnswers := usual(r)
	if r.IsTrial { // trials within trials would multiply
		return usualAnswers, false
	}
	trial := r
	trial.IsTrial = true
	others := other(trial)
	for _, a := range others {
		if !RejectsMore(a, usualAnswers) {
			continue
		}
		denied := Respond(r.With(denial), 403)
		if a.Pattern == r.Pattern && taken != nil {
			a.Pattern = taken
		} else if a.Pattern == r.Pattern && draft.Key(a.When) == draft.Key(r.When) {
			return []Answer{denied}, true
		}
		denied.Pattern, denied.When = a.Pattern, a.When
		answers = append(answers, denied)
	}
	if answers == nil {
		return usualAnswers, false
	}
	return append(answers, usualAnswers...), len(answers) == len(others)
}

// RejectsMore reports whether an answer may reject a request that the others let pass.
func RejectsMore(a Answer, others []Answer) bool {
	if a.IsError() {
		return !slices.ContainsFunc(others, func(o Answer) bool {
			return o.IsError() && a.Patterns.Covers(o.Pattern, a.Pattern) && draft.Key(o.When) == draft.Key(a.When)
		})
	}
	return slices.ContainsFunc(others, func(o Answer) bool { return o.Status < 300 && !o.Include(a.accessRules()) })
}

// Withholds reports whether a location keeps its paths from the application or the files of an answer. It may redirect
// them, as to a login, or be within a login and send only files.
// Needed by: rewrite ^/v\d+/(.*)$ /$1 last; location /admin/ { return 302 /login; }
func Withholds(l *site.Scope, a Answer) bool {
	redirects := slices.ContainsFunc(l.Script.Steps, func(st *site.Step) bool {
		d := st.Directive
		return d.Name == "return" && (site.IsURL(d.Arg(0)) || strings.HasPrefix(d.Arg(0), "3")) || d.Name == "rewrite" && st.RedirectStatus() != 0
	})
	onlySendsPrivateFiles := (l.IsOn("auth_basic") || l.IsOn("auth_request")) && l.Handler == nil && !l.FallsBack()
	return a.Status == 0 && redirects || a.Service != "" && len(a.Files) == 0 && onlySendsPrivateFiles
}

const (
	NeverGets      = "the new path never gets the location of line %d"
	MayRejectIt    = "where nginx may reject it"
	GiveThemARoute = ": give these requests a route of their own"
)

// IsCheckedName reports whether the proxy looks up the rules for the new path by itself. It does for an index, for
// the target of a rewrite, and for the file that it opens, but not for a fallback that replaces the path again.
func IsCheckedName(r request.Request, a Answer, b request.Bypass) bool {
	if target, _ := tmpl.CutQuery(a.Rewrite); r.IsIndex || target == b.From.URI {
		return true
	}
	matchesAnywhere := b.Location.Regex != nil && !b.Location.Regex.Anchored
	if alias := r.Scope.Alias(); alias != nil && matchesAnywhere { // the file's name lacks the location's prefix
		matchesAnywhere = alias.Regex == nil && request.TestsOnlyRest(r.Patterns, b.Location.Regex, alias.Path)
	}
	return matchesAnywhere && r.URI == b.From.URI && opensOwnFile(r, a)
}

// opensOwnFile reports whether an answer sends or runs nothing but a file that the request's present path names.
func opensOwnFile(r request.Request, a Answer) bool {
	isOther := func(f Candidate) bool {
		return tmpl.IsFixed(f.Path) || f.IsScript && (f.Path != r.URI || !r.Patterns.Covers(request.ScriptPath, r.Paths()))
	}
	return len(a.Files) > 0 && !slices.ContainsFunc(a.Files, isOther)
}

// HideFiles denies the requests for which one of the answers may send a file at a hidden path. nginx never sends the file at a
// path that it rewrites, so a rewrite that is left out may be all that protects a directory. The line has to be for a prefix,
// because a wider pattern could otherwise hide the whole site.
// Needed by: rewrite ^/a/(?<!x) /b last;
func HideFiles(r request.Request, list []site.Hidden, answers []Answer) []Answer {
	if r.IsTrial {
		return answers
	}
	for _, h := range list {
		var changed []Answer
		for _, a := range answers {
			if sendsHidden(r, h, a) {
				denial := a.Denied(h.Directive, "those for the files at the paths that this line may rewrite, because nginx does not send them: add a route for those that should be public")
				if denial.Hint += "-hidden"; r.URI == tmpl.Path && !r.Exact {
					denial.Pattern = cmp.Or(r.Patterns.Both(r.ZonePaths(), a.Pattern, h.Paths), a.Pattern)
				}
				changed = append(changed, denial)
			}
			changed = append(changed, a)
		}
		answers = changed
	}
	return answers
}

func sendsHidden(r request.Request, h site.Hidden, a Answer) bool {
	if a.Status != 0 || !slices.ContainsFunc(a.Files, Candidate.hasPath) {
		return false
	}
	if r.URI != tmpl.Path { // an earlier line has given them another path
		return a.URI == r.URI && h.Location == nil && !r.IsIndex && r.Patterns.Overlap(h.Paths, r.Paths())
	}
	paths := a.Pattern
	if r.Exact {
		paths = pattern.Exact(r.Zone)
	}
	return !a.IsRewritten && h.Concerns(a.First) && r.Patterns.Overlap(r.ZonePaths(), paths, h.Paths)
}

// DenyNewPath rejects requests because no route has the rules for their new path.
func DenyNewPath(r request.Request, cause *site.Directive, reason string) Answer {
	denial := Deny(r, cause, reason+GiveThemARoute)
	denial.IsOnlyForNewPath = true
	return denial
}

// OriginDenials returns the answers for the requests that request.DenyOrigins has found. They come before all others for their path.
func OriginDenials(origins *request.DeniedOrigins) (denials []Answer) {
	for _, b := range origins.Denied {
		denial := DenyNewPath(*b.From, b.From.Cause, fmt.Sprintf("only those whose new path may get the location of line %d, "+MayRejectIt, b.Location.Directive.Line))
		denial.Hint += "-to-" + b.Location.Hint()
		denials = append(denials, denial)
	}
	return denials
}

// plainBeginning matches what clients send without escapes.
var plainBeginning = regexp.MustCompile(`^[\w/.-]*`)

// AddDetours records that an answer runs scripts at a new path, for which nginx may choose a location that the answer bypasses.
// Needed by: index index.php; rewrite ^/v\d/(.*) /$1 last; location ~ ^/up/.*\.php$ { return 204; } location ~ \.php$ { fastcgi_pass unix:/s; }
func AddDetours(b request.Bypass, a Answer) {
	for _, ending := range a.WildcardEndings() {
		item := "~^" + pattern.Quote(plainBeginning.FindString(b.From.Lead(tmpl.Path)))
		if strings.HasPrefix(b.From.URI, tmpl.Path) { // as with "$uri.php", which is for every path but those of scripts
			item = "!~^[^?]*" + pattern.Quote(path.Ext(ending)) + "([?]|$)"
		}
		a.Found.Detours[b.Location] = site.Unique(append(a.Found.Detours[b.Location], request.Detour{Ending: ending, Item: item}))
	}
}

// LetsSomePass reports whether a request with one of some paths may get an answer that is no error.
func LetsSomePass(r request.Request, answers []Answer, paths *pattern.Pattern) bool {
	zone := r.ZonePaths()
	for _, a := range answers {
		if !a.IsError() && r.Patterns.Overlap(zone, paths, a.Pattern) {
			return true
		}
		if a.IsError() && draft.Key(a.When) == draft.Key(r.When) && r.Patterns.Covers(a.Pattern, zone, paths) {
			break
		}
	}
	return false
}

// FitNewPaths adjusts a refusal to the other routes whose new paths lead to its location. It must be called after all
// requests of the server have been followed, since checkTarget and checkBypassed find those routes.
// Needed by: location /a/ { rewrite ^ /b/c last; } location /b/ { internal; }
func (a *Answer) FitNewPaths() {
	l := a.From.Location()
	if a.Status == 404 && a.isInvalid { // without candidates, it gives 404 too
		a.Status = 0
	} else if a.Status == 404 && a.Found.TakesNewPaths[l] {
		const why = "the route gives clients 404 by trying only a file that is never served; respond would also reject the rewrites that lead here"
		a.Status, a.Notes = 0, append(slices.Clip(a.Notes), site.Remark(l.Last("internal"), why))
	}
	a.GuardsNewPaths = a.Status >= 400 && a.Found.GuardsNewPaths[l]
}
