package sessions

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/rondel-project/rondel/agent/internal/fault"
	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/mesh/rpc"
	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/store/backend"
	"github.com/rondel-project/rondel/agent/store/session"
	"github.com/rondel-project/rondel/agent/telemetry"
	"github.com/rondel-project/rondel/api"
)

// Refuse refuses all operations from now on: the cluster is about to forget this agent.
func (s *Sessions) Refuse() { s.refusing.Store(true) }

// Start implements httpapi.Sessions: it is the engine's Start, with metrics.
func (s *Sessions) Start(req *session.Request, w session.Waiter) {
	s.StartAll([]session.Operation{{Req: req, To: w}})
}

// StartAll implements redis.Sessions: it is the engine's StartAll, with metrics. It changes all.
func (s *Sessions) StartAll(all []session.Operation) {
	now, measures, started := time.Now(), make([]measured, 0, len(all)), all[:0]
	for _, o := range all {
		if o.Req.Kind != session.Run && o.Req.ID.IsKey() { // the Redis port places its own
			if id := s.Place(o.Req.ID); id != o.Req.ID {
				o.Req.ID = id
			}
		}
		if r := s.refuse(o.Req); r != nil {
			o.To.Answered(r)
			continue
		}
		measures = append(measures, measured{s.Metrics, o.Req.Kind, now, o.To})
		started = append(started, session.Operation{Req: o.Req, To: &measures[len(measures)-1]})
	}
	s.Engine.StartAll(started)
}

// Place returns an id as the cluster keeps it: that of a key depends on redis.unsharded.
func (s *Sessions) Place(id session.ID) session.ID { return id.In(s.View().Table.Settings.Unsharded) }

// refuse returns the response to a request that cannot be done at this agent, or nil.
func (s *Sessions) refuse(req *session.Request) *session.Response {
	if s.refusing.Load() {
		r := session.Fail(session.Unavailable, "leaving", "this agent is leaving the cluster; ask another one")
		r.RetryAfter = time.Second
		return r
	}
	if s.Backend != nil && req.ID.IsKey() {
		if err := backend.CheckID(req.ID); err != nil {
			return session.Fail(session.Invalid, "key_too_long", err.Error())
		}
	}
	return nil
}

// Read is the engine's Read, with metrics.
func (s *Sessions) Read(all []session.Lookup) {
	if s.refusing.Load() {
		return
	}
	began := time.Now()
	s.Engine.Read(all)
	took := time.Since(began)
	for i := range all {
		switch x := &all[i]; {
		case !x.Known:
		case x.Record == nil:
			s.Metrics.Read(telemetry.NotFound, took)
		default:
			s.Metrics.Read(telemetry.OK, took)
		}
	}
}

// measured counts an operation once it is answered.
type measured struct {
	metrics *telemetry.Sessions
	kind    session.Kind
	began   time.Time
	to      session.Waiter
}

// Answered implements session.Waiter.
func (m *measured) Answered(r *session.Response) {
	m.Collect(r)
	m.Resume()
}

// Collect implements session.Collector.
func (m *measured) Collect(r *session.Response) {
	count := m.metrics.Read
	if m.kind.Mutates() {
		count = m.metrics.Wrote
	}
	count(outcome(r.Status), time.Since(m.began))
	if w, ok := m.to.(session.Collector); ok {
		w.Collect(r)
	} else {
		m.to.Answered(r)
	}
}

// Resume implements session.Collector.
func (m *measured) Resume() {
	if w, ok := m.to.(session.Collector); ok {
		w.Resume()
	}
}

func outcome(s session.Status) telemetry.Outcome {
	switch s {
	case session.OK:
		return telemetry.OK
	case session.NotFound, session.NoAttr:
		return telemetry.NotFound
	case session.Invalid, session.Conflict, session.VersionMismatch, session.TooLarge:
		return telemetry.Conflict
	case session.UnknownOutcome:
		return telemetry.Unknown
	}
	return telemetry.Refused
}

// Mint implements httpapi.Sessions.
func (s *Sessions) Mint() (session.ID, error) {
	id, ok := s.View().Mint(s.Dir.ID, s.WallTime())
	if !ok {
		return "", fault.New(fault.ErrUnavailable, errors.New(s.NoTable()))
	}
	return id, nil
}

// MintBeside implements httpapi.Sessions.
func (s *Sessions) MintBeside(id session.ID) (session.ID, error) {
	keys := s.View().Keys
	p, err := keys.Parse(string(id))
	if err != nil {
		return "", err
	}
	return keys.Mint(p.Slot, s.WallTime()), nil
}

// Keys implements httpapi.Sessions.
func (s *Sessions) Keys() *session.Keyring { return s.View().Keys }

// A slot that is moving may be listed by neither member for a moment.
const (
	listTries = 50
	listPause = 50 * time.Millisecond
)

// List implements httpapi.Sessions. It asks every owner for its own sessions, since no
// member knows all.
func (s *Sessions) List(ctx context.Context, f session.Filter) ([]session.Summary, error) {
	if s.Backend != nil {
		return s.listBackend(ctx, f)
	}
	f.Prefix, f.After = string(s.Place(session.ID(f.Prefix))), string(s.Place(session.ID(f.After)))
	for range listTries {
		pages, err := s.listOwned(ctx, f)
		if err != nil {
			return nil, err
		}
		if all, end := join(pages, 0); end == ring.Slots {
			return merge(all, f.Limit), nil
		}
		select {
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-time.After(listPause):
		}
	}
	return nil, errMoving
}

// HasKeys reports whether a Redis database has a key.
func (s *Sessions) HasKeys(ctx context.Context, db int) (bool, error) {
	found, err := s.List(ctx, session.Filter{Prefix: string(session.KeyID(db, nil)), Limit: 1})
	return len(found) > 0, err
}

var errMoving = fault.New(fault.ErrUnavailable, errors.New("some sessions are moving to another member; try again"))

// join returns the sessions in the slots from one to the first that no page has.
func join(pages []session.Page, from ring.Slot) (all []session.Summary, end ring.Slot) {
	var listed [ring.Slots]bool
	for _, p := range pages {
		for _, h := range p.Slots {
			if h < ring.Slots {
				listed[h] = true
			}
		}
	}
	for end = from; end < ring.Slots && listed[end]; {
		end++
	}
	for _, p := range pages {
		for _, x := range p.Sessions {
			if h, ok := x.ID.Slot(); ok && h < end {
				all = append(all, x)
			}
		}
	}
	return all, end
}

// merge returns the first lines by id of several members' lists.
func merge(all []session.Summary, limit int) []session.Summary {
	slices.SortFunc(all, func(x, y session.Summary) int { return strings.Compare(string(x.ID), string(y.ID)) })
	// While a slot moves, two members may both list it.
	all = slices.CompactFunc(all, func(x, y session.Summary) bool { return x.ID == y.ID })
	if limit > 0 && len(all) > limit {
		all = all[:limit]
	}
	return all
}

// listOwned asks each owner for a page of its sessions.
func (s *Sessions) listOwned(ctx context.Context, f session.Filter) ([]session.Page, error) {
	t := s.View().Table
	question, owners := newListQuestion(f), s.Servers(f)
	pages := make([]session.Page, len(t.Members))
	group, ctx := errgroup.WithContext(ctx)
	for i := range t.Members {
		m := &t.Members[i]
		switch {
		case !owners[m.Num]:
		case m.ID == s.Dir.ID:
			pages[i] = s.Owned(f)
		default:
			group.Go(func() (err error) {
				if pages[i], err = rpc.Ask[session.Page](ctx, s.Transport, m.Addr, rpc.ListSessions, question); err != nil {
					return fault.New(fault.ErrUnavailable, fmt.Errorf("sessions of %s: %w", m.Name, err))
				}
				return nil
			})
		}
	}
	return pages, group.Wait()
}

// holding is what a member holds of a session.
type holding struct {
	Version uint64
	Ended   bool
}

func (s *Sessions) holding(id session.ID) (h holding) {
	h.Version, h.Ended = s.Held(id)
	return h
}

// Copies returns the owner of a session, and what each member holds that should have a copy.
func (s *Sessions) Copies(ctx context.Context, id session.ID) (owner string, out []api.SessionCopy) {
	id = s.Place(id)
	h, _ := id.Slot()
	t := s.View().Table
	var others []rpc.Target
	for _, num := range append([]member.Number{t.Slots[h].Owner}, t.Successors(h)...) {
		if m := t.Member(num); m != nil {
			others = append(others, rpc.Target{Name: m.Name, Addr: m.Addr})
		}
	}
	for i, r := range rpc.AskAll[holding](ctx, s.Transport, others, rpc.Holding, id) {
		c := api.SessionCopy{Member: r.Member, State: "copy", Version: r.Value.Version}
		if i == 0 {
			c.State, owner = "owner", r.Member
		}
		switch {
		case r.Err != nil:
			c.State = "silent"
		case r.Value.Ended:
			c.State = "ended"
		case r.Value.Version == 0:
			c.State = "missing"
		}
		out = append(out, c)
	}
	return owner, out
}

// IsIdle reports whether all operations are answered.
func (s *Sessions) IsIdle() bool { return s.Figures().Calls == 0 }
