package nginx

import (
	"cmp"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/command/convert/pattern"
)

// nginx never sends the file at a path that it rewrites, so a rewrite may be all that protects a directory. If the rewrite is left
// out, these files stay hidden. The line has to be for a prefix, because a wider pattern could otherwise hide the whole site.

// hidden stands for the paths of a rewrite that is left out.
type hidden struct {
	d        *directive
	paths    *pattern.Pattern // matches at least those
	location *scope           // that the rewrite stands in, if that is left out too
}

// hiddenBy returns the paths of those steps of a scope that rewrite. around matches at least the paths that reach them, or is nil.
func hiddenBy(patterns *pattern.Comparer, s *scope, steps []*step, around *pattern.Pattern) (list []hidden) {
	for _, st := range steps {
		if st.d.Name != "rewrite" || st.redirectStatus() != 0 || st.isForMissingFiles {
			continue
		}
		paths := st.paths()
		if around != nil && patterns.Covers(paths, around) {
			paths = around
		} else if around != nil {
			paths = cmp.Or(patterns.Both(nil, around, paths), paths)
		}
		l := s.location()
		if hasPrefix(paths) || hasPrefix(l.re) || len(l.prefixAround()) > len("/") && !strings.HasPrefix(l.path, "@") {
			list = append(list, hidden{d: st.d, paths: paths})
		}
	}
	return list
}

func hasPrefix(p *pattern.Pattern) bool { return p != nil && len(p.Lead) > len("/") }

// concerns reports whether the requests that get a location may get the rewrite in nginx.
func (h hidden) concerns(chosen *scope) bool {
	l, sibling := h.location, chosen
	if l == nil || chosen == l.parent {
		return true
	}
	for sibling != nil && sibling.parent != l.parent {
		sibling = sibling.parent
	}
	switch {
	case sibling == nil: // nginx tries an inner expression before those of the blocks around it
		return chosen.re != nil && hasPrefix(h.paths) && strings.HasPrefix(l.prefixAround(), chosen.prefixAround())
	case sibling.re != nil:
		return sibling.d.Index > l.d.Index
	}
	return !sibling.noRegex && !chosen.exact && chosen.re == nil
}

// hideFiles denies the requests for which one of the answers may send a file at a hidden path.
func hideFiles(r request, list []hidden, answers []answer) []answer {
	if r.isTrial {
		return answers
	}
	for _, h := range list {
		var changed []answer
		for _, a := range answers {
			if sendsHidden(r, h, a) {
				denial := a.denied(h.d, "those for the files at the paths that this line may rewrite, because nginx does not send them: add a route for those that should be public")
				if denial.Hint += "-hidden"; r.uri == vPath && !r.exact {
					denial.Pattern = cmp.Or(r.patterns.Both(r.zonePaths(), a.Pattern, h.paths), a.Pattern)
				}
				changed = append(changed, denial)
			}
			changed = append(changed, a)
		}
		answers = changed
	}
	return answers
}

// sendsHidden reports whether an answer may send the file at one of the hidden paths.
func sendsHidden(r request, h hidden, a answer) bool {
	if a.Status != 0 || !slices.ContainsFunc(a.files, candidate.hasPath) {
		return false
	}
	if r.uri != vPath { // an earlier line has given them another path
		return a.uri == r.uri && h.location == nil && !r.isIndex && r.patterns.Overlap(h.paths, r.paths())
	}
	paths := a.Pattern
	if r.exact {
		paths = pattern.Exact(r.zone)
	}
	return !a.isRewritten && h.concerns(a.first) && r.patterns.Overlap(r.zonePaths(), paths, h.paths)
}

// hasPath reports whether a candidate depends on the request's path.
func (f candidate) hasPath() bool { return !isFixed(f.path) }
