package agent

import (
	"context"
	"time"

	"github.com/rondel-project/rondel/agent/lifecycle"
	"github.com/rondel-project/rondel/agent/sessions"
)

const (
	// logAfter is how long a stop takes before it logs sessions. A shorter one saves them at its end.
	logAfter = 500 * time.Millisecond
	logPoll  = 100 * time.Millisecond
)

// logStop keeps on disk the sessions that would be lost if the stop were cut short.
func (a *Agent) logStop(ctx context.Context) error {
	for wait, warned := logAfter, false; ; wait = logPoll {
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(wait):
		}
		others := a.findOthers(ctx)
		if ctx.Err() != nil { // their silence says nothing
			return nil
		}
		isLogged, err := a.Sessions.LogStop(others)
		a.together.SetLogged(isLogged)
		if err != nil && !warned {
			warned = true
			a.log.Warn("sessions cannot be written to disk before the end of the stop", "error", err)
		}
	}
}

func (a *Agent) findOthers(ctx context.Context) sessions.Others {
	others := sessions.Others{Any: len(a.Cluster.Roster.Others()) > 0}
	for _, p := range a.together.Ask(ctx) {
		if p.Phase == lifecycle.Serving {
			others.Serving = append(others.Serving, p.Boot)
		}
		if !p.Logged && p.Phase < lifecycle.Quiet {
			others.Unlogged = append(others.Unlogged, p.Boot)
		}
	}
	return others
}
