package frontend

import (
	"context"
	"errors"
	"time"

	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/proxy/affinity"
	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/store/replicate/engine"
	"github.com/rondel-project/rondel/agent/store/session"
)

// proxySessions answers the proxy's questions about sessions and bindings.
type proxySessions struct{ Sessions }

// Mint implements affinity.Sessions.
func (s proxySessions) Mint(m member.ID) (string, bool) {
	id, ok := s.View().Mint(m, s.WallTime())
	return string(id), ok
}

// Parse implements affinity.Sessions.
func (s proxySessions) Parse(id string) (uint16, time.Time, error) { return parseID(s.View(), id) }

func parseID(v *engine.View, id string) (uint16, time.Time, error) {
	p, err := v.Keys.Parse(id)
	switch {
	case errors.Is(err, session.ErrUnknownKey) && v.Self.Num == 0:
		// This run of the agent has no table yet that names it. That table will have
		// all keys of the cluster: another key is one of an earlier cluster.
		return 0, time.Time{}, affinity.ErrUnknownKey
	case err != nil:
		return 0, time.Time{}, affinity.ErrForeign
	}
	return uint16(p.Slot), p.Issued, nil
}

// Seal implements affinity.Sessions.
func (s proxySessions) Seal(id, place string) string {
	return s.View().Keys.Seal(session.ID(id), place)
}

// NewRequestKey implements affinity.Sessions.
func (s proxySessions) NewRequestKey(key *[32]byte) bool {
	keys := s.View().Keys
	if keys.Empty() {
		return false
	}
	keys.NewRequestKey((*session.RequestKey)(key))
	return true
}

// Locate implements affinity.Sessions.
func (s proxySessions) Locate(slot uint16) (member.ID, []member.ID, time.Duration) {
	if slot >= ring.Slots {
		return "", nil, 0
	}
	return s.View().Locate(ring.Slot(slot), time.Now())
}

// KeySlot implements affinity.KeySpace.
func (proxySessions) KeySlot(key string) uint16 {
	slot, _ := session.KeyID(0, []byte(key)).Slot() // it is the same in all sharded databases, and Keys learns only from these
	return uint16(slot)
}

// Exists implements affinity.Sessions.
func (s proxySessions) Exists(ctx context.Context, id string) (exists, known bool) {
	return s.Sessions.Exists(ctx, session.ID(id))
}

// Ended implements affinity.Sessions.
func (s proxySessions) Ended(ctx context.Context, id string) bool {
	return s.Sessions.Ended(ctx, session.ID(id))
}

// Touch implements affinity.Sessions.
func (s proxySessions) Touch(id string) { s.Sessions.Touch(session.ID(id)) }

// boundTo is the attribute of a binding's record.
const boundTo = "bound"

// Name implements affinity.Bindings.
func (s proxySessions) Name(scope string, value []byte) (string, bool) {
	keys := s.View().Keys
	if keys.Empty() {
		return "", false
	}
	return string(keys.Name(scope, value)), true
}

// Find implements affinity.Bindings.
func (s proxySessions) Find(ctx context.Context, name string) (string, bool) {
	r := s.Do(ctx, &session.Request{Kind: session.GetAttr, ID: session.ID(name), Name: boundTo})
	switch r.Status {
	case session.OK:
		return string(r.Attr.Value), true
	case session.NotFound, session.NoAttr:
		return "", true
	}
	return "", false
}

// Bind implements affinity.Bindings. The record expires when it was not used for a
// while: use is that the application gives out the id, or a request brings it.
func (s proxySessions) Bind(name, binding string, only bool, done func(bool)) {
	s.Start(&session.Request{
		Kind: session.Patch, ID: session.ID(name), IfMatchAny: only, MaxAge: session.NamedMaxAge,
		Attrs: []session.Attr{{Name: boundTo, Value: []byte(binding), Type: "text/plain"}},
	}, bindWaiter(done))
	s.Flush()
}

// bindWaiter is called when a binding is kept, or could not be.
type bindWaiter func(kept bool)

// Answered implements session.Waiter.
func (done bindWaiter) Answered(r *session.Response) { done(r.Status == session.OK) }
