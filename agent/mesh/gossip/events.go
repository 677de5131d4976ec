package gossip

import (
	"context"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/rondel-project/rondel/agent/internal/watch"
	"github.com/rondel-project/rondel/agent/mesh/member"
)

// eventLoop calls the callbacks, one after the other.
func (g *Gossip) eventLoop(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-g.wakeEvents:
		}
		g.mu.Lock()
		events := g.members.events()
		for _, e := range events {
			if e.Kind == Removed && g.members.byID(e.Member.ID) == nil {
				g.entries.remove(e.Member.ID)
			}
		}
		changes := g.entries.takeChanges()
		g.mu.Unlock()
		for _, e := range events {
			if e.Member.ID == g.opts.Meta.ID {
				continue
			}
			g.logEvent(e)
			if g.opts.OnEvent != nil {
				g.opts.OnEvent(e)
			}
		}
		for _, c := range changes {
			if g.opts.OnRecord != nil {
				g.opts.OnRecord(c.id, c.key, c.value)
			}
		}
	}
}

func (g *Gossip) logEvent(e Event) {
	pairs := []any{"member", e.Member.Name, "addr", e.Member.Gossip()}
	switch e.Kind {
	case Joined:
		g.log.Info("member joined", pairs...)
	case Rebooted:
		g.log.Info("member restarted", pairs...)
	case Left:
		g.log.Info("member left", pairs...)
	case Failed:
		g.log.Warn("member failed", pairs...)
	case Removed:
		g.log.Info("member removed", pairs...)
	case Updated:
		g.log.Debug("member updated", pairs...)
	}
}

const (
	maxFetches   = 4 // at once
	fetchTimeout = 3 * time.Second
)

// fetchLoop fetches the entries that are behind.
func (g *Gossip) fetchLoop(ctx context.Context) {
	var group errgroup.Group
	group.SetLimit(maxFetches)
	defer group.Wait() // its functions return no error
	for ctx.Err() == nil {
		g.mu.Lock()
		id, wait := g.entries.nextFetch()
		g.mu.Unlock()
		if wait <= 0 {
			group.Go(func() error { g.fetch(ctx, id); return nil })
			continue
		}
		t := time.NewTimer(wait)
		select {
		case <-ctx.Done():
		case <-t.C:
		case <-g.wakeFetch:
		}
		t.Stop()
	}
}

// fetch fetches a member's entry, from the member itself and from another one in turn.
func (g *Gossip) fetch(ctx context.Context, id member.ID) {
	g.mu.Lock()
	var from Member
	if m := g.members.byID(id); m != nil {
		from = *m
	}
	if f := g.entries.fetches[id]; f != nil && (f.tries%2 == 1 || !from.IsPresent()) {
		if other, ok := g.members.random(g.meta.ID, id); ok {
			from = other
		}
	}
	g.mu.Unlock()

	ctx, cancel := context.WithTimeout(ctx, fetchTimeout)
	defer cancel()
	h := g.hello(helloFetch)
	h.target = id
	reply, err := g.trans.ask(ctx, from.Gossip(), h)
	var e wholeEntry
	if err == nil {
		e, err = decodeEntry(reply.entry)
	}

	g.mu.Lock()
	if err == nil && e.id == id {
		g.entries.load(e)
	}
	m := g.members.byID(id)
	g.entries.endFetch(id, m != nil && m.IsPresent())
	g.mu.Unlock()
	if err != nil && ctx.Err() == nil {
		g.log.Debug("records not fetched", "member", id, "from", from.Name, "error", err)
	}
	watch.Notify(g.wakeEvents)
	watch.Notify(g.wakeFetch)
}
