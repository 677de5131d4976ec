package site

import (
	"slices"
	"strconv"
	"strings"
)

// A fallback is a try_files or an error_page. It may send a request elsewhere once that has passed the rules of its location.

// Fallbacks returns those that a scope has or inherits, and those of its conditions.
func (s *Scope) Fallbacks() []*Directive {
	lines := slices.Concat(s.Own["try_files"], s.Own["error_page"], s.inheritedPage())
	for _, st := range s.Script.General {
		if st.Body != nil {
			lines = append(lines, st.Body.Own["error_page"]...)
		}
	}
	return lines
}

// lines returns a location's block, with the error page that it inherits.
func (l *Scope) lines() []*Directive { return slices.Concat(l.Directive.Block, l.inheritedPage()) }

// inheritedPage returns the error_page that a scope's missing files get from around it, if there is one.
func (s *Scope) inheritedPage() []*Directive {
	if d := s.LineForMissingFile(); d != nil && d.Name == "error_page" && s.Own["error_page"] == nil {
		return []*Directive{d}
	}
	return nil
}

// LineForMissingFile returns the fallback that says what becomes of a request whose file does not exist, or nil.
func (s *Scope) LineForMissingFile() *Directive {
	tries := s.Own["try_files"]
	if tries == nil && s.HandlerInForce() != nil {
		return nil
	}
	if tries != nil && !slices.Contains(tries[0].Args, "=404") {
		return tries[0]
	}
	return s.ErrorPage(404)
}

// LinesOfFileTest returns a scope's try_files, and the error_page that it gives a missing file to.
func (s *Scope) LinesOfFileTest() []*Directive {
	tries, last := s.Own["try_files"], s.LineForMissingFile()
	if tries == nil || last == nil {
		return tries
	}
	return Unique([]*Directive{tries[0], last})
}

// ErrorPage returns the error_page for a status, or nil.
func (s *Scope) ErrorPage(status int) *Directive {
	for _, d := range s.All("error_page") {
		if slices.Contains(d.Args, strconv.Itoa(status)) {
			return d
		}
	}
	return nil
}

// PageOf returns where an error_page leads, and its "=" with the new status, if it has one.
func PageOf(d *Directive) (target, status string) {
	if d == nil {
		return "", ""
	}
	n := len(d.Args)
	if n > 2 && strings.HasPrefix(d.Args[n-2], "=") {
		status = d.Args[n-2]
	}
	return d.Arg(max(n-1, 0)), status
}

// TakesStatusOfPage reports whether the "=" of an error_page lets the page answer like any other request.
func TakesStatusOfPage(status string) bool { return status == "=" || status == "=200" }

// Replaces reports whether an error_page gives a redirect, or the answer of another location, instead of a status.
func (s *Scope) Replaces(status int) bool {
	target, newStatus := PageOf(s.ErrorPage(status))
	return IsURL(target) || TakesStatusOfPage(newStatus)
}

// RefusesBy reports whether a step of the scope is a return that clients get an error from.
func (s *Scope) RefusesBy(d *Directive) bool {
	status, _ := strconv.Atoi(d.Arg(0)) // otherwise it is a URL
	return d.Name == "return" && status >= 400 && !s.Replaces(status)
}

// OwnFile has the ways to name the request's file in a condition.
var OwnFile = []string{"$request_filename", "$document_root$uri", "$document_root$fastcgi_script_name", "$realpath_root$fastcgi_script_name"}

// SkipsDirectories reports whether a scope sends files, and its try_files goes on to something else if the path names a directory.
func (s *Scope) SkipsDirectories() bool {
	tries := s.Own["try_files"]
	return tries != nil && tries[0].Arg(1) != "$uri/" && s.HandlerInForce() == nil
}
