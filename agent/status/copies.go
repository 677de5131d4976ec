package status

import (
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/rondel-project/rondel/agent/catalog"
	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/ring"
)

// logAfter is how long copies have to be missing until the log says so: a restart of a
// member is no reason.
const logAfter = 10 * time.Second

// missingCopies records since when the sessions of this member lack copies.
type missingCopies struct {
	log hclog.Logger
	at  map[member.Number]shortage // by the member whose copies are missing
}

type shortage struct {
	since  time.Time
	logged bool
}

// update takes the number of sessions that lack the copy of each member now.
func (c *missingCopies) update(sessions map[member.Number]int, t *ring.Table, now time.Time) (out []catalog.MissingCopies) {
	next := map[member.Number]shortage{}
	for i := range t.Members {
		m := &t.Members[i]
		s, short := c.at[m.Num]
		n := sessions[m.Num]
		if n == 0 {
			if s.logged {
				c.log.Info("sessions here have their copies at a member again", "member", m.Name, "after", now.Sub(s.since).Round(time.Second))
			}
			continue
		}
		if !short {
			s.since = now
		}
		if !s.logged && now.Sub(s.since) >= logAfter {
			s.logged = true
			c.log.Warn("sessions here lack their copies at a member", "member", m.Name, "state", m.State, "sessions", n)
		}
		next[m.Num] = s
		out = append(out, catalog.MissingCopies{Member: m.Num, Sessions: n, Since: s.since.Unix()})
	}
	c.at = next
	return out
}
