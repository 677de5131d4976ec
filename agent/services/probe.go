package services

import (
	"context"
	"fmt"
	"net/http"
	"sync"
	"time"

	"github.com/rondel-project/rondel/agent/catalog/check"
	"github.com/rondel-project/rondel/agent/proxy"
	"github.com/rondel-project/rondel/api"
)

const (
	// probeLimit is when an unanswered probe is given up. Proxies wait less long.
	probeLimit = 15 * time.Second
	// probeReuse is how long a probe's result also goes to further proxies that ask.
	probeReuse = 2 * time.Second
)

// homePage is the request of a probe.
var homePage = api.ServiceCheck{HTTP: "/", Method: http.MethodGet, Healthy: "100-499", Timeout: api.Duration(probeLimit)}

// probes has one probe for each instance at a time, however many proxies ask.
type probes struct {
	ctx     context.Context
	stop    context.CancelFunc
	running sync.WaitGroup

	mu   sync.Mutex // guards byID
	byID map[string]*probe
}

type probe struct {
	began  time.Time
	done   chan struct{}
	result proxy.ProbeResult // to be read after done
}

func newProbes() *probes {
	p := &probes{byID: map[string]*probe{}}
	p.ctx, p.stop = context.WithCancel(context.Background())
	return p
}

// Probe sends an instance GET /, unless that is under way, and BLOCKS until the request has taken some time.
func (s *Services) Probe(ctx context.Context, id string, limit time.Duration) (proxy.ProbeResult, error) {
	r, _, err := s.Registration(id)
	if err != nil {
		return proxy.ProbeResult{}, err
	}
	if parts := s.Parts(id); len(parts) > 0 { // the first has the clients of the registration's id
		r.ID = parts[0].ID
	}
	p := s.probes.join(id, s.target(r))
	select {
	case <-p.done:
	case <-time.After(limit - time.Since(p.began)):
	case <-ctx.Done():
		return proxy.ProbeResult{}, fmt.Errorf("waiting for a probe: %w", ctx.Err())
	}
	select {
	case <-p.done:
		return p.result, nil
	default:
		return proxy.ProbeResult{Took: time.Since(p.began)}, nil
	}
}

// join returns the instance's probe, and starts one if there is none.
func (all *probes) join(id string, at check.Target) *probe {
	all.mu.Lock()
	defer all.mu.Unlock()
	if p := all.byID[id]; p != nil {
		return p
	}
	p := &probe{began: time.Now(), done: make(chan struct{})}
	if all.ctx.Err() != nil {
		close(p.done)
		return p
	}
	all.byID[id] = p
	all.running.Go(func() {
		defer all.forget(id)
		p.result.IsGood = check.Try(all.ctx, at, homePage) == nil
		p.result.Took = time.Since(p.began)
		close(p.done)
		select {
		case <-time.After(probeReuse):
		case <-all.ctx.Done():
		}
	})
	return p
}

func (all *probes) forget(id string) {
	all.mu.Lock()
	defer all.mu.Unlock()
	delete(all.byID, id)
}

// close ends the probes, and waits for them.
func (all *probes) close() {
	all.mu.Lock()
	all.stop()
	all.mu.Unlock()
	all.running.Wait()
}
