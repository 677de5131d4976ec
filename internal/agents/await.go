package agents

import (
	"context"
	"fmt"
	"net"
	"time"
)

const pollEvery = 20 * time.Millisecond

// StartLimit is how long a process or a cluster may take to become ready, on a busy machine.
const StartLimit = 2 * time.Minute

// Await calls try until it returns nil. It fails when the limit is over, and as soon as one of
// the processes has exited.
func Await(ctx context.Context, limit time.Duration, try func(context.Context) error, needed ...*Process) error {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	for {
		err := try(ctx)
		for _, p := range needed {
			if !p.Alive() {
				return p.exitError()
			}
		}
		if err == nil {
			return nil
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("not ready (%w): %w", ctx.Err(), err)
		case <-time.After(pollEvery):
		}
	}
}

// AwaitListener waits until the process accepts connections at an address of this machine.
func (p *Process) AwaitListener(ctx context.Context, network, address string) error {
	return Await(ctx, StartLimit, func(ctx context.Context) error {
		conn, err := new(net.Dialer).DialContext(ctx, network, address)
		if err != nil {
			return p.withLog(err)
		}
		return conn.Close()
	}, p)
}

// AwaitSuccess waits until the process has exited, and returns an error unless its exit code is 0.
func (p *Process) AwaitSuccess(ctx context.Context) error {
	select {
	case <-p.ended:
	case <-ctx.Done():
		return ctx.Err()
	}
	if !p.state.Success() {
		return p.exitError()
	}
	return nil
}

func (p *Process) exitError() error {
	return fmt.Errorf("%s has ended (%s); the end of its log:\n%s", p.Name, p.state, p.Tail(12))
}

func (p Program) withLog(err error) error {
	return fmt.Errorf("%s: %w; the end of its log:\n%s", p.Name, err, p.Tail(12))
}
