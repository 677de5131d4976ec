package sessions

import (
	"cmp"
	"errors"
	"unicode/utf8"

	"github.com/rondel-project/rondel/agent/internal/fault"
	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/store/session"
)

// listQuestion is a filter on its way to another member. JSON replaces the bytes of a string that are not
// UTF-8, so such parts of ids also travel as bytes.
type listQuestion struct {
	session.Filter
	RawPrefix, RawAfter session.ID `json:",omitempty"`
}

var errBinaryFilter = fault.New(fault.ErrConflict, errors.New("listing from a key whose name is not UTF-8 needs all agents to be upgraded"))

func newListQuestion(f session.Filter, t *ring.Table) (listQuestion, error) {
	if utf8.ValidString(f.Prefix) && utf8.ValidString(f.After) {
		return listQuestion{Filter: f}, nil
	}
	if !t.Speaks(member.Protocol3) {
		return listQuestion{}, errBinaryFilter
	}
	return listQuestion{f, session.ID(f.Prefix), session.ID(f.After)}, nil
}

func (q listQuestion) filter() session.Filter {
	q.Prefix, q.After = cmp.Or(string(q.RawPrefix), q.Prefix), cmp.Or(string(q.RawAfter), q.After)
	return q.Filter
}
