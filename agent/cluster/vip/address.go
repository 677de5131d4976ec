package vip

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/rondel-project/rondel/agent/cluster/vip/link"
)

const (
	// tick is the longest pause between steps. Pauses vary, so that members seldom probe together.
	tick       = 200 * time.Millisecond
	renewEvery = link.Lifetime / 5
	askTimeout = link.Lifetime / 4

	// grace is how long a holder may be unable to serve, so that an election moves no address.
	grace = time.Second
	// settleTime is how long the kernel of a former holder may still answer for the address.
	settleTime    = 2 * link.Lifetime
	announceEvery = 10 * time.Second
	reachWindow   = time.Minute
)

// address is one virtual IP that this member may hold.
type address struct {
	opt     Options
	ip      netip.Addr
	link    Link
	holders *holders
	log     hclog.Logger

	mu        sync.Mutex // guards the rest
	held      bool
	stopping  bool
	renewed   time.Time
	announced time.Time
	contested time.Time // when another machine may last have had the address
	served    time.Time // when this member could last serve users
	reach     int
	reachAt   time.Time
	failing   time.Time // since when taking the address has failed
	failure   error     // set once that has lasted for settleTime
}

func (a *address) run(ctx context.Context) {
	var sending sync.WaitGroup
	defer sending.Wait()
	for ctx.Err() == nil {
		if beat := a.step(ctx); beat.Holds {
			for _, to := range a.opt.Members() {
				sending.Go(func() {
					ctx, cancel := context.WithTimeout(ctx, askTimeout)
					defer cancel()
					if reply, err := a.opt.Ask(ctx, to, beat); err == nil && reply.Holds {
						a.meet(reply)
					}
				})
			}
			a.announce()
		}
		select {
		case <-ctx.Done():
		case <-time.After(tick - rand.N(tick/2)):
		}
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.stopping = true
	a.release("the agent stops")
}

// step takes, renews or releases the address. It returns a heartbeat if one is due.
func (a *address) step(ctx context.Context) Message {
	serving, members := a.opt.Serving(), len(a.opt.Members())
	a.mu.Lock()
	defer a.mu.Unlock()
	now := time.Now()
	if serving || a.stopping {
		a.served = now
	}
	if !a.held || members <= a.reach || now.Sub(a.reachAt) > reachWindow {
		a.reach, a.reachAt = members, now
	}
	switch {
	case !a.held && serving && !a.stopping && a.holders.isSilent(a.ip):
		a.noteFailure(a.claim())
		return a.state()
	case !a.held:
		a.noteFailure(nil)
	case now.Sub(a.renewed) >= link.Lifetime:
		a.release("the agent was paused, and another member may have it")
	case now.Sub(a.served) > grace:
		if !a.offer(ctx) {
			a.release("the agent does not serve")
		}
	case now.Sub(a.renewed) >= renewEvery:
		if err := a.renew(); err != nil {
			a.release(err.Error())
		}
		return a.state()
	}
	return Message{}
}

// claim takes the address unless a machine answers for it. It unlocks a.mu while it probes.
func (a *address) claim() error {
	a.mu.Unlock()
	err := a.link.Probe()
	a.mu.Lock()
	if err != nil || a.stopping || !a.holders.isSilent(a.ip) {
		return err
	}
	return a.take()
}

func (a *address) take() error {
	if err := a.renew(); err != nil {
		return err
	}
	a.contested, a.served = a.renewed, a.renewed
	a.noteFailure(nil)
	a.log.Info("took the virtual IP")
	return nil
}

func (a *address) renew() error {
	now := time.Now()
	if err := a.link.Renew(); err != nil {
		return err
	}
	a.held, a.renewed = true, now
	a.holders.note(a.state())
	return nil
}

func (a *address) release(reason string) {
	if a.held {
		a.log.Info("released the virtual IP", "reason", reason)
	}
	a.held = false
	if time.Since(a.renewed) > settleTime {
		return // if the machine has the address, it is not from this agent
	}
	if err := a.link.Remove(); err != nil {
		a.log.Warn("cannot remove the virtual IP; it will expire", "error", err)
	}
}

// announce tells the network where the address is: often while it is contested, then seldom.
func (a *address) announce() {
	a.mu.Lock()
	defer a.mu.Unlock()
	if !a.held || time.Since(a.contested) > settleTime && time.Since(a.announced) < announceEvery {
		return
	}
	a.announced = time.Now()
	if err := a.link.Announce(); err != nil {
		a.log.Warn("cannot announce the virtual IP", "error", err)
	}
}

func (a *address) stop(ctx context.Context) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.stopping, a.reach, a.reachAt = true, -1, time.Now() // it yields to any other holder
	if a.held {
		a.offer(ctx)
	}
}

// offer reports whether another member has taken the address over. It unlocks a.mu while it asks.
//
// The address then stays in the kernel until it expires or the agent stops. Otherwise responses
// that are under way could not be sent, and their clients would wait until they time out.
func (a *address) offer(ctx context.Context) (taken bool) {
	a.held = false
	a.mu.Unlock()
	defer func() {
		a.mu.Lock()
		a.held = !taken
	}()
	ctx, cancel := context.WithTimeout(ctx, 2*askTimeout)
	defer cancel()
	for _, to := range a.opt.Members() {
		ctx, cancel := context.WithTimeout(ctx, askTimeout)
		reply, err := a.opt.Ask(ctx, to, Message{Address: a.ip, Member: a.opt.Self, Offer: true})
		cancel()
		if err == nil && reply.Holds {
			a.holders.note(reply)
			a.log.Info("handed the virtual IP over", "to", reply.Member)
			return true
		}
	}
	return false
}

func (a *address) receive(from Message) Message {
	accept := from.Offer && a.opt.Serving()
	if accept {
		defer a.announce()
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.contested = time.Now()
	if accept && !a.held && !a.stopping {
		a.noteFailure(a.take())
	}
	return a.state()
}

// meet decides between this holder and one that has replied to its heartbeat. The other's own
// heartbeats would not do: one can arrive after its sender has handed the address over.
func (a *address) meet(other Message) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.contested = time.Now()
	if a.held && other.beats(a.state()) {
		a.release(other.Member + " holds it too")
		a.holders.note(other)
	}
}

func (a *address) state() Message {
	return Message{Address: a.ip, Member: a.opt.Self, Holds: a.held, Reach: a.reach}
}

// noteFailure records the result of an attempt to take the address, and logs a lasting failure once.
func (a *address) noteFailure(err error) {
	switch {
	case err == nil:
		a.failing, a.failure = time.Time{}, nil
	case a.failing.IsZero():
		a.failing = time.Now()
	case time.Since(a.failing) > settleTime:
		if a.failure == nil {
			a.log.Error("cannot take the virtual IP", "error", err)
		}
		a.failure = err
	}
}

func (a *address) problem() string {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.failure == nil {
		return ""
	}
	return fmt.Sprintf("%s cannot take the virtual IP %s: %v.", a.opt.Self, a.ip, a.failure)
}
