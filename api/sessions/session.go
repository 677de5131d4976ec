package sessions

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"sync"

	"github.com/rondel-project/rondel/api"
)

// ErrEnded means that the session ended while the request ran: another request has ended it or
// given it a new id, or its time is over. The request's changes are lost.
var ErrEnded = errors.New("the session has ended or has a new id since this request began; repeat the request")

// errBegun means that the browser cannot get a new id any more: the response has begun.
var errBegun = errors.New("the session needs a new id, but the response has begun: create sessions and call Rotate before the first byte")

// Session is the session of one request. Its attributes are JSON values, which applications in
// other languages can read. All methods can be called by several goroutines.
type Session struct {
	m       *Manager
	ctx     context.Context // of the request
	request string          // its Rondel-Request-Id; "" without the proxy
	sent    string          // the id that the browser has
	proxied bool            // Rondel's proxy keeps the id, and has issued it

	mu     sync.Mutex // guards what follows
	loaded bool
	err    error  // of loading
	id     string // "": a new session needs one
	exists bool   // the agents have a session with this id
	writes int    // number of changes sent

	saved  map[string]json.RawMessage // as the agents have them
	values map[string]json.RawMessage // as the application has them

	life lifetime

	ends    bool // End was called
	rotates bool // Rotate was called
	begun   bool // the response has begun
	failed  bool // the application knows that the last save failed
}

type contextKey struct{}

// Get returns the session of a request that has passed through [Manager.Handler]. The first call
// reads it from an agent. A session that does not exist yet is empty.
func Get(ctx context.Context) (*Session, error) {
	s, _ := ctx.Value(contextKey{}).(*Session)
	if s == nil {
		return nil, errors.New("this request has no session: use Manager.Handler as middleware")
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.loaded {
		s.loaded, s.err = true, s.load()
	}
	if s.err != nil {
		return nil, s.err
	}
	return s, nil
}

func (s *Session) load() error {
	s.values = map[string]json.RawMessage{}
	if s.id == "" {
		return nil
	}
	var got *api.Session
	err := s.m.ask(s.ctx, func(ctx context.Context, agent api.Sessions) (err error) {
		got, err = agent.Get(ctx, s.id, api.WithTouch())
		return err
	})
	switch {
	case err == nil:
		s.exists, s.saved = true, got.Attributes
		s.life.ttl = got.TTL.Std()
		maps.Copy(s.values, got.Attributes)
	case !isUnknown(err):
		return err
	case !s.proxied:
		s.id = "" // anybody can write a cookie
	}
	return nil
}

func isUnknown(err error) bool { return api.HasCode(err, api.CodeUnknownSession) }

// ID returns the session's id, or "" if there is no session yet. Whoever knows the id can use the
// session: do not log it.
func (s *Session) ID() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.exists {
		return ""
	}
	return s.id
}

// Get decodes an attribute into the variable that value points to. If there is no such attribute,
// the variable keeps its value.
func (s *Session) Get(name string, value any) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	text, ok := s.values[name]
	if !ok {
		return nil
	}
	if err := json.Unmarshal(text, value); err != nil {
		return fmt.Errorf("read the session's attribute %q: %w", name, err)
	}
	return nil
}

// Set changes an attribute to the JSON text of value. Nil removes it.
func (s *Session) Set(name string, value any) error {
	text, err := json.Marshal(value)
	if err != nil {
		return fmt.Errorf("change the session's attribute %q: %w", name, err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if string(text) == "null" {
		delete(s.values, name)
	} else {
		s.values[name] = text
	}
	return nil
}

// Delete removes an attribute.
func (s *Session) Delete(name string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.values, name)
}

// Rotate gives the session a new id when it is saved; the contents stay. Call it when a user logs
// in, so that nobody who knows the old id is logged in too.
func (s *Session) Rotate() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.rotates = true
}

// End removes all attributes, and ends the session when it is saved. Call it when a user logs out.
// Attributes that are set afterwards belong to a new session.
func (s *Session) End() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.ends = true
	clear(s.values)
}

// replace is Rotate for a session whose contents were removed to be set again.
func (s *Session) replace() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.rotates, s.ends = true, false
}

// Increment adds to a number at once and returns the sum. Other requests can do the same at the
// same time, and a repetition of this request by Rondel's proxy does not add again. A missing
// attribute counts as 0.
func (s *Session) Increment(name string, by int64) (int64, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.save(); err != nil {
		return 0, err
	}
	m, err := s.change(func(ctx context.Context, agent api.Sessions, once api.Option) (*api.Mutation, error) {
		return agent.Incr(ctx, s.id, name, by, once)
	})
	if err != nil {
		return 0, err
	}
	s.setSaved(name, json.RawMessage(m.Value))
	return m.Value.Int64()
}

// Append appends to a list at once, with the same promises as [Session.Increment]. A missing
// attribute counts as an empty list.
func (s *Session) Append(name string, value any) error {
	text, err := json.Marshal(value)
	if err != nil {
		return fmt.Errorf("append to the session's attribute %q: %w", name, err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.save(); err != nil {
		return err
	}
	if _, err = s.change(func(ctx context.Context, agent api.Sessions, once api.Option) (*api.Mutation, error) {
		return agent.Append(ctx, s.id, name, json.RawMessage(text), once)
	}); err != nil {
		return err
	}
	var list []json.RawMessage
	if old, ok := s.values[name]; ok {
		if err := json.Unmarshal(old, &list); err != nil {
			return err
		}
	}
	if text, err = json.Marshal(append(list, text)); err != nil {
		return err
	}
	s.setSaved(name, text)
	return nil
}

// setSaved records an attribute that the agents have changed.
func (s *Session) setSaved(name string, text json.RawMessage) {
	if s.saved == nil {
		s.saved = map[string]json.RawMessage{}
	}
	s.saved[name], s.values[name] = text, text
}

// Save saves the changes now. Without it they are saved before the response begins, or, if they
// come later, after the handler has returned.
func (s *Session) Save() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.save()
}

func (s *Session) save() error {
	err := s.send()
	if err == nil {
		err = s.prolong()
	}
	s.failed = err != nil
	return err
}

func (s *Session) send() error {
	if s.ends {
		if s.exists {
			if _, err := s.write(func(ctx context.Context, agent api.Sessions, once api.Option) (*api.Mutation, error) {
				return agent.Delete(ctx, s.id, once)
			}); err != nil && !isUnknown(err) {
				return err
			}
		}
		s.forget()
	}
	if s.rotates && s.id != "" {
		if s.begun {
			return errBegun
		}
		m, err := s.write(func(ctx context.Context, agent api.Sessions, once api.Option) (*api.Mutation, error) {
			return agent.Rotate(ctx, s.id, once)
		})
		switch {
		case err == nil:
			s.id, s.exists = m.ID, true // it may be that only an earlier attempt of this request saw the session
		case isUnknown(err):
			s.forget()
		default:
			return err
		}
	}
	s.rotates = false

	changes := map[string]any{}
	for name := range s.saved {
		if _, ok := s.values[name]; !ok {
			changes[name] = nil
		}
	}
	for name, text := range s.values {
		if !bytes.Equal(text, s.saved[name]) {
			changes[name] = text
		}
	}
	if len(changes) == 0 {
		return nil
	}
	_, err := s.change(func(ctx context.Context, agent api.Sessions, once api.Option) (*api.Mutation, error) {
		return agent.Patch(ctx, s.id, changes, once)
	})
	// The key is known with other changes if an earlier attempt of this request has made them.
	if err != nil && !api.HasCode(err, api.CodeKeyReused) {
		return err
	}
	s.saved = maps.Clone(s.values)
	return nil
}

// forget leaves the session that has ended. The next one gets a new id.
func (s *Session) forget() {
	s.id, s.exists, s.saved, s.ends, s.rotates = "", false, nil, false, false
	s.life.ttl = 0
}

type request func(ctx context.Context, agent api.Sessions, once api.Option) (*api.Mutation, error)

// change sends a change, and creates the session first if there is none.
func (s *Session) change(r request) (*api.Mutation, error) {
	if s.id != "" {
		m, err := s.write(r) // this creates the session of an id that the proxy has issued
		switch {
		case !isUnknown(err):
			s.exists = s.exists || err == nil
			return m, err
		case s.exists:
			return nil, ErrEnded
		}
	}
	if s.begun {
		return nil, errBegun
	}
	// A key could give the session to others who know it. If there is one too many, it expires unused.
	if err := s.m.ask(context.WithoutCancel(s.ctx), func(ctx context.Context, agent api.Sessions) error {
		created, err := agent.Create(ctx, api.SessionCreate{MaxAge: s.maxAge()})
		if err == nil {
			s.id, s.exists, s.life.ttl = created.ID, true, created.TTL.Std()
		}
		return err
	}); err != nil {
		return nil, err
	}
	return s.write(r)
}

// write sends a change that happens once, even if this or the whole request is repeated. It does
// not end with the browser's connection.
func (s *Session) write(r request) (m *api.Mutation, err error) {
	s.writes++
	key := rand.Text()
	if s.request != "" {
		key = fmt.Sprintf("%s-%d", s.request, s.writes)
	}
	err = s.m.ask(context.WithoutCancel(s.ctx), func(ctx context.Context, agent api.Sessions) (err error) {
		m, err = r(ctx, agent, api.WithIdempotencyKey(key))
		return err
	})
	return m, err
}
