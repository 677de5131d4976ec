package sessions

import (
	"cmp"
	"unicode/utf8"

	"github.com/rondel-project/rondel/agent/store/session"
)

// listQuestion is a filter on its way to another member. JSON replaces the bytes of a string that are not
// UTF-8, so such parts of ids also travel as bytes.
type listQuestion struct {
	session.Filter
	RawPrefix, RawAfter session.ID `json:",omitempty"`
}

func newListQuestion(f session.Filter) listQuestion {
	if utf8.ValidString(f.Prefix) && utf8.ValidString(f.After) {
		return listQuestion{Filter: f}
	}
	return listQuestion{f, session.ID(f.Prefix), session.ID(f.After)}
}

func (q listQuestion) filter() session.Filter {
	q.Prefix, q.After = cmp.Or(string(q.RawPrefix), q.Prefix), cmp.Or(string(q.RawAfter), q.After)
	return q.Filter
}
