package route

import "github.com/rondel-project/rondel/agent/internal/option"

// IsMainScript reports whether a cleaned path begins with the script that gets all other requests.
func (r *Route) IsMainScript(path string) bool { return covers(r.mainScript(""), []byte(path)) }

// GuardsOf returns the routes that restrict a path to which r has rewritten a request, in any reading, and
// the paths about which their servers have to decide.
func (s Site[T]) GuardsOf(path []byte, r *Route) ([]T, []Alias[T]) {
	if !s.table.restricts {
		return nil, nil
	}
	search := guardSearch[T]{Site: s, chosen: &entry[T]{traits: &traits[T]{route: r}, script: r.mainScript("")}, rewritten: true}
	search.readAll("", path)
	return search.found, search.aliases
}

func (r *Route) checkRewrite(report option.Report, at string, captures int) {
	switch {
	case r.Rewrite == "":
	case !isTarget(r.Rewrite):
		report(at, r.Rewrite, `must be a path, in which {rest} may stand for what follows the route's path, {path} for all of it and {1} for a capture, as in "/doku.php?id={rest}"; for a redirect, use respond`)
	case lacksCapture(r.Rewrite, captures) != "":
		report(at, r.Rewrite, lacksCapture(r.Rewrite, captures))
	case r.StripPrefix:
		report(at, r.Rewrite, "cannot be used with strip_prefix: {rest} already lacks the prefix")
	case r.Respond.Status != 0:
		report(at, r.Rewrite, "has no effect, because respond answers all requests of the route")
	}
}
