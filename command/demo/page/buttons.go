package page

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/rondel-project/rondel/command/demo/machines"
)

// checkTimeout includes the start of a shop, which takes seconds in Java.
const checkTimeout = 15 * time.Second

// The refusals are shown as they are.
var (
	errNoMachine   = errors.New("name a machine")
	errChecking    = errors.New("the last visitors are still on their way")
	errDead        = errors.New("this needs all three machines and their shops: start what is dead first")
	errSilent      = errors.New("this needs all three machines, and one of them does not respond")
	errInterrupted = errors.New("a machine was killed or started meanwhile: try again")
)

// change kills or starts the agent and the shop of a machine. A check that is under way gives up.
func (p *Page) change(i int, do func(*machines.Process) error) (any, error) {
	if i < 0 {
		return nil, errNoMachine
	}
	p.changing.Lock()
	defer p.changing.Unlock()
	if p.endCheck != nil {
		p.endCheck(errInterrupted)
	}
	return nil, errors.Join(do(p.machines.Agents()[i]), do(p.machines.Shops()[i]))
}

func (p *Page) kill(_ context.Context, i int) (any, error) { return p.change(i, p.machines.Kill) }

func (p *Page) start(_ context.Context, i int) (any, error) {
	return p.change(i, func(process *machines.Process) error {
		if process.Alive() {
			return nil
		}
		return p.machines.Restart(process)
	})
}

// check sends 100 new clients, 10 at a time, to four instances, and returns how many each got.
func (p *Page) check(ctx context.Context, _ int) (any, error) {
	if !p.checking.TryLock() {
		return nil, errChecking
	}
	defer p.checking.Unlock()
	ctx, cancel := context.WithTimeoutCause(ctx, checkTimeout, errSilent)
	defer cancel()
	ctx, end := context.WithCancelCause(ctx)
	defer end(nil)
	p.changing.Lock()
	p.endCheck = end
	p.changing.Unlock()
	counts, err := p.sendVisitors(ctx)
	if err != nil && ctx.Err() != nil {
		return nil, context.Cause(ctx)
	} else if err != nil && p.hasDead() {
		return nil, errDead
	}
	return counts, err
}

func (p *Page) hasDead() bool {
	return slices.ContainsFunc(p.list(), func(m machine) bool { return !m.Alive })
}

func (p *Page) sendVisitors(ctx context.Context) (map[string]int, error) {
	if p.hasDead() {
		return nil, errDead
	}
	remove, err := p.machines.AddShop(ctx)
	if err != nil {
		return nil, err
	}
	defer remove()
	counts, mu := map[string]int{}, sync.Mutex{}
	var clients errgroup.Group
	clients.SetLimit(10)
	for range 100 {
		clients.Go(func() error {
			instance, err := p.visit(ctx)
			mu.Lock()
			defer mu.Unlock()
			counts[instance]++
			return err
		})
	}
	return counts, clients.Wait()
}

// visit returns the instance that serves a new client.
func (p *Page) visit(ctx context.Context) (string, error) {
	q, err := http.NewRequestWithContext(ctx, http.MethodGet, p.machines.Front.URL()+"cart.json", nil)
	if err != nil {
		return "", err
	}
	r, err := p.shop.Transport.RoundTrip(q)
	if err != nil {
		return "", errSilent
	}
	defer func() { _ = r.Body.Close() }()
	var cart struct{ Instance string }
	if json.NewDecoder(r.Body).Decode(&cart) != nil || cart.Instance == "" {
		return "", errSilent
	}
	return cart.Instance, nil
}
