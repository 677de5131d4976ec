package agent

import (
	"context"
	"time"

	"github.com/rondel-project/rondel/agent/lifecycle"
	"github.com/rondel-project/rondel/agent/sessions"
)

const (
	// quickStop is how long a stop may take, and still save its sessions only at its end.
	quickStop = 500 * time.Millisecond
	savePoll  = 100 * time.Millisecond
)

// saveEarly saves the sessions that would be lost if the stop were cut short.
func (a *Agent) saveEarly(ctx context.Context) error {
	wait := quickStop
	if a.Sessions.OnDisk() { // the log counts already, and the next process must learn that others may have gone on
		wait = 0
	}
	for warned := false; ; wait = savePoll {
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(wait):
		}
		others := a.findOthers(ctx)
		if ctx.Err() != nil { // their silence says nothing
			return nil
		}
		isSafe, err := a.Sessions.SaveEarly(others)
		a.together.SetSafe(isSafe)
		if err != nil && !warned {
			warned = true
			a.log.Warn("sessions cannot be saved before the end of the stop", "error", err)
		}
	}
}

func (a *Agent) findOthers(ctx context.Context) sessions.Others {
	others := sessions.Others{MayRun: len(a.Cluster.Roster.Others()) > 0}
	for _, p := range a.together.Ask(ctx) {
		if p.Phase == lifecycle.Serving {
			others.Serving = append(others.Serving, p.Boot)
		}
		if !p.Safe && p.Phase < lifecycle.Quiet {
			others.AtRisk = append(others.AtRisk, p.Boot)
		}
		others.HaveSaved = others.HaveSaved || p.Safe
	}
	return others
}
