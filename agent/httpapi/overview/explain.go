package overview

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/rondel-project/rondel/api"
)

// Explain adds the sentences to the explanation of a session.
func Explain(s *api.SessionExplanation) {
	copies, owner := 0, s.Owner+" serves this session"
	for _, c := range s.Copies {
		switch {
		case c.State == "ended" && c.Member == s.Owner:
			s.Summary = "The session has ended"
		case c.State == "missing" && c.Member == s.Owner && s.Last != nil:
			s.Summary = "The proxy knows this user, but the application has written nothing to the session; if it has its own cookie, paste the whole Cookie header"
		case c.State == "missing" && c.Member == s.Owner:
			s.Summary = "There is no session with this id; if the application uses Redis, paste its whole key"
		case c.State == "silent" && c.Member == s.Owner:
			owner = s.Owner + " should serve this session, but does not respond"
		case c.State == "copy":
			copies++
		}
	}
	if s.Summary == "" {
		s.Summary = fmt.Sprintf("%s; %s %s", owner, count(copies, "other machine"), either(copies == 1, "has a copy", "have copies"))
	}
	if r := s.Last; r != nil {
		r.Text = fmt.Sprintf("%s sent it to %s on %s, %s", r.Proxy, r.Instance, r.Member, cmp.Or(reasons[r.Chosen], "chosen by "+strings.ReplaceAll(r.Chosen, "_", " ")))
	}
}

// reasons are those of the access log, in words.
var reasons = map[string]string{
	"bound":       "where its user was before",
	"learned":     "where the application's own cookie belongs",
	"owner":       "on the machine that serves the session",
	"successor":   "on a machine that has a copy of the session",
	"session":     "which follows from the session's id",
	"moved":       "as users are being evened out",
	"queue":       "which was the first with room",
	"backup":      "as no other was available",
	"here":        "on the machine that the browser has asked",
	"last_resort": "though it had just failed, as all others had",
}
