package nginx

import (
	"slices"
	"strings"

	"github.com/rondel-project/rondel/command/convert/draft"
)

// A fallback is a try_files or an error_page. It may send a request elsewhere once that has passed the rules of its location.

// fallbacks returns those that a scope has or inherits, and those of its conditions.
func (s *scope) fallbacks() []*directive {
	lines := slices.Concat(s.own["try_files"], s.own["error_page"], s.inheritedPage())
	for _, st := range s.script.general {
		if st.body != nil {
			lines = append(lines, st.body.own["error_page"]...)
		}
	}
	return lines
}

// lines returns a location's block, with the error page that it inherits.
func (l *scope) lines() []*directive { return slices.Concat(l.d.Block, l.inheritedPage()) }

// inheritedPage returns the error_page that a scope's missing files get from around it, if there is one.
func (s *scope) inheritedPage() []*directive {
	if d := s.lineForMissingFile(); d != nil && d.Name == "error_page" && s.own["error_page"] == nil {
		return []*directive{d}
	}
	return nil
}

// lineForMissingFile returns the fallback that says what becomes of a request whose file does not exist, or nil.
func (s *scope) lineForMissingFile() *directive {
	tries := s.own["try_files"]
	if tries == nil && s.handlerInForce() != nil {
		return nil
	}
	if tries != nil && !slices.Contains(tries[0].Args, "=404") {
		return tries[0]
	}
	return s.errorPage(404)
}

// linesOfFileTest returns a scope's try_files, and the error_page that it gives a missing file to.
func (s *scope) linesOfFileTest() []*directive {
	tries, last := s.own["try_files"], s.lineForMissingFile()
	if tries == nil || last == nil {
		return tries
	}
	return unique([]*directive{tries[0], last})
}

// checkLastFallback is for a fallback that leads to itself if its file is missing. It adds a note if the root lacks that file now.
func checkLastFallback(d *directive, a answer) answer {
	if len(a.files) == 1 && a.files[0].isFile() && isFixed(a.files[0].path) && isDirectory(a.dir) && !isRegular(a.files[0].path) {
		a.Notes = append(a.Notes, note(d, a.files[0].path+" is missing, so requests for it get 404, where nginx fails with 500: create the file, or end the line with =404"))
	}
	return a
}

// checkShortenedFallback points out a fallback such as "/app/index.php?$args" in "location /app". Its author means the script
// in the alias, but nginx removes the prefix from a fallback that has a variable.
func checkShortenedFallback(d *directive, l *scope, last string) []draft.Note {
	rest, isShortened := strings.CutPrefix(last, l.path)
	if !isShortened || l.path == "/" || strings.HasPrefix(rest, l.path) {
		return nil
	}
	return []draft.Note{remark(d, "as in nginx, the fallback is "+rest+", because the alias removes "+l.path+" from it: to keep the prefix, end the line with a named location that rewrites to that path")}
}

// checkRootOfFallback reports a fallback that is left out, because it needs another root than the scripts of the first answer.
func (r request) checkRootOfFallback(d *directive, first, fallback answer) []draft.Note {
	const problem, remedy = "a missing file gets 404, because a route has one root for scripts", "name a fallback within this location"
	switch outside := first.fileOutside(fallback); {
	case fallback.Status != 0:
	case first.Scripts != nil && fallback.Scripts != nil && first.base != fallback.base: // the route would look for its own scripts there
		return []draft.Note{note(d, problem+", and the fallback's is "+fallback.base+": "+r.orMountedForm(remedy))}
	case outside != "":
		return []draft.Note{note(d, problem+" and files, and "+outside+" is outside of "+first.dir+": "+remedy)}
	}
	return nil
}

// fileOutside returns the directory of a fallback's file that an answer cannot send, or "". A wider root would keep the
// answer's own directories from running their index.
func (a answer) fileOutside(fallback answer) string {
	if fallback.Service != "" || !slices.ContainsFunc(a.Scripts, isInEveryDirectory) || !slices.ContainsFunc(a.files, candidate.isDirectory) {
		return ""
	}
	for _, f := range fallback.files {
		if !f.isSource() && !strings.HasPrefix(fixedDir(f.path)+"/", strings.TrimSuffix(a.dir, "/")+"/") {
			return fixedDir(f.path) + "/"
		}
	}
	return ""
}
