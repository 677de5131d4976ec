package agent

import (
	"fmt"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/rondel-project/rondel/agent/config"
)

// reloader changes the configuration of the running agent, for SIGHUP and the API.
type reloader struct {
	load func() (config.Loaded, error)
	log  hclog.Logger

	mu      sync.Mutex // guards agent and current, and lets one reload happen at a time
	agent   Agent
	current config.Runtime
}

func (r *reloader) attach(a Agent) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.agent = a
}

// running returns the configuration in force.
func (r *reloader) running() config.Runtime {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.current
}

// drain returns how long requests may take to end when the agent stops.
func (r *reloader) drain() time.Duration {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.current.Proxy.Timeouts.Drain
}

// reload reads the configuration again. On an error nothing has changed.
func (r *reloader) reload() (changed, needsRestart, warnings []string, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.agent == nil {
		return nil, nil, nil, fmt.Errorf("nothing was changed: the agent is still starting")
	}
	r.agent.Reopen() // even if the configuration is not valid
	loaded, err := r.load()
	if err != nil {
		return nil, nil, nil, fmt.Errorf("nothing was changed, the configuration is not valid:\n%w", err)
	}
	loaded.Runtime.KeepDefaultService(r.current.DefaultService())
	changed, needsRestart = config.Changes(r.current, loaded.Runtime)
	if len(changed) > 0 || loaded.Runtime.Cluster != r.current.Cluster {
		next := config.Apply(r.current, loaded.Runtime)
		if err := r.agent.Reload(next); err != nil {
			return nil, nil, nil, fmt.Errorf("nothing was changed: %w", err)
		}
		r.current = next
		r.log.SetLevel(hclog.LevelFromString(next.Log.Level))
	}
	r.agent.AwaitsRestart(needsRestart)
	r.log.Info("configuration reloaded", "changed", changed)
	if len(needsRestart) > 0 {
		r.log.Warn("changed options need a restart", "options", needsRestart)
	}
	for _, w := range append(warn(r.log, loaded), r.agent.Unrouted()...) {
		warnings = append(warnings, w.Error())
	}
	return changed, needsRestart, warnings, nil
}

// onSignal reloads the configuration and logs an error.
func (r *reloader) onSignal() {
	if _, _, _, err := r.reload(); err != nil {
		r.log.Error("reload failed", "error", err)
	}
}
