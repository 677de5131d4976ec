package site

import (
	"path"
	"slices"
	"strconv"
	"strings"
)

// Fallbacks returns the try_files and error_page lines that a scope has or inherits, and those of its conditions.
// They may send a request elsewhere once that has passed the rules of its location.
func (s *Scope) Fallbacks() []*Directive {
	lines := slices.Concat(s.Own["try_files"], s.Own["error_page"], s.inheritedPage())
	for _, st := range s.Script.General {
		if st.Body != nil {
			lines = append(lines, st.Body.Own["error_page"]...)
		}
	}
	return lines
}

// FallsBack reports whether a scope's try_files ends in another path or a named location.
func (s *Scope) FallsBack() bool {
	tries := s.Own["try_files"]
	return tries != nil && !strings.HasPrefix(lastArg(tries[0]), "=")
}

// FallbackPages returns the paths of the files that a server's try_files fall back to. With a zone, such a file keeps its own headers.
func (s *Server) FallbackPages() (paths []string) {
	for _, l := range slices.Concat(s.Locations, s.Regexes) {
		for _, d := range l.Own["try_files"] {
			if last := lastArg(d); path.Ext(last) == ".html" && IsPlain(last) {
				paths = append(paths, last)
			}
		}
	}
	return paths
}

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
	if n := len(d.Args); n > 2 && strings.HasPrefix(d.Args[n-2], "=") {
		status = d.Args[n-2]
	}
	return lastArg(d), status
}

// TakesStatusOfPage reports whether the "=" of an error_page lets the page answer like any other request.
func TakesStatusOfPage(status string) bool { return status == "=" || status == "=200" }

// Replaces reports whether an error_page gives a redirect, or the answer of another location, instead of a status.
func (s *Scope) Replaces(status int) bool {
	target, newStatus := PageOf(s.ErrorPage(status))
	return IsURL(target) || TakesStatusOfPage(newStatus)
}

// OwnFile has the ways to name the request's file in a condition.
var OwnFile = []string{"$request_filename", "$document_root$uri", "$document_root$fastcgi_script_name", "$realpath_root$fastcgi_script_name"}

// SkipsDirectories reports whether a scope sends files, and its try_files goes on to something else if the path names a directory.
func (s *Scope) SkipsDirectories() bool {
	tries := s.Own["try_files"]
	return tries != nil && tries[0].Arg(1) != "$uri/" && s.HandlerInForce() == nil
}
