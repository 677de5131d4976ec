package redis

import (
	"context"
	"time"

	"github.com/rondel-project/rondel/agent/store/session"
	"github.com/rondel-project/rondel/agent/store/session/keyvalue"
)

// slot shows a batch the keys that share a slot with one.
type slot struct {
	*owner
	id session.ID
}

func (s slot) Open(name string) (keyvalue.Key, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch id := s.id.Sibling(name); {
	case id != s.id && s.table.Settings.HasBackend():
		return keyvalue.Key{}, keyvalue.ErrOneKey
	case !id.SharesSlot(s.id):
		return keyvalue.Key{}, keyvalue.ErrOtherSlot
	case s.records[id] == nil || s.records[id].Dead:
		return session.AsKey(nil, 0), nil
	default:
		return session.AsKey(s.records[id], s.records[id].TTL), nil
	}
}

func (s slot) Scan(uint64) ([]string, uint64, error) {
	if s.table.Settings.HasBackend() {
		return nil, 0, keyvalue.ErrOneKey
	}
	return nil, 0, keyvalue.ErrSharded
}

// runBatch runs a request that has yielded. Unlike a real owner, it keeps no other write waiting.
func (o *owner) runBatch(req *session.Request) *session.Response {
	effect := o.executor.RunBatch(context.Background(), keyvalue.Batch{Commands: req.Commands, Space: slot{o, req.ID}, Now: time.Now()})
	if effect.Elsewhere {
		return session.Fail(session.Conflict, session.CodeYield, "")
	} else if effect.TooLarge != "" {
		return session.Fail(session.TooLarge, "session_too_large", effect.TooLarge)
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, k := range effect.Changes {
		id := req.ID.Sibling(k.Name)
		c, r := session.ApplyChange(o.records[id], id, k.Change, o.env(o.records[id]))
		if r.Status != session.OK {
			return r
		} else if c != nil {
			o.records[id] = c.Next
		}
	}
	return &session.Response{Status: session.OK, Value: effect.Replies}
}
