package nginx

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/command/convert/draft"
	"github.com/rondel-project/rondel/command/convert/pattern"
)

// maxHops is how often nginx gives a request a new location.
const maxHops = 10

// endCycle answers a request that has exceeded maxHops.
func (r request) endCycle() []answer {
	a := r.respond(500)
	a.endsCycle = true
	return []answer{a}
}

// locate chooses the location for a request's present path.
func locate(r request) []answer {
	if r.hops++; r.hops > maxHops {
		return r.endCycle()
	}
	r.rewritten, r.locatedAs = false, r.uri
	if path, known := r.knownPath(); known {
		found, regexes := r.server.descend(path, true)
		if len(found.path) > len(path) {
			return addSlash(r, found)
		}
		return hideFiles(r, r.server.hidden, chooseLocation(r, append(regexChoices(regexes), choice{location: found})))
	}
	lead := r.pathLead()
	r.origins = &deniedOrigins{}
	if r.uri != vPath && !strings.HasPrefix(r.uri, vPath) {
		paths := r.paths()
		for _, l := range r.server.locations {
			if r.conv.isSpent(l.d) {
				return nil
			}
			mayMatch := l.exact && paths.Matches(l.path) || !l.exact && len(l.path) > len(lead) && r.patterns.Overlap(paths, r.patterns.Prefix(l.path)) ||
				l.addsSlash() && paths.Matches(strings.TrimSuffix(l.path, "/"))
			if mayMatch && l.liesInOtherZone(lead) {
				r = bypassingGuardsIn(withBypass(r, l), l)
			}
		}
	} else {
		lead, r = r.zone, followEnding(r)
	}
	answers := chooseLocation(r, choicesIn(r, lead[:strings.LastIndex(lead, "/")+1]))
	return append(r.origins.denials, hideFiles(r, r.server.hidden, answers)...)
}

// liesInOtherZone reports whether a location is missing in the choices for a new path that begins with lead.
func (l *scope) liesInOtherZone(lead string) bool { return l.isZone() || l.zoneBelow(lead) != nil }

// addSlash redirects a request to a location whose final slash it lacks.
func addSlash(r request, l *scope) []answer {
	if r.scope = l; l.last("internal") != nil && !r.internal {
		return enterLocation(r, l)
	}
	return byMaps(r.limitedBy(l), nil, l.headerTexts(), func(r request) []answer { return redirectClient(r, l.d, 301, r.uri+"/?"+r.query) })
}

// chooseLocation gives a request the first location whose patterns it matches. The last has none.
func chooseLocation(r request, choices []choice) (answers []answer) {
	for ; len(choices[0].patterns) > 0; choices = choices[1:] {
		own, rest, goesOn := tryFirst(r, choices)
		if answers, r = append(answers, own...), rest; !goesOn {
			return answers
		}
	}
	return append(answers, enterLocation(r, choices[0].location)...)
}

// tryFirst answers the requests that get the first choice, and returns the rest if there is any. A request that fails
// one of the patterns goes on as it came, since the rules for those that match come first.
func tryFirst(r request, choices []choice) (answers []answer, rest request, goesOn bool) {
	first := choices[0]
	if r.leavesToMountZone(first.location) {
		return nil, r, true
	}
	var match func(r request, at int) []answer
	match = func(inner request, at int) []answer {
		if at == len(first.patterns) && first.addsSlash {
			return addSlash(inner, first.location)
		}
		if at == len(first.patterns) {
			return enterLocation(inner, first.location)
		}
		p := first.patterns[at]
		fails := func(failed request) []answer {
			if (p.Except != nil || p.Unless != nil) && failed.pattern != inner.pattern {
				return chooseLocation(failed, choices[1:])
			}
			goesOn = true
			return nil
		}
		if p == first.location.re { // its match replaces them
			inner = inner.withoutCaptures()
		}
		return splitByPattern(inner, p, func(r request) []answer { return match(r, at+1) }, fails, func(unsure request) []answer {
			goesOn = true
			l := first.location
			switch {
			case r.uri != vPath && p == l.re:
				var denials []answer
				r, denials = bypassingExpression(r, l)
				return denials
			case r.uri != vPath:
				if !strings.HasPrefix(r.uri, vPath) { // otherwise the client's path would have had that prefix too
					r = withBypass(r, l)
				}
			case !r.patterns.Overlap(first.patterns...): // no request gets the location
			case r.site.mustNotBeLeftOut(l):
				return []answer{denyUnjoined(unsure, first, p)}
			default:
				r = r.with(note(l.d, "the location is left out: its pattern cannot be joined with that of the one around it: write one for both by hand"))
				return denyJumpsOf(unsure, l)
			}
			return nil
		})
	}
	answers = match(r, 0)
	return answers, r, goesOn
}

// denyUnjoined rejects the requests that may get a choice, where p is the first of its patterns that they cannot be tested for.
func denyUnjoined(r request, first choice, p *pattern.Pattern) answer {
	l, own := first.location, first.patterns[len(first.patterns)-1]
	r.scope, r.pattern = l, r.patterns.Both(r.zonePaths(), p, own)
	if r.pattern == nil && p.Anchored {
		r.pattern = pattern.Below(p.Lead, own)
	}
	if r.pattern != nil {
		return r.deny(l.d, "the location's pattern cannot be joined with that of the one around it: write one for both by hand")
	}
	r.pattern = p
	return r.deny(l.parent.d, fmt.Sprintf("the pattern of line %d cannot be joined with this one: write one for both by hand", l.d.Line))
}

// enterLocation gives a request a location.
func enterLocation(r request, l *scope) []answer {
	answers := runLocation(r, l)
	for i, a := range answers {
		if a.Status != 0 { // the others are checked where their guards are known
			answers[i] = checkBypassed(r, a)
		}
	}
	return answers
}

func runLocation(r request, l *scope) []answer {
	r = r.limitedBy(l)
	r.first, r.mediaType = cmp.Or(r.first, l), ""
	if r.internal {
		r.found.entered[l] = true
	}
	if r.scope = l; l.last("internal") != nil && !r.internal {
		return refuseInternal(r)
	}
	if l == r.server.scope && r.site.isBare && l.last("root") == nil { // the other paths are for other files
		return nil
	}
	if l == r.server.scope { // its script has run
		return answerContent(r)
	}
	run := func(r request) []answer {
		return runSteps(r, l.script.stepsFor(r), func(r request) []answer {
			if r.rewritten {
				r.relocated = true
				return locate(r)
			}
			return answerContent(r)
		})
	}
	if l.limit == nil {
		return run(r)
	}
	methods := draft.List(upper(l.limit.d.Args))
	if slices.Contains(methods, "GET") && !slices.Contains(methods, "HEAD") {
		methods = append(methods, "HEAD")
	}
	limited := func(r request) []answer {
		r.scope = l.limit
		return answerContent(r)
	}
	if _, isForPage := r.variables["request_method"]; isForPage && slices.Contains(methods, "GET") { // nginx fetches an error page by GET
		return run(r)
	} else if isForPage {
		if slices.Contains(methods, "HEAD") {
			r = r.with(note(l.limit.d, "HEAD is rejected too where an error page leads here, although nginx keeps that method: allow GET as well"))
		}
		return limited(r)
	}
	return splitRaw(r, []branch{{draft.Method, methods.Not(), limited}}, run, limited)
}

// refuseInternal answers a client at an internal location. The refusal has that location's root, in case takesNewPaths makes it a route with files.
func refuseInternal(r request) []answer {
	answers := byMaps(r, nil, r.scope.headerTexts(), func(r request) []answer { return answerError(r, 404) })
	for i, a := range answers {
		if a.Status == 404 {
			answers[i].dir = fixedDir(r.root() + "/")
		}
	}
	return answers
}

// serveRequest answers a request from its beginning, which an internal redirect goes back to.
func serveRequest(r request) []answer {
	r.scope = r.server.scope
	return runSteps(r, r.server.script.stepsFor(r), locate)
}

// redirectInternally gives a request a named location, or another path and query.
func redirectInternally(r request, d *directive, target string) []answer {
	r = r.withoutUnread()
	r.internal, r.cause = true, d
	if target = r.expand(target); !strings.HasPrefix(target, "@") { // a variable may name a location too
		r.uri, r.query = cutQuery(target)
		r = withoutLostParameters(r, d)
		r = r.checkQuery(d, r.query).checkEscapes(d, target)
		if r.relocated, r.isDecoded = true, true; isUnknown(r.uri+r.query) || strings.Contains(r.uri, vQuery) {
			return []answer{r.unable(d, r.site.lacks(d, r.uri+r.query))}
		}
		if !strings.HasPrefix(r.uri, "/") && isFixed(r.uri) { // nginx appends it to the root without a slash
			return []answer{r.with(remark(d, r.uri+" lacks its first slash, so nginx does not find it either")).respond(404)}
		}
		return serveRequest(r)
	}
	if !isFixed(target) {
		return []answer{r.unable(d, r.site.lacks(d, target))}
	}
	l := r.server.byName[target]
	if l == nil {
		return []answer{r.respond(500)}
	}
	if r.hops++; r.hops > maxHops {
		return r.endCycle()
	}
	return enterLocation(r, l)
}

// withoutLostParameters keeps the fallback of try_files if only its query has a variable that is missing or misplaced.
func withoutLostParameters(r request, d *directive) request {
	if d.Name != "try_files" {
		return r
	}
	if path, ok := strings.CutSuffix(r.uri, vQuery); ok && r.query == "" {
		last := variable.FindAllString(d.Arg(len(d.Args)-1), -1)
		r.uri, r.query = path, vQuery
		return r.with(note(d, "the fallback gets "+last[len(last)-1]+" as its query, where nginx appends it to the path: put $is_args before it if that is meant"))
	}
	if start, ok := strings.CutSuffix(strings.Replace(r.query, vPath+"?"+vQuery, vTarget, 1), vTarget); ok { // nginx lets the client's query follow in that parameter
		r.query = start + vPath + "&" + vQuery
		r = r.with(note(d, "the fallback's last parameter has only the decoded path, and the client's query follows as further parameters: write $uri&$args if that is meant"))
	}
	var kept []string
	for parameter := range strings.SplitSeq(r.query, "&") {
		if parameter == vQuery || isOfPath(parameter) {
			kept = append(kept, parameter)
		} else {
			r = r.with(note(d, "the fallback lacks a parameter: "+r.site.lacks(d, parameter)))
		}
	}
	r.query = strings.Join(kept, "&")
	return r
}

func upper(words []string) []string { return strings.Fields(strings.ToUpper(strings.Join(words, " "))) }
