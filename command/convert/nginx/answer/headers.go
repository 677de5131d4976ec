package answer

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/rondel-project/rondel/command/convert/draft"
	"github.com/rondel-project/rondel/command/convert/nginx/request"
	"github.com/rondel-project/rondel/command/convert/nginx/site"
	"github.com/rondel-project/rondel/command/convert/nginx/tmpl"
	"github.com/rondel-project/rondel/command/convert/pattern"
)

var namedPart = regexp.MustCompile(`\{(header|cookie|query):[^{}]*\}`)

// isOptional reports whether a header's value has only parts that a request may lack.
func isOptional(value string) bool {
	return strings.TrimSpace(namedPart.ReplaceAllString(value, "")) == ""
}

// concernsCaches finds the headers that a route cannot give to an error, unless they forbid storing it.
var concernsCaches = regexp.MustCompile(`(?i)cache-control$|^(expires|surrogate-control|x-accel-expires)$`)

var lineBreak = regexp.MustCompile(`\s*[\n\t]\s*`)

// AddHeaders adds the response headers of add_header, expires and default_type.
func AddHeaders(r request.Request, a *Answer) {
	r, a.OwnHeaders = r.Answered(), map[string]string{}
	isError := a.Status >= 400
	if site.IsUTF8(r.Scope.Last("charset").Arg(0)) && a.Status < 300 {
		a.Charset = "utf-8"
	}
	for _, d := range r.Scope.All("add_header") {
		name, value := request.HeaderName(a.OwnHeaders, d.Arg(0)), lineBreak.ReplaceAllString(r.Settled(r.Expand(d.Arg(1))), " ")
		if _, m := r.Site.MapOf(value); m.OnlyOmitsForStatuses() {
			value = m.Otherwise
			a.Notes = append(a.Notes, site.Note(d, fmt.Sprintf("responses get this header also with the statuses of line %d: let the application set it if that matters", m.Directive.Line)))
		}
		written, ok := r.WithPlaceholders(value)
		switch earlier := a.OwnHeaders[name]; {
		case value == "", isError && d.Arg(2) != "always", slices.Contains(request.FixedHeaders, strings.ToLower(name)):
		case !ok || !site.IsHeader(name, written):
			a.Notes = append(a.Notes, site.Note(d, "responses do not get this header: "+r.Site.WhyNoHeader(d, value)))
		case a.Service != "" && strings.EqualFold(name, "Set-Cookie"):
			a.Notes = append(a.Notes, site.Note(d, "responses do not get this cookie, because it would replace those of the application: let the application set it"))
		case earlier != "" && (isOptional(earlier) || isOptional(written)):
			a.Notes = append(a.Notes, site.Note(d, "responses get only the first value of this header, because one of them may be empty: give them different names"))
		case earlier != "" && strings.EqualFold(name, "Set-Cookie"):
			a.Notes = append(a.Notes, site.Note(d, "responses get only the first cookie: let the application set the others"))
		case earlier != "":
			a.OwnHeaders[name] = earlier + ", " + written
		default:
			if a.OwnHeaders[name] = written; a.Service != "" && isOptional(written) {
				a.Notes = append(a.Notes, site.Remark(d, "the application's header of this name is removed even where this value is empty"))
			}
		}
		if d.Arg(2) == "always" && value != "" && concernsCaches.MatchString(name) && !strings.Contains(strings.ToLower(value), "no-store") {
			n := site.Note(d, "an error keeps its own "+name+", so that no cache stores it")
			n.Minor = name == "Cache-Control" // the manual says that for every site
			a.Notes = append(a.Notes, n)
		}
	}
	if a.Text != nil && a.OwnHeaders["Content-Type"] == "" {
		if kind := r.TypeOfText(); kind != "" {
			a.OwnHeaders["Content-Type"] = kind
		}
	}
	if r.Scope.IsOn("expires") && !isError {
		addExpires(r, a)
	}
}

func cacheControl(maxAge string) string {
	age, _ := site.ParseDuration(maxAge) // the converter has written it
	return fmt.Sprintf("max-age=%.0f", age.Seconds())
}

func addExpires(r request.Request, a *Answer) {
	const tenYears = 3650 * 24 * time.Hour
	d := r.Scope.Last("expires")
	value := r.Expand(d.Arg(0))
	age, ok := site.ParseDuration(strings.TrimLeft(value, "+-"))
	if value == "max" {
		age, ok = tenYears, true
	}
	control := fmt.Sprintf("max-age=%d", age/time.Second)
	switch {
	case value == "off", value == "": // a map may have no value
		return
	case value == "epoch", ok && age > 0 && value[0] == '-':
		control = "no-cache"
	case !ok:
		a.Notes = append(a.Notes, site.Note(d, "responses get no Cache-Control from this: write a route with max_age for each lifetime"))
		return
	case a.Status == 0 && a.Service == "" && a.OwnHeaders["Cache-Control"] == "" && age >= time.Second && age <= tenYears:
		a.MaxAge = site.FormatDuration(age)
		return
	}
	if added := a.OwnHeaders["Cache-Control"]; added != "" { // nginx sends both
		control += ", " + added
	}
	a.OwnHeaders["Cache-Control"] = control
}

// mergeHeaders adds the headers of the answer that a route's index or fallback has. nginx may give each of them other headers.
func mergeHeaders(d *site.Directive, a, second Answer) Answer {
	mixed := site.Note(d, fmt.Sprintf("the headers of this location and of line %d are not kept apart: give both the same add_header and expires lines", second.At.Line))
	if second.ServiceHeaders != nil {
		if a.ServiceHeaders != nil && !maps.Equal(a.ServiceHeaders, second.ServiceHeaders) {
			a.Notes = append(a.Notes, mixed)
		}
		a.ServiceHeaders = second.ServiceHeaders
	}
	switch lender, lends := second.lender(); {
	case !slices.ContainsFunc(second.Files, Candidate.isFile):
	case a.From.HandlerInForce() != nil, // these are its first files
		a.sendsOnly(second) && firstLostHeader(second.From, a.From) == nil && firstLostHeader(a.From, second.From) == nil:
		a.OwnHeaders, a.MaxAge = second.OwnHeaders, second.MaxAge
	case maps.Equal(a.OwnHeaders, second.OwnHeaders) && a.MaxAge == second.MaxAge:
		// The file gets the Cache-Control of its own route, so that route must not leave it to the proxy's section.
		if lends && a.OwnHeaders["Cache-Control"] != "" {
			a.Found.AddLender(lender)
		}
	case lends && second.Dir == a.Dir:
		if header := firstLostHeader(second.From, a.From); header != nil && a.Service == "" {
			a.Notes = append(a.Notes, site.Note(d, fmt.Sprintf("the error for a POST lacks %s of line %d: add it to this location", header.Arg(0), header.Line)))
		}
		// The file gets the headers of its own route, on top of these.
		a.Found.AddLender(lender, slices.Sorted(maps.Keys(a.OwnHeaders))...)
	default:
		a.Notes = append(a.Notes, mixed)
	}
	return a
}

// sendsOnly reports whether an answer is for one directory, and sends no other file than that of an index.
func (a Answer) sendsOnly(index Answer) bool {
	names, _ := a.From.Indexes()
	isForDirectory := a.Exact && a.URI == tmpl.Path && strings.HasSuffix(a.Zone, "/")
	return isForDirectory && a.From.Own["try_files"] == nil && len(names) == 1 && index.URI == a.Zone+names[0]
}

// lender returns the routes for the file of an answer. It reports whether they are exact or have a pattern, since others lend no headers.
// Nor do they if a candidate has another path, and so other routes.
func (a Answer) lender() (request.Lender, bool) {
	isOther := func(name string) bool { return name != "$uri" && name != "$uri/" && name != a.URI }
	if tries := a.From.Own["try_files"]; tries != nil && slices.ContainsFunc(TestedNames(tries[0]), isOther) {
		return request.Lender{}, false
	}
	l, isPrefix := a.From.Location(), func(h pattern.Head) bool { return h.Open }
	if l.Exact || l.Regex != nil && (!site.IsSpread(l.Regex) || !slices.ContainsFunc(l.Regex.Heads, isPrefix)) {
		return request.Lender{Location: l}, true
	}
	return request.Lender{Path: a.URI}, a.Found.HasZone(a.URI)
}

// RemoveHeaders lets a route take back the headers of the routes whose index or fallback its file is.
func (a *Answer) RemoveHeaders() {
	names, lends := a.Found.Lenders[request.Lender{Location: a.From.Location()}]
	if !lends && a.Exact {
		names, lends = a.Found.Lenders[request.Lender{Path: a.Zone}]
	}
	if a.Status != 0 || !lends {
		return
	}
	a.OwnHeaders, a.LendsHeaders = maps.Clone(a.OwnHeaders), true
	for _, name := range names {
		a.takeBack(a.OwnHeaders, name)
	}
}

// takeBack removes a header from files, unless it is one of their own.
func (a *Answer) takeBack(headers map[string]string, name string) {
	if name = request.HeaderName(headers, name); name == "Cache-Control" && a.MaxAge != "" {
		headers[name], a.MaxAge = cacheControl(a.MaxAge), ""
	} else if headers[name] == "" {
		headers[name] = ""
	}
}

// RenderHeaders gives a route the headers of its service, if it has one, and its files those that differ.
func (a *Answer) RenderHeaders() {
	if a.Service == "" || a.ServiceHeaders == nil {
		a.Response = a.OwnHeaders
		return
	}
	own := maps.Clone(a.OwnHeaders)
	a.Response = a.ServiceHeaders
	if !slices.ContainsFunc(a.Files, Candidate.isFile) {
		return
	}
	for name, value := range a.Response {
		// A header that is only removed does not concern files. An equal max_age stays, for the routes that borrow the file.
		isMaxAge := name == "Cache-Control" && a.MaxAge != "" && value == cacheControl(a.MaxAge)
		if value != "" && !isMaxAge {
			a.takeBack(own, name)
		}
	}
	maps.DeleteFunc(own, func(name, value string) bool {
		other, isSet := a.Response[name]
		return isSet && other == value
	})
	a.FileHeaders = own
	a.Notes = slices.Concat(a.Notes, a.lostOnErrors())
}

// Needed by: location / { deny 10.0.0.1; add_header A b always; try_files $uri @app; } location @app { proxy_pass http://app; }
func (a *Answer) lostOnErrors() []draft.Note {
	if a.endsAtService && (draft.Guards{}).Include(a.Guards) { // its only own error is 413, which gets the headers of files
		return nil
	}
	for _, d := range a.From.All("add_header") {
		if d.Arg(2) == "always" && a.FileHeaders[request.HeaderName(a.FileHeaders, d.Arg(0))] != "" {
			return []draft.Note{site.Note(d, "only files get this header, and errors do not: give the application's location the same line")}
		}
	}
	return nil
}

// LostHeaders returns the names of the headers that nginx sends with another location's error, and the route does not.
func LostHeaders(a, failure Answer) []string {
	sent := a.OwnHeaders
	if a.ServiceHeaders != nil {
		sent = a.ServiceHeaders
	}
	return slices.DeleteFunc(slices.Sorted(maps.Keys(failure.OwnHeaders)), func(name string) bool {
		return sent[name] == failure.OwnHeaders[name] || failure.From == a.From
	})
}

func firstLostHeader(having, lacking *site.Scope) *site.Directive {
	for _, header := range having.All("add_header") {
		isSame := func(o *site.Directive) bool {
			return o.Arg(2) == "always" && strings.EqualFold(o.Arg(0), header.Arg(0)) && o.Arg(1) == header.Arg(1)
		}
		if isSame(header) && !slices.ContainsFunc(lacking.All("add_header"), isSame) {
			return header
		}
	}
	return nil
}

// checkHeadersByQuery reports headers that depend on the query, for a file or script that requests reach with a new one.
// The proxy gives it the headers of its own route, which reads the query that the client has sent.
// Needed by: if ($arg_a) { set $a 1; } add_header A $a; location / { try_files $uri /index.html; }
func checkHeadersByQuery(r request.Request) []draft.Note {
	l := r.Scope.Location()
	if r.Query == tmpl.Query || !r.Relocated || !slices.ContainsFunc(r.Site.InputsOfHeaders(l), request.IsOfQuery) {
		return nil
	}
	return []draft.Note{site.Note(r.Cause, fmt.Sprintf("the headers of line %d follow the client's query, where nginx reads the new one: pass the query on unchanged, or let the application set them", l.Directive.Line))}
}

// KeepOwnHeaders keeps a candidate that is named like an index from borrowing the headers of another route. That works
// in a route that looks for no index, since no name needs to count as one there.
// Needed by: location / { try_files $uri/index.html $uri =404; } location ~ /docs/ { expires 1h; }
func (a *Answer) KeepOwnHeaders() {
	borrows := func(n draft.Note) bool { return n.NeedsIndex }
	if a.Scripts == nil && !slices.ContainsFunc(a.Files, Candidate.IsDirectory) && slices.ContainsFunc(a.Notes, borrows) {
		a.IndexNames, a.Notes = NoIndex, slices.DeleteFunc(slices.Clone(a.Notes), borrows)
	}
}

// HeadersForCandidate returns the line of another location whose route may give a candidate its headers, or 0.
// Needed by: location / { try_files $uri/index.html $uri/ =404; } location ~ /docs/ { expires 1h; }
func HeadersForCandidate(r request.Request, a Answer, found []Answer) int {
	for _, l := range slices.Concat(r.Server.Locations, r.Server.Regexes) {
		hasOtherHeaders := l.Holder("add_header") != r.Scope.Holder("add_header") || l.Holder("expires") != r.Scope.Holder("expires")
		if hasOtherHeaders && !l.Exact && !l.RefusesAll() && l.MayLendHeaders() && entersByEnding(r, l) {
			return l.Directive.Line
		}
	}
	for _, other := range found { // a header may depend on a condition
		l, usual := other.From.Location(), found[len(found)-1]
		isLender := l == usual.From.Location() && l != r.Scope.Location() && l.MayLendHeaders()
		if isLender && other.Status == 0 && (other.MaxAge != a.MaxAge || !maps.Equal(other.OwnHeaders, a.OwnHeaders)) {
			return other.At.Line
		}
	}
	return 0
}

// entersByEnding reports whether a candidate such as "$uri/index.html" may match a location that the client's path does not.
func entersByEnding(r request.Request, l *site.Scope) bool {
	ending, keepsPath := strings.CutPrefix(r.URI, tmpl.Path)
	if !keepsPath || !strings.HasPrefix(ending, "/") || r.Exact {
		return false
	}
	if l.Regex != nil {
		paths := r.Paths()
		matchesSome := tmpl.IsFixed(ending) && r.Patterns.Overlap(paths, l.Regex) && !r.Patterns.Covers(l.Regex, paths)
		return matchesSome && !request.MatchesWithoutEnding(r.Patterns, l.Regex, paths, ending)
	}
	stem, isDirectory := strings.CutSuffix(l.Path, "/")
	return isDirectory && strings.HasPrefix(stem, r.Zone) && r.Pattern.Matches(stem) && !l.AddsSlash()
}

// RemoveRetryAfter keeps the proxy from asking clients to come back in a second, as it does with each 503 of its own.
func (a *Answer) RemoveRetryAfter() {
	if name := request.HeaderName(a.Response, "Retry-After"); a.Status == 503 && a.Response[name] == "" {
		headers := map[string]string{name: ""}
		maps.Copy(headers, a.Response)
		a.Response = headers
	}
}
