package sessions

import (
	"bytes"
	"context"
	"encoding/gob"
	"fmt"
	"strings"
	"time"

	"github.com/rondel-project/rondel/api"
)

// SCS is a store for the session manager of github.com/alexedwards/scs/v2. It implements the
// interfaces Store, CtxStore, IterableStore and IterableCtxStore of that package.
type SCS struct {
	m    *Manager
	name string
}

// SCS returns a store for a session manager of scs. Use both as middleware, this manager first:
//
//	manager.Handler(scsManager.LoadAndSave(mux))
//
// The values are attributes of the request's session, so simultaneous requests can change different
// ones, and the id of the session changes with RenewToken. Several session managers need different
// names.
func (m *Manager) SCS(name string) *SCS { return &SCS{m, name} }

// data is what scs encodes by default.
type data struct {
	Deadline time.Time
	Values   map[string]any
}

// header is the attribute beside the values.
type header struct {
	Token    string
	Deadline time.Time // of scs
	Expires  time.Time // earlier than Deadline if nobody uses the session
}

// tokenID begins the tokens that AllCtx returns, which end with a session's id.
const tokenID = "id:"

// open returns the session of a request, or that of a token from AllCtx, and its header.
func (s *SCS) open(ctx context.Context, token string) (session *Session, h header, err error) {
	if id, ok := strings.CutPrefix(token, tokenID); ok {
		ctx = context.WithValue(ctx, contextKey{}, &Session{m: s.m, ctx: ctx, id: id, begun: true})
	}
	if session, err = Get(ctx); err == nil {
		err = session.Get(s.name, &h)
	}
	return session, h, err
}

// FindCtx returns the data of a token.
func (s *SCS) FindCtx(ctx context.Context, token string) (b []byte, found bool, err error) {
	session, h, err := s.open(ctx, token)
	if err != nil || h.Token != token && !strings.HasPrefix(token, tokenID) || !h.Expires.After(time.Now()) {
		return nil, false, err
	}
	b, err = s.encode(session, h)
	return b, err == nil, err
}

func (s *SCS) encode(session *Session, h header) ([]byte, error) {
	values, err := session.Values(s.name)
	if err != nil {
		return nil, err
	}
	var b bytes.Buffer
	err = gob.NewEncoder(&b).Encode(data{h.Deadline, values})
	return b.Bytes(), err
}

// CommitCtx changes the data of a token. It is saved before the response begins. A new token
// is a new id.
func (s *SCS) CommitCtx(ctx context.Context, token string, b []byte, expiry time.Time) error {
	var now data
	if err := gob.NewDecoder(bytes.NewReader(b)).Decode(&now); err != nil {
		return fmt.Errorf("the session manager has another Codec than the default: %w", err)
	}
	session, h, err := s.open(ctx, token)
	if err != nil {
		return err
	}
	if err := session.SetValues(s.name, now.Values); err != nil {
		return err
	}
	other := strings.HasPrefix(token, tokenID)
	if !other && h.Token != token {
		session.replace()
		h = header{Token: token}
	}
	left := time.Until(expiry)
	session.Keep(left)
	// With an idle time, each request has a new expiry. Requests that follow each other closely share a write.
	if !h.Deadline.Equal(now.Deadline) || expiry.Sub(h.Expires) > min(left/100, time.Second) || h.Expires.After(expiry) {
		if err := session.Set(s.name, header{h.Token, now.Deadline, expiry}); err != nil {
			return err
		}
	}
	if other {
		return session.Save()
	}
	return nil
}

// DeleteCtx removes the data of a token. If nothing else is in the session, it ends.
func (s *SCS) DeleteCtx(ctx context.Context, token string) error {
	session, _, err := s.open(ctx, token)
	if err != nil {
		return err
	}
	session.Delete(s.name)
	if err := session.SetValues(s.name, nil); err != nil {
		return err
	}
	if strings.HasPrefix(token, tokenID) {
		return session.Save()
	}
	return nil
}

// AllCtx returns the data of all sessions. It reads them one by one, and needs an API token or
// access to the agent's unix socket.
func (s *SCS) AllCtx(ctx context.Context) (map[string][]byte, error) {
	all := map[string][]byte{}
	for last := ""; ; {
		var page []api.SessionListEntry
		if err := s.m.ask(ctx, func(ctx context.Context, agent api.Sessions) (err error) {
			page, err = agent.List(ctx, api.SessionList{After: last})
			return err
		}); err != nil {
			return nil, err
		}
		if len(page) == 0 {
			return all, nil
		}
		for _, entry := range page {
			if last = entry.ID; strings.Contains(last, ":") {
				continue // of an application that chooses its ids itself, as Redis clients do
			}
			b, found, err := s.FindCtx(ctx, tokenID+entry.ID)
			if err != nil {
				return nil, err
			}
			if found {
				all[tokenID+entry.ID] = b
			}
		}
	}
}

// Find is FindCtx for a token from All.
func (s *SCS) Find(token string) (b []byte, found bool, err error) {
	return s.FindCtx(context.Background(), token)
}

// Commit is CommitCtx for a token from All.
func (s *SCS) Commit(token string, b []byte, expiry time.Time) error {
	return s.CommitCtx(context.Background(), token, b, expiry)
}

// Delete is DeleteCtx for a token from All.
func (s *SCS) Delete(token string) error { return s.DeleteCtx(context.Background(), token) }

// All is AllCtx without a context.
func (s *SCS) All() (map[string][]byte, error) { return s.AllCtx(context.Background()) }
