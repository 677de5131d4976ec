package httpapi

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/rondel-project/rondel/agent/httpapi/eventstream"
	"github.com/rondel-project/rondel/agent/httpapi/overview"
	"github.com/rondel-project/rondel/agent/internal/beat"
	"github.com/rondel-project/rondel/api"
	"github.com/rondel-project/rondel/api/unit"
)

const (
	keepAliveEvery = time.Second // the page leaves an agent that is silent for a little longer
	countEvery     = time.Second // how often the numbers of sessions are compared
	observeEvery   = time.Second
)

// agentMonitor streams the agent's log.
func (s *Server) agentMonitor(r *request) (any, error) {
	level := hclog.Info
	if name, _ := unit.Choose(r.query.Get("loglevel"), "trace", "debug", "info", "warn", "error"); name != "" {
		if level = hclog.LevelFromString(name); level == hclog.NoLevel {
			return nil, badRequest("?loglevel=%q: want trace, debug, info, warn or error", name)
		}
	}
	asJSON, err := r.flag("logjson")
	if err != nil {
		return nil, err
	}
	release, err := s.admitWaiting(r)
	if err != nil {
		return nil, err
	}
	defer release()
	lines := eventstream.NewLines()
	sink := hclog.NewSinkAdapter(&hclog.LoggerOptions{Level: level, Output: lines, JSONFormat: asJSON})
	s.o.Logs.RegisterSink(sink)
	defer s.o.Logs.DeregisterSink(sink)
	if level <= hclog.Debug {
		s.monitors.Add(1)
		defer s.monitors.Add(-1)
	}
	contentType := "text/plain; charset=utf-8"
	if asJSON {
		contentType = "application/x-ndjson"
	}
	stream := eventstream.Start(r.w, contentType)
	for {
		select {
		case line := <-lines.C:
			if dropped := lines.Dropped(); dropped > 0 && !asJSON {
				line = append(fmt.Appendf(nil, "(%d lines were dropped: this reader is too slow)\n", dropped), line...)
			}
			if !stream.Send(line) {
				return nil, nil
			}
		case <-r.Context().Done():
			return nil, nil
		case <-s.stopping.Done():
			return nil, nil
		}
	}
}

// eventStream streams changes of the cluster.
func (s *Server) eventStream(r *request) (any, error) {
	release, err := s.admitWaiting(r)
	if err != nil {
		return nil, err
	}
	defer release()
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	defer context.AfterFunc(s.stopping, cancel)()

	// The state is read before the response begins, so that a client gets all changes
	// after it has seen the beginning.
	_, members := s.o.Members.Watch()
	_, ring := s.o.Ring.Watch()
	_, services := s.o.Catalog.Watch()
	changes := &eventstream.Changes{}
	changes.Members(s.members())
	changes.Services(s.services())
	changes.Sessions(s.sessionCounts())
	changes.Copies(s.o.Ring.Missing())
	changes.Overview(s.overview.Latest(0))
	leader := s.o.Ring.Leader()
	stream := eventstream.Start(r.w, "text/event-stream")
	counts := time.NewTicker(countEvery)
	defer counts.Stop()
	keepAlive := time.NewTicker(keepAliveEvery)
	defer keepAlive.Stop()
	for open := true; open; {
		var events []api.Event
		select {
		case <-members:
			_, members = s.o.Members.Watch()
			events = changes.Members(s.members())
		case <-ring:
			_, ring = s.o.Ring.Watch()
			events = []api.Event{eventstream.Event("ring", s.ringInfo())}
		case <-services:
			_, services = s.o.Catalog.Watch()
			events = changes.Services(s.services())
		case <-counts.C:
			events = slices.Concat(changes.Members(s.members()), changes.Sessions(s.sessionCounts()), changes.Copies(s.o.Ring.Missing()), changes.Overview(s.overview.Latest(changes.Seen)))
			if now := s.o.Ring.Leader(); now != leader { // no table says that there is none
				leader, events = now, append(events, eventstream.Event("ring", s.ringInfo()))
			}
		case <-keepAlive.C:
			open = stream.Send([]byte(": keep-alive\n\n"))
		case <-ctx.Done():
			return nil, nil
		}
		if len(events) > 0 { // the rest of a page must not contradict them
			state := s.recordState()
			events = slices.Concat(events, changes.Members(state.Members), changes.Services(state.Services), changes.Overview(s.overview.Latest(changes.Seen)))
		}
		open = open && stream.SendEvents(events...)
	}
	return nil, nil
}

// observe records what happens in the cluster until the server stops.
func (s *Server) observe() {
	t := time.NewTimer(0)
	defer t.Stop()
	for {
		select {
		case <-t.C:
			table := s.o.Ring.Table()
			t.Reset(beat.Next(observeEvery * observePace(len(table.Members))))
			s.moves.observe(time.Now(), table)
			s.recordState()
		case <-s.stopping.Done():
			return
		}
	}
}

// observePace returns how much less often the state of a cluster is recorded, since it grows with the cluster.
// Five is the step of the history.
func observePace(members int) time.Duration {
	if members < 20 {
		return 1
	}
	return 5
}

// recordState adds the present state of the cluster to the overview, and returns it.
func (s *Server) recordState() overview.State {
	s.recording.Lock() // states are recorded in the order in which they were read
	defer s.recording.Unlock()
	isCurrent := s.o.Ring.IsCurrent() // first, since the table may become current meanwhile
	sessions, isCounted := s.o.Ring.CountSessions()
	state := overview.State{
		Members: s.members(), Ring: s.ringInfo(), Services: s.services(), Entries: s.o.Config.Entries(""), Warnings: s.o.Process.Warnings(),
		Verdict: s.o.Process.Verdict(), CatchesUp: !isCurrent, Sessions: sessions, IsCounted: isCounted,
	}
	s.overview.Observe(time.Now(), state)
	return state
}

// currentOverview includes the present state: the last one that was recorded may be a second old, and from before
// `rondel health -wait` returned.
func (s *Server) currentOverview() api.Overview {
	s.recordState()
	return s.overview.Overview()
}

func (s *Server) sessionCounts() map[string]int {
	out := make(map[string]int)
	for _, m := range s.o.Members.Members() {
		out[m.Name] = m.Sessions
	}
	return out
}

// How long a blocking read waits by default, and at most.
const (
	defaultWait = 5 * time.Minute
	maxWait     = 10 * time.Minute
)

// blocking returns an endpoint that waits for a change of w if the client asks for that.
func (s *Server) blocking(w Watcher, h handler) handler {
	return func(r *request) (any, error) {
		if err := s.await(r, w); err != nil {
			return nil, err
		}
		return h(r)
	}
}

// await blocks while w's index is the one in ?index, at most for ?wait. It sets
// X-Rondel-Index. An index that w has never reached is from another agent or an earlier
// run: then it does not block.
func (s *Server) await(r *request, w Watcher) error {
	index, changed := w.Watch()
	if r.query.Has("index") {
		known, err := strconv.ParseUint(r.query.Get("index"), 10, 64)
		if err != nil {
			return badRequest("?index=%q: want the number of an X-Rondel-Index", r.query.Get("index"))
		}
		wait := defaultWait
		if r.query.Has("wait") {
			d, err := api.ParseDuration(r.query.Get("wait"))
			if err != nil {
				return failure(http.StatusBadRequest, api.CodeBadDuration, "?wait: %s", err)
			}
			wait = min(d.Std(), maxWait)
		}
		if index == known && known > 0 {
			release, err := s.admitWaiting(r)
			if err != nil {
				return err
			}
			defer release()
			timer := time.NewTimer(wait)
			defer timer.Stop()
			select {
			case <-changed:
			case <-timer.C:
			case <-r.Context().Done():
			case <-s.stopping.Done():
			}
			index, _ = w.Watch()
		}
	}
	r.w.Header().Set("X-Rondel-Index", strconv.FormatUint(index, 10))
	return nil
}
