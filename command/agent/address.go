package agent

import (
	"context"
	"fmt"
	"net/netip"
	"os"
	"syscall"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/rondel-project/rondel/agent/config"
)

const (
	// pollEvery is how often the machine's addresses are read.
	pollEvery = time.Second
	// remindAfter is how often the log repeats a problem with the address.
	remindAfter = time.Minute
)

// awaitAddress loads the configuration until the machine has an address with which the agent can start. It returns
// nil after a signal to stop.
func awaitAddress(loaded config.Loaded, load func() (config.Loaded, error), log hclog.Logger, signals <-chan os.Signal) (*config.Loaded, error) {
	var logged time.Time
	for loaded.Awaited != "" {
		if time.Since(logged) >= remindAfter {
			logged = time.Now()
			log.Warn("waiting for an address", "problem", loaded.Awaited)
			notify(log, "STATUS=waiting for an address: "+loaded.Awaited)
		}
		select {
		case s := <-signals:
			if s != syscall.SIGHUP {
				log.Info("signal received before the agent had started, stopping")
				return nil, nil
			}
		case <-time.After(pollEvery):
		}
		var err error
		if loaded, err = load(); err != nil && loaded.Awaited == "" {
			return nil, fmt.Errorf("the agent cannot start with this configuration:\n%w", err)
		}
	}
	if !logged.IsZero() {
		notify(log, "STATUS=")
	}
	return &loaded, nil
}

// addressWatcher looks for a better address than the one that a running agent advertises.
type addressWatcher struct {
	agent   Agent
	running func() config.Runtime
	host    func() (config.Host, error)
	load    func(advertise netip.Addr) (config.Loaded, error)
	log     hclog.Logger
}

// run sends the configuration with which the agent should start again, unless ctx ends or the agent meets another one first.
// After that the address stays: the next run would respond to probes at the old address too, so the others would list
// this run as alive for ever, and take the next one for a copy.
func (w addressWatcher) run(ctx context.Context, moves chan<- config.Loaded) {
	var warned, failed time.Time
	for {
		select {
		case <-ctx.Done():
			return
		case <-time.After(pollEvery):
		}
		if w.agent.HasMetOthers() {
			return
		}
		if problem := w.agent.AddressProblem(); problem != "" && time.Since(warned) >= remindAfter {
			warned = time.Now()
			w.log.Warn("no contact with other agents, the address may be wrong", "problem", problem, "advice", config.AddressAdvice)
		}
		cfg := w.running()
		next, err := w.better(&cfg)
		if err != nil && time.Since(failed) >= remindAfter {
			failed = time.Now()
			w.log.Error("the advertised address cannot be corrected", "error", err)
		}
		if next != nil && !w.agent.HasMetOthers() {
			select {
			case moves <- *next:
				w.log.Warn("a better address has appeared, restarting the agent", "from", cfg.Network.Advertise, "to", next.Runtime.Network.Advertise)
			case <-ctx.Done():
			}
			return
		}
	}
}

// better returns the configuration with a better address, or nil. It is loaded before the agent stops, so that
// an error in the files cannot end the process.
func (w addressWatcher) better(running *config.Runtime) (*config.Loaded, error) {
	host, err := w.host()
	if err != nil {
		return nil, err
	}
	addr, choice, ok := running.BetterAddress(host)
	if !ok {
		return nil, nil
	}
	next, err := w.load(addr)
	if err != nil {
		return nil, fmt.Errorf("load the configuration to advertise %s: %w", addr, err)
	}
	if next.Runtime.Network.Advertise != addr { // it is gone again, or the files name another one by now
		return nil, nil
	}
	next.Runtime.Address = choice
	return &next, nil
}
