package shop

import (
	"context"
	"encoding/json"
	"os"

	"github.com/rondel-project/rondel/api"
)

// Cart is the agent's response about the session, and the instance that responded. It has
// the id so that visitors can search for it. A real shop would keep that from its scripts.
type Cart struct {
	ID         string
	Version    uint64                     `json:",omitempty"`
	Owner      string                     `json:",omitempty"`
	Replicas   []string                   `json:",omitempty"`
	Attributes map[string]json.RawMessage `json:",omitempty"` // the number of each product
	Value      json.Number                `json:",omitempty"` // after one was added
	Instance   string
	Member     string // on its machine
	PID        int
}

func (s *Shop) newCart(session string) Cart {
	return Cart{ID: session, Instance: s.cfg.Name, Member: s.cfg.Member, PID: os.Getpid()}
}

// cart reads a session. Before the first write the cart is empty.
func (s *Shop) cart(ctx context.Context, c *api.Client, session, _, _ string) (Cart, error) {
	out := s.newCart(session)
	got, err := c.Sessions().Get(ctx, session)
	if err == nil {
		out.Version, out.Owner, out.Replicas, out.Attributes = got.Version, got.Owner, got.Replicas, got.Attributes
	}
	return out, unlessMissing(err)
}

// add adds one of an item.
func (s *Shop) add(ctx context.Context, c *api.Client, session, item, key string) (Cart, error) {
	m, err := c.Sessions().Incr(ctx, session, item, 1, api.WithIdempotencyKey(key))
	return s.changed(session, m), err
}

// remove removes all of an item.
func (s *Shop) remove(ctx context.Context, c *api.Client, session, item, key string) (Cart, error) {
	m, err := c.Sessions().DeleteAttribute(ctx, session, item, api.WithIdempotencyKey(key))
	return s.changed(session, m), unlessMissing(err)
}

func (s *Shop) changed(session string, m *api.Mutation) Cart {
	out := s.newCart(session)
	if m != nil {
		out.Version, out.Owner, out.Replicas, out.Value = m.Version, m.Owner, m.Replicas, m.Value
	}
	return out
}

func unlessMissing(err error) error {
	if api.IsNotFound(err) {
		return nil
	}
	return err
}
