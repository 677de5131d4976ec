package status

import (
	"fmt"
	"slices"
	"time"

	"github.com/rondel-project/rondel/agent/auth/token"
	"github.com/rondel-project/rondel/agent/catalog"
)

const (
	// tokenNotice is how long before its expiry a token in use gets a warning.
	tokenNotice = 7 * 24 * time.Hour
	// shortLife is the most that a token for one job has left at its first use. Tokens do not say when
	// they were created.
	shortLife = 24 * time.Hour
)

// notices has the time from which each expiring token gets a warning.
type notices map[token.ID]time.Time

// due returns the expiring tokens that get a warning: short-lived ones only in their last quarter.
func (n *notices) due(expiring []token.Token, now time.Time) (out []token.Token) {
	next := notices{}
	for _, t := range expiring {
		from, known := (*n)[t.ID]
		if left := t.Expires.Sub(now); !known && left > 0 && left <= shortLife {
			from = t.Expires.Add(-left / 4)
		}
		if next[t.ID] = from; !now.Before(from) {
			out = append(out, t)
		}
	}
	*n = next
	return out
}

// tokenWarnings warns of the tokens that clients of this agent use, and that expire soon. It logs
// those that are not among the warnings known.
func (s *Status) tokenWarnings(n *notices, known []catalog.MemberWarning) (out []catalog.MemberWarning) {
	for _, t := range n.due(s.Gate.Expiring(tokenNotice), s.Gate.Now()) {
		name, verb := t.ID.String(), "expires"
		if entry, _ := s.Sessions.View().Table.Tokens.Find(t.ID); entry.Name != "" {
			name += fmt.Sprintf(" %q", entry.Name)
		}
		if !s.Gate.Now().Before(t.Expires) {
			verb = "expired"
		}
		w := catalog.MemberWarning{Text: fmt.Sprintf("Token %s is in use and %s at %s: give its clients a new one from `rondel token create -role=%s`, then revoke it",
			name, verb, t.Expires.UTC().Format(time.RFC3339), t.Role)}
		if !slices.Contains(known, w) {
			s.Log.Warn("a token in use expires soon or has expired", "id", t.ID.String(), "at", t.Expires.UTC())
		}
		out = append(out, w)
	}
	return out
}
