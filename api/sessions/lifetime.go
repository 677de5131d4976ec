package sessions

import (
	"context"
	"time"

	"github.com/rondel-project/rondel/api"
)

// unlimited is the maximum age of sessions whose application decides when they expire.
const unlimited = 10 * 365 * 24 * time.Hour

// lifetime is how long a session lives without use.
type lifetime struct {
	kept  bool          // Keep was called.
	least time.Duration // The application needs this idle time.
	ttl   time.Duration // The agents have this idle time; zero if it is not known.
}

// Keep raises the session's idle time to at least d when it is saved, as for a user who wants to
// stay logged in. Without Rondel's proxy the cookie lasts as long, and a session that this request
// creates has no maximum age.
func (s *Session) Keep(d time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.life.kept = true
	// Whole minutes, so that times which differ by a moment do not cause a write each.
	s.life.least = max(s.life.least, (min(d, unlimited) + time.Minute - 1).Truncate(time.Minute))
}

// maxAge returns the maximum age of a new session. Zero is the agents' default.
func (s *Session) maxAge() api.Duration {
	if s.life.kept && !s.proxied {
		return api.Duration(unlimited)
	}
	return 0
}

// prolong sends the idle time that Keep has asked for. It never shortens it: other applications
// may use the session too.
func (s *Session) prolong() error {
	if !s.exists || s.life.least <= s.life.ttl {
		return nil
	}
	err := s.m.ask(context.WithoutCancel(s.ctx), func(ctx context.Context, agent api.Sessions) error {
		got, err := agent.Get(ctx, s.id)
		if err != nil {
			return err
		}
		if got.TTL.Std() < s.life.least {
			if _, err := agent.SetTTL(ctx, s.id, s.life.least); err != nil {
				return err
			}
		}
		s.life.ttl = max(got.TTL.Std(), s.life.least)
		return nil
	})
	if isUnknown(err) {
		return ErrEnded
	}
	return err
}
