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
	// TallyAll stands for a Tally of all databases.
	TallyAll bool `json:",omitempty"`
}

func newListQuestion(f session.Filter) listQuestion {
	q := listQuestion{Filter: f}
	if !utf8.ValidString(f.Prefix) || !utf8.ValidString(f.After) {
		q.RawPrefix, q.RawAfter = session.ID(f.Prefix), session.ID(f.After)
	}
	if f.Tally && f.Prefix == session.KeyPrefix {
		q.Tally, q.TallyAll = false, true
	}
	return q
}

func (q listQuestion) filter() session.Filter {
	q.Prefix, q.After = cmp.Or(string(q.RawPrefix), q.Prefix), cmp.Or(string(q.RawAfter), q.After)
	q.Tally = q.Tally || q.TallyAll
	return q.Filter
}
