package status

import (
	"fmt"
	"slices"
	"time"

	"github.com/rondel-project/rondel/agent/catalog"
)

// tokenNotice is how long before its expiry a token in use gets a warning.
const tokenNotice = 7 * 24 * time.Hour

// tokenWarnings warns of the tokens that clients of this agent use, and that expire soon. It logs
// those that are not among the warnings known.
func (s *Status) tokenWarnings(known []catalog.MemberWarning) (out []catalog.MemberWarning) {
	for _, t := range s.Gate.Expiring(tokenNotice) {
		name, verb := t.ID.String(), "expires"
		if entry, _ := s.Sessions.View().Table.Tokens.Find(t.ID); entry.Name != "" {
			name += fmt.Sprintf(" %q", entry.Name)
		}
		if !time.Now().Before(t.Expires) {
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
