package nginx

import (
	"cmp"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/command/convert/draft"
	"github.com/rondel-project/rondel/command/convert/nginx/answer"
	"github.com/rondel-project/rondel/command/convert/nginx/condition"
	"github.com/rondel-project/rondel/command/convert/nginx/request"
	"github.com/rondel-project/rondel/command/convert/nginx/site"
	"github.com/rondel-project/rondel/command/convert/nginx/tmpl"
)

// maxHops is how often nginx gives a request a new location.
const maxHops = 10

// serveRequest answers a request from its beginning, which an internal redirect goes back to.
func serveRequest(r request.Request) []answer.Answer {
	r.Scope = r.Server.Scope
	return runSteps(r, request.StepsFor(&r.Server.Script, r), locate)
}

// locate chooses the location for a request's current path.
func locate(r request.Request) []answer.Answer {
	if r.Hops++; r.Hops > maxHops {
		return answer.EndCycle(r)
	}
	r.Rewritten, r.LocatedAs = false, r.URI
	if path, known := r.KnownPath(); known {
		found, regexes := r.Server.Descend(path, true)
		if len(found.Path) > len(path) {
			return addSlash(r, found)
		}
		return answer.HideFiles(r, r.Server.Hidden, chooseLocation(r, append(request.RegexChoices(regexes), request.Choice{Location: found})))
	}
	lead := r.PathLead()
	r.Origins = &request.DeniedOrigins{}
	if r.URI != tmpl.Path && !strings.HasPrefix(r.URI, tmpl.Path) {
		paths := r.Paths()
		for _, l := range r.Server.Locations {
			if r.Conv.IsSpent(l.Directive) {
				return nil
			}
			mayMatch := l.Exact && paths.Matches(l.Path) || !l.Exact && len(l.Path) > len(lead) && r.Patterns.Overlap(paths, r.Patterns.Prefix(l.Path)) ||
				l.AddsSlash() && paths.Matches(strings.TrimSuffix(l.Path, "/"))
			if mayMatch && (l.IsZone() || l.ZoneBelow(lead) != nil) { // the choices for the new path lack it
				r = bypassingGuardsIn(request.WithBypass(r, l), l)
			}
		}
	} else {
		lead, r = r.Zone, followEnding(r)
	}
	answers := chooseLocation(r, request.ChoicesIn(r, lead[:strings.LastIndex(lead, "/")+1]))
	return append(answer.OriginDenials(r.Origins), answer.HideFiles(r, r.Server.Hidden, answers)...)
}

// followEnding finds the clients' paths that an added ending leads into another location, as "/" leads "/admin" into "/admin/".
// Each gets a zone of its own. If it cannot have one, the returned request bypasses that location.
// Needed by: location / { rewrite [^/]$ $uri/ last; } location /admin/ { deny all; }
func followEnding(r request.Request) request.Request {
	s, ending := r.Server, strings.TrimPrefix(r.URI, tmpl.Path)
	if ending == "" || r.IsIndex { // addIndex and checkCandidate deal with those
		return r
	}
	for _, l := range s.Locations {
		for cut := max(len(r.Zone), len(l.Path)-len(ending)); cut < len(l.Path) && !r.Conv.IsSpent(l.Directive); cut++ {
			own, added := l.Path[:cut], l.Path[cut:]
			leadsThere := added == ending || !l.Exact && strings.HasPrefix(ending, added)
			switch {
			case !leadsThere, !strings.HasPrefix(own, r.Zone), !r.Pattern.Matches(own), r.Found.HasZone(own):
			case site.IsPlain(own):
				r.Found.AddExactZone(own)
			default:
				r = bypassingGuardsIn(request.WithBypass(r, l), l)
			}
		}
	}
	return r
}

// addSlash redirects a request to a location whose final slash it lacks.
func addSlash(r request.Request, l *site.Scope) []answer.Answer {
	if r.Scope = l; l.Last("internal") != nil && !r.Internal {
		return enterLocation(r, l)
	}
	return condition.ByMaps(r.LimitedBy(l), nil, l.HeaderTexts(), func(r request.Request) []answer.Answer {
		return answer.Redirect(r, l.Directive, 301, r.URI+"/?"+r.Query)
	})
}

// chooseLocation gives a request the first location whose patterns it matches. The last has none.
func chooseLocation(r request.Request, choices []request.Choice) (answers []answer.Answer) {
	for ; len(choices[0].Patterns) > 0; choices = choices[1:] {
		own, rest, goesOn := tryFirst(r, choices)
		if answers, r = append(answers, own...), rest; !goesOn {
			return answers
		}
	}
	return append(answers, enterLocation(r, choices[0].Location)...)
}

// tryFirst answers the requests that get the first choice, and returns the rest if there is any. A request that fails
// one of the patterns goes on as it came, since the rules for those that match come first.
func tryFirst(r request.Request, choices []request.Choice) (answers []answer.Answer, rest request.Request, goesOn bool) {
	first := choices[0]
	if r.LeavesToMountZone(first.Location) {
		return nil, r, true
	}
	var match func(r request.Request, at int) []answer.Answer
	match = func(inner request.Request, at int) []answer.Answer {
		if at == len(first.Patterns) && first.AddsSlash {
			return addSlash(inner, first.Location)
		}
		if at == len(first.Patterns) {
			return enterLocation(inner, first.Location)
		}
		p := first.Patterns[at]
		fails := func(failed request.Request) []answer.Answer {
			if (p.Except != nil || p.Unless != nil) && failed.Pattern != inner.Pattern {
				return chooseLocation(failed, choices[1:])
			}
			goesOn = true
			return nil
		}
		if p == first.Location.Regex { // its match replaces them
			inner = inner.WithoutCaptures()
		}
		return condition.ByPattern(inner, p, func(r request.Request) []answer.Answer { return match(r, at+1) }, fails, func(unsure request.Request) []answer.Answer {
			goesOn = true
			l := first.Location
			switch {
			case r.URI != tmpl.Path && p == l.Regex:
				var denials []answer.Answer
				r, denials = bypassingExpression(r, l)
				return denials
			case r.URI != tmpl.Path:
				if !strings.HasPrefix(r.URI, tmpl.Path) { // otherwise the client's path would have had that prefix too
					r = request.WithBypass(r, l)
				}
			case !r.Patterns.Overlap(first.Patterns...): // no request gets the location
			case r.Site.MustNotBeLeftOut(l): // Needed by: location ~ /a\b { location ~ /b\b { deny all; } }
				return []answer.Answer{answer.DenyUnjoined(unsure, first, p)}
			default: // Needed by: location ~ /a\b { location ~ /b\b { expires 1h; } }
				r = r.With(site.Note(l.Directive, "the location is left out: its pattern cannot be joined with that of the one around it: write one for both by hand"))
				return denyJumpsOf(unsure, l)
			}
			return nil
		})
	}
	answers = match(r, 0)
	return answers, r, goesOn
}

func enterLocation(r request.Request, l *site.Scope) []answer.Answer {
	answers := runLocation(r, l)
	for i, a := range answers {
		if a.Status != 0 { // the others are checked where their guards are known
			answers[i] = checkBypassed(r, a)
		}
	}
	return answers
}

func runLocation(r request.Request, l *site.Scope) []answer.Answer {
	r = r.LimitedBy(l)
	r.First, r.MediaType = cmp.Or(r.First, l), ""
	if r.Internal {
		r.Found.Entered[l] = true
	}
	if r.Scope = l; l.Last("internal") != nil && !r.Internal {
		return refuseInternal(r)
	}
	if l == r.Server.Scope && r.Site.IsBare && l.Last("root") == nil { // the other paths are for other files
		return nil
	}
	if l == r.Server.Scope { // its script has run
		return answerContent(r)
	}
	run := func(r request.Request) []answer.Answer {
		return runSteps(r, request.StepsFor(&l.Script, r), func(r request.Request) []answer.Answer {
			if r.Rewritten {
				r.Relocated = true
				return locate(r)
			}
			return answerContent(r)
		})
	}
	if l.Limit == nil {
		return run(r)
	}
	methods := draft.List(upper(l.Limit.Directive.Args))
	if slices.Contains(methods, "GET") && !slices.Contains(methods, "HEAD") {
		methods = append(methods, "HEAD")
	}
	limited := func(r request.Request) []answer.Answer {
		r.Scope = l.Limit
		return answerContent(r)
	}
	if _, isForPage := r.Variables["request_method"]; isForPage && slices.Contains(methods, "GET") { // nginx fetches an error page by GET
		return run(r)
	} else if isForPage {
		if slices.Contains(methods, "HEAD") { // Needed by: error_page 404 = /a.html; location / { limit_except HEAD { deny all; } }
			r = r.With(site.Note(l.Limit.Directive, "HEAD is rejected too where an error page leads here, although nginx keeps that method: allow GET as well"))
		}
		return limited(r)
	}
	return condition.ExceptMethods(r, methods, limited, run)
}

// refuseInternal answers a client at an internal location. The refusal has that location's root, in case TakesNewPaths makes it a route with files.
func refuseInternal(r request.Request) []answer.Answer {
	answers := condition.ByMaps(r, nil, r.Scope.HeaderTexts(), func(r request.Request) []answer.Answer { return answerError(r, 404) })
	for i, a := range answers {
		if a.Status == 404 {
			answers[i].Dir = tmpl.FixedDir(r.Root() + "/")
		}
	}
	return answers
}

// redirectInternally gives a request a named location, or another path and query.
func redirectInternally(r request.Request, d *site.Directive, target string) []answer.Answer {
	r = r.WithoutUnread()
	r.Internal, r.Cause = true, d
	if target = r.Expand(target); !strings.HasPrefix(target, "@") { // a variable may name a location too
		r.URI, r.Query = tmpl.CutQuery(target)
		r = request.WithoutLostParameters(r, d)
		r = r.CheckQuery(d, r.Query).CheckEscapes(d, target)
		if r.Relocated, r.IsDecoded = true, true; tmpl.IsUnknown(r.URI+r.Query) || strings.Contains(r.URI, tmpl.Query) {
			return []answer.Answer{answer.Unable(r, d, r.Site.Lacks(d, r.URI+r.Query))}
		}
		// Needed by: try_files $uri index.html;
		if !strings.HasPrefix(r.URI, "/") && tmpl.IsFixed(r.URI) { // nginx appends it to the root without a slash
			return []answer.Answer{answer.Respond(r.With(site.Remark(d, r.URI+" lacks its first slash, so nginx does not find it either")), 404)}
		}
		return serveRequest(r)
	}
	if !tmpl.IsFixed(target) {
		return []answer.Answer{answer.Unable(r, d, r.Site.Lacks(d, target))}
	}
	l := r.Server.ByName[target]
	if l == nil {
		return []answer.Answer{answer.Respond(r, 500)}
	}
	if r.Hops++; r.Hops > maxHops {
		return answer.EndCycle(r)
	}
	return enterLocation(r, l)
}

func upper(words []string) []string { return strings.Fields(strings.ToUpper(strings.Join(words, " "))) }
