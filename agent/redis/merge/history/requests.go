package history

import (
	"strings"

	"github.com/rondel-project/rondel/agent/store/session"
)

// Effect is what a command at a key's owner means for requests that read the value and write it back.
// A transaction has the greatest effect of its commands.
type Effect int

// The effects.
const (
	Touches  Effect = iota // It changes only the expiry, as a request does that has changed nothing.
	Deletes                // It deletes the key.
	Edits                  // It may change or reveal the value in some other way.
	Fetches                // It returns the value.
	Replaces               // It replaces the value.
)

// isPHPSession reports whether the key has the default prefix of phpredis's session handler, which keeps
// one connection from a request's read to its write.
func isPHPSession(id session.ID) bool {
	return strings.Contains(string(id.In(0)), ":PHPREDIS_SESSION:")
}

// isDjangoSession reports whether the key belongs to Django's session engine "cache", which reads a
// session a second time before it writes, and ignores that value.
func isDjangoSession(id session.ID) bool {
	_, rest, ok := strings.Cut(string(id), "django.contrib.sessions.cache")
	return ok && !strings.HasPrefix(rest, "d_db")
}
