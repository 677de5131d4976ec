package agents

import (
	"context"
	"errors"
	"strings"

	"github.com/rondel-project/rondel/api"
)

// Agent is a member of a cluster on this machine.
type Agent struct {
	Program
	Place Place
	API   *api.Client
	Run   *Process // the last one; nil before the first

	// Check, if set, replaces the request by which [Agent.Healthy] asks the API.
	Check func(context.Context) error
}

// Alive reports whether the agent runs.
func (a *Agent) Alive() bool { return a.Run != nil && a.Run.Alive() }

// Start starts the agent.
func (a *Agent) Start() (err error) {
	a.Run, err = a.Program.Start()
	return err
}

// Close ends the agent if it runs.
func (a *Agent) Close() {
	if a.Run != nil {
		a.Run.Close()
	}
	if a.API != nil {
		a.API.Close()
	}
}

// Healthy returns nil if the agent is healthy as a rolling restart needs it, and otherwise the reason.
func (a *Agent) Healthy(ctx context.Context) error {
	if a.Check != nil {
		return a.Check(ctx)
	}
	h, err := a.API.Health().Agent(ctx)
	if err == nil && !h.Healthy {
		err = errors.New(strings.Join(h.Reasons, "; "))
	}
	return err
}

// Dev returns a cluster of one in development mode, with free ports for the HTTP API and the
// cluster. The configuration file says where its proxy listens.
func Dev(name, program, configFile string) (Program, error) {
	places, err := SharedPlaces(1)
	if err != nil {
		return Program{}, err
	}
	args := append([]string{"agent", "-dev", "-node=" + name, "-config-file=" + configFile}, places[0].flags(3)...)
	return Program{Name: name, Path: program, Args: args}, nil
}
