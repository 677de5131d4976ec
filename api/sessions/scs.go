package sessions

import (
	"bytes"
	"cmp"
	"context"
	"encoding/gob"
	"encoding/json"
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
// The values are attributes, and the first middleware remembers which ones a request has read. So simultaneous
// requests can change different ones. Several session managers need different names.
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

// open returns the session of a token, and its header.
func (s *SCS) open(ctx context.Context, token string) (session *Session, h header, err error) {
	v, ok := ctx.Value(contextKey{}).(*visit)
	if !ok || v.m != s.m {
		v = &visit{m: s.m, ctx: ctx}
	}
	// The header of an unbound session has the token of its owner.
	old := unbound{cmp.Or(v.issued, v.sent), func(old *api.Session) bool {
		var h header
		return json.Unmarshal(old.Attributes[s.name], &h) == nil && h.Token == token
	}}
	if session, err = v.open(s.name, &Session{visit: v, token: token, chosen: true}).load(old); err == nil {
		err = session.Get(s.name, &h)
	}
	return session, h, err
}

// FindCtx returns the data of a token.
func (s *SCS) FindCtx(ctx context.Context, token string) (b []byte, found bool, err error) {
	session, h, err := s.open(ctx, token)
	if err != nil || !h.Expires.After(time.Now()) {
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

// CommitCtx changes the data of a token. It fails with [ErrEnded] if that was deleted.
func (s *SCS) CommitCtx(ctx context.Context, token string, b []byte, expiry time.Time) error {
	var now data
	if err := gob.NewDecoder(bytes.NewReader(b)).Decode(&now); err != nil {
		return fmt.Errorf("the session manager has another Codec than the default: %w", err)
	}
	session, h, err := s.open(ctx, token)
	if err != nil {
		return err
	}
	left := time.Until(expiry)
	session.Keep(left)
	// With an idle time, each request has a new expiry. Requests that follow each other closely share a write.
	if !h.Deadline.Equal(now.Deadline) || expiry.Sub(h.Expires) > min(left/100, time.Second) || h.Expires.After(expiry) {
		if err := session.Set(s.name, header{token, now.Deadline, expiry}); err != nil {
			return err
		}
	}
	if err := session.SetValues(s.name, now.Values); err != nil {
		return err
	}
	return session.Save()
}

// DeleteCtx ends the session of a token.
func (s *SCS) DeleteCtx(ctx context.Context, token string) error {
	session, _, err := s.open(ctx, token)
	if err != nil {
		return err
	}
	session.End()
	return session.Save()
}

// AllCtx returns the data of all sessions of the site. It reads them one by one, and needs an API token or
// access to the agent's unix socket.
func (s *SCS) AllCtx(ctx context.Context) (map[string][]byte, error) {
	ctx = context.WithValue(ctx, contextKey{}, nil) // the request need not remember them
	all := map[string][]byte{}
	for last := ""; ; {
		var page []api.SessionListEntry
		if err := s.m.ask(ctx, func(ctx context.Context, agent api.Sessions) (err error) {
			page, err = agent.List(ctx, api.SessionList{Prefix: s.m.prefix, After: last})
			return err
		}); err != nil {
			return nil, err
		}
		if len(page) == 0 {
			return all, nil
		}
		for _, entry := range page {
			last = entry.ID
			token := strings.TrimPrefix(last, s.m.prefix)
			b, found, err := s.FindCtx(ctx, token)
			if err != nil {
				return nil, err
			}
			if found {
				all[token] = b
			}
		}
	}
}

// Find is FindCtx without a context.
func (s *SCS) Find(token string) (b []byte, found bool, err error) {
	return s.FindCtx(context.Background(), token)
}

// Commit is CommitCtx without a context.
func (s *SCS) Commit(token string, b []byte, expiry time.Time) error {
	return s.CommitCtx(context.Background(), token, b, expiry)
}

// Delete is DeleteCtx without a context.
func (s *SCS) Delete(token string) error { return s.DeleteCtx(context.Background(), token) }

// All is AllCtx without a context.
func (s *SCS) All() (map[string][]byte, error) { return s.AllCtx(context.Background()) }
