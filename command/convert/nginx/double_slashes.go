package nginx

import (
	"regexp"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/command/convert/draft"
)

// denyDoubleSlashes rejects the paths with two slashes in a row if "merge_slashes off" lets a rule look for them. A route
// reads them as one. The default server's directive counts too, since nginx reads the path before the host.
func (r request) denyDoubleSlashes() []answer {
	for _, s := range []*server{r.listener.fallback, r.server} {
		if d := s.last("merge_slashes"); d.Arg(0) == "off" && guardsDoubleSlashes(r.server.d.Block) {
			r.when = r.when.With(draft.Target, draft.List{`~^[^?]*(/|%2[Ff]){2}`})
			a := r.deny(d, "their paths have two slashes in a row, for which a rule looks: write that rule as a test of the target in when.raw")
			a.At, a.Cites, a.Hint = place(d), nil, "two-slashes"
			return []answer{a}
		}
	}
	return nil
}

// namesTwoSlashes finds them in a path, and in an expression such as \/\/, /{2} or [/][/].
var namesTwoSlashes = regexp.MustCompile(`/\]?(\[?\\?/|\{)`)

func guardsDoubleSlashes(block []*directive) bool {
	return slices.ContainsFunc(block, func(d *directive) bool {
		testsPath := d.Name == "location" || d.Name == "if" && isPresentPath(nameOf(d.Arg(0)))
		return testsPath && namesTwoSlashes.MatchString(strings.Join(d.Args, " ")) && mayReject(d.Block) || guardsDoubleSlashes(d.Block)
	})
}
