package nginx

import (
	"fmt"
	"maps"
	"slices"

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
	switch target := second.from.location(); {
	case !slices.ContainsFunc(second.files, candidate.isFile):
	case a.from.handlerInForce() != nil: // these are its first files
		a.headers, a.MaxAge = second.headers, second.MaxAge
	case maps.Equal(a.headers, second.headers) && a.MaxAge == second.MaxAge:
	case second.Service == "" && target.lendsHeaders() && second.dir == a.dir:
		// The file gets the headers of its own route, on top of these.
		target.removes = append([]string{}, unique(slices.Concat(target.removes, slices.Sorted(maps.Keys(a.headers))))...)
	default:
		a.Notes = append(a.Notes, mixed)
	}
	return a
}

// lendsHeaders reports whether a location's route is exact or has a pattern. Only such a route gives its files headers when another one sends them.
func (s *scope) lendsHeaders() bool {
	isPrefix := func(h pattern.Head) bool { return h.Open }
	return s.exact || s.re != nil && (!isSpread(s.re) || !slices.ContainsFunc(s.re.Heads, isPrefix))
}

func (f candidate) isFile() bool { return !f.isScript }

// removeHeaders lets a route take back the headers of the routes whose index or fallback its file is.
func (a *answer) removeHeaders() {
	if a.Status != 0 || a.from.location().removes == nil {
		return
	}
	a.headers, a.LendsHeaders = maps.Clone(a.headers), true
	for _, name := range a.from.location().removes {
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
		if value != "" { // a header that is only removed does not concern files
			a.takeBack(own, name)
		}
	}
	maps.DeleteFunc(own, func(name, value string) bool {
		other, isSet := a.Response[name]
		return isSet && other == value
	})
	a.FileHeaders = own
	a.Notes = slices.Concat(a.Notes, a.lostOnErrors(), a.lostOnLimit())
}

// lostOnLimit reports a header of the service's location that the route's 413 lacks, because that gets the headers of files.
func (a *answer) lostOnLimit() []draft.Note {
	for _, d := range a.first.all("add_header") {
		if value, isSet := a.FileHeaders[headerName(a.FileHeaders, d.Arg(0))]; isSet && value == "" && d.Arg(2) == "always" && a.MaxBody != "" {
			return []draft.Note{note(d, "the error for a body that is too large lacks this header: give the location of the files the same line")}
		}
	}
	return nil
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
