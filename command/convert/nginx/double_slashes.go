package nginx

import "github.com/rondel-project/rondel/command/convert/draft"

// denyDoubleSlashes rejects the paths with two slashes in a row if "merge_slashes off" lets a server's rules see them. A route
// reads them as one. The default server's directive counts too, since nginx reads the path before the host.
func (r request) denyDoubleSlashes() []answer {
	for _, s := range []*server{r.listener.fallback, r.server} {
		if d := s.last("merge_slashes"); d.Arg(0) == "off" && r.server.isGuarded() {
			r.when = r.when.With(draft.Target, draft.List{`~^[^?]*(/|%2[Ff]){2}`})
			a := r.deny(d, "their paths have two slashes in a row, which could avoid a rule: remove this route if the rules may read them as one")
			a.At, a.Cites, a.Hint = place(d), nil, "two-slashes"
			return []answer{a}
		}
	}
	return nil
}
