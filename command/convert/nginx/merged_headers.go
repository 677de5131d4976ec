package nginx

import (
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/command/convert/draft"
	"github.com/rondel-project/rondel/command/convert/pattern"
)

// One route answers for a location, its index and its fallback, and nginx may give each of them other headers.

// mergeHeaders adds the headers of the answer that a route's index or fallback has.
func mergeHeaders(d *directive, a, second answer) answer {
	mixed := note(d, fmt.Sprintf("the headers of this location and of line %d are not kept apart: give both the same add_header and expires lines", second.At.Line))
	if second.serviceHeaders != nil {
		if a.serviceHeaders != nil && !maps.Equal(a.serviceHeaders, second.serviceHeaders) {
			a.Notes = append(a.Notes, mixed)
		}
		a.serviceHeaders = second.serviceHeaders
	}
	switch lender, lends := second.lender(); {
	case !slices.ContainsFunc(second.files, candidate.isFile):
	case a.from.handlerInForce() != nil: // these are its first files
		a.headers, a.MaxAge = second.headers, second.MaxAge
	case a.sendsOnly(second) && firstLostHeader(second.from, a.from) == nil && firstLostHeader(a.from, second.from) == nil:
		a.headers, a.MaxAge = second.headers, second.MaxAge
	case maps.Equal(a.headers, second.headers) && a.MaxAge == second.MaxAge:
		// The file gets the Cache-Control of its own route, so that route must not leave it to the proxy's section.
		if lends && a.headers["Cache-Control"] != "" {
			a.found.addLender(lender)
		}
	case lends && second.dir == a.dir:
		if header := firstLostHeader(second.from, a.from); header != nil && a.Service == "" {
			a.Notes = append(a.Notes, note(d, fmt.Sprintf("the error for a POST lacks %s of line %d: add it to this location", header.Arg(0), header.Line)))
		}
		// The file gets the headers of its own route, on top of these.
		a.found.addLender(lender, slices.Sorted(maps.Keys(a.headers))...)
	default:
		a.Notes = append(a.Notes, mixed)
	}
	return a
}

// sendsOnly reports whether an answer is for one directory, and sends no other file than that of an index.
func (a answer) sendsOnly(index answer) bool {
	names, _ := a.from.indexes()
	isForDirectory := a.exact && a.uri == vPath && strings.HasSuffix(a.zone, "/")
	return isForDirectory && a.from.own["try_files"] == nil && len(names) == 1 && index.uri == a.zone+names[0]
}

// lender stands for the routes that give a file their headers when another route sends it: those of a location, or of one path.
type lender struct {
	location *scope
	path     string
}

// lender returns the routes for the file of an answer. It reports whether they are exact or have a pattern, since others lend no headers.
// Nor do they if a candidate has another path, and so other routes.
func (a answer) lender() (lender, bool) {
	isOther := func(name string) bool { return name != "$uri" && name != "$uri/" && name != a.uri }
	if tries := a.from.own["try_files"]; tries != nil && slices.ContainsFunc(testedNames(tries[0]), isOther) {
		return lender{}, false
	}
	l, isPrefix := a.from.location(), func(h pattern.Head) bool { return h.Open }
	if l.exact || l.re != nil && (!isSpread(l.re) || !slices.ContainsFunc(l.re.Heads, isPrefix)) {
		return lender{location: l}, true
	}
	return lender{path: a.uri}, a.found.hasZone(a.uri)
}

// fallbackPages returns the paths of the files that a server's try_files fall back to. With a zone, such a file keeps its own headers.
func (s *server) fallbackPages() (paths []string) {
	for _, l := range slices.Concat(s.locations, s.regexes) {
		for _, d := range l.own["try_files"] {
			if last := d.Arg(max(len(d.Args)-1, 0)); path.Ext(last) == ".html" && isPlain(last) {
				paths = append(paths, last)
			}
		}
	}
	return paths
}

func (f candidate) isFile() bool { return !f.isScript }

// removeHeaders lets a route take back the headers of the routes whose index or fallback its file is.
func (a *answer) removeHeaders() {
	names, lends := a.found.lenders[lender{location: a.from.location()}]
	if !lends && a.exact {
		names, lends = a.found.lenders[lender{path: a.zone}]
	}
	if a.Status != 0 || !lends {
		return
	}
	a.headers, a.LendsHeaders = maps.Clone(a.headers), true
	for _, name := range names {
		a.takeBack(a.headers, name)
	}
}

// takeBack removes a header from files, unless it is one of their own.
func (a *answer) takeBack(headers map[string]string, name string) {
	if name = headerName(headers, name); name == "Cache-Control" && a.MaxAge != "" {
		headers[name], a.MaxAge = cacheControl(a.MaxAge), ""
	} else if headers[name] == "" {
		headers[name] = ""
	}
}

// renderHeaders gives a route the headers of its service, if it has one, and its files those that differ.
func (a *answer) renderHeaders() {
	if a.Service == "" || a.serviceHeaders == nil {
		a.Response = a.headers
		return
	}
	own := maps.Clone(a.headers)
	a.Response = a.serviceHeaders
	if !slices.ContainsFunc(a.files, candidate.isFile) {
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

// lostOnErrors reports a header that nginx also sends with errors, and the route only with its files.
func (a *answer) lostOnErrors() []draft.Note {
	if a.endsAtService && (draft.Guards{}).Include(a.Guards) { // its only own error is 413, which gets the headers of files
		return nil
	}
	for _, d := range a.from.all("add_header") {
		if d.Arg(2) == "always" && a.FileHeaders[headerName(a.FileHeaders, d.Arg(0))] != "" {
			return []draft.Note{note(d, "only files get this header, and errors do not: give the application's location the same line")}
		}
	}
	return nil
}

// lostHeaders returns the names of the headers that nginx sends with another location's error, and the route does not.
func lostHeaders(a, failure answer) []string {
	sent := a.headers
	if a.serviceHeaders != nil {
		sent = a.serviceHeaders
	}
	return slices.DeleteFunc(slices.Sorted(maps.Keys(failure.headers)), func(name string) bool {
		return sent[name] == failure.headers[name] || failure.from == a.from
	})
}

// checkHeadersByQuery reports headers that depend on the query, for a file or script that requests reach with a new one.
// The proxy gives it the headers of its own route, which reads the query that the client has sent.
func checkHeadersByQuery(r request) []draft.Note {
	l := r.scope.location()
	if r.query == vQuery || !r.relocated || !slices.ContainsFunc(r.site.inputsOfHeaders(l), isOfQuery) {
		return nil
	}
	return []draft.Note{note(r.cause, fmt.Sprintf("the headers of line %d follow the client's query, where nginx reads the new one: pass the query on unchanged, or let the application set them", l.d.Line))}
}

// inputsOfHeaders returns the variables that a location's headers depend on, also by way of map, set and if.
func (all *Site) inputsOfHeaders(l *scope) []string {
	names := all.variablesIn(strings.Join(l.headerTexts(), " "))
	for _, st := range slices.Backward(slices.Concat(l.server.script.general, l.script.general)) {
		for _, d := range append([]*directive{st.d}, st.d.Block...) {
			if d.Name == "add_header" || d.Name == "expires" || d.Name == "set" && slices.Contains(names, nameOf(d.Arg(0))) {
				names = unique(append(names, all.variablesIn(st.d.Arg(0)+" "+strings.Join(d.Args, " "))...))
			}
		}
	}
	return names
}
