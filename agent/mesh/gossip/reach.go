package gossip

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"
)

// maxJoinErrors limits the errors that are kept, since anybody can cause one by connecting.
const maxJoinErrors = 16

// joinErrors has the last failed handshake with each address. The port of an agent that has
// dialled this one is unknown, and zero.
type joinErrors struct {
	mu sync.Mutex
	at map[netip.AddrPort]mismatch
}

// note records the outcome of a handshake.
func (j *joinErrors) note(addr netip.AddrPort, err error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	maps.DeleteFunc(j.at, func(at netip.AddrPort, m mismatch) bool { return at == addr || time.Since(m.at) >= mismatchShown })
	if err == nil || len(j.at) == maxJoinErrors {
		return
	}
	if j.at == nil {
		j.at = map[netip.AddrPort]mismatch{}
	}
	j.at[addr] = mismatch{err, time.Now()}
}

// JoinErrors returns why this agent has lately failed to join agents that are still missing: those
// that reject it or are rejected, and those that do not respond.
func (g *Gossip) JoinErrors() (rejected, silent []error) {
	members := g.Members()
	g.joinErrors.mu.Lock()
	defer g.joinErrors.mu.Unlock()
	for _, addr := range slices.SortedFunc(maps.Keys(g.joinErrors.at), netip.AddrPort.Compare) {
		joined := slices.ContainsFunc(members, func(m Member) bool {
			return m.IsPresent() && m.Addr == addr.Addr() && (addr.Port() == 0 || addr.Port() == m.GossipPort)
		})
		switch m := g.joinErrors.at[addr]; {
		case joined, time.Since(m.at) >= mismatchShown, errors.Is(m.err, errSelf), errors.Is(m.err, errOldRun):
		case addr.Port() == 0:
			rejected = append(rejected, fmt.Errorf("%s rejects the agent at %s: %w", g.opts.Name, addr.Addr(), m.err))
		case refusal(m.err) != nil:
			rejected = append(rejected, fmt.Errorf("%s cannot join the agent at %s: %w", g.opts.Name, addr, m.err))
		default:
			silent = append(silent, fmt.Errorf("%s cannot reach an agent at %s (TCP)", g.opts.Name, addr))
		}
	}
	return rejected, silent
}

// PingUDP sends a member one packet, and waits for the response as long as a probe does.
func (g *Gossip) PingUDP(m Member) error {
	_, err := g.ml.Ping(m.Name, net.UDPAddrFromAddrPort(m.Gossip()))
	return err
}

// Greet makes a handshake with the agent at an address, without joining it.
func (g *Gossip) Greet(ctx context.Context, addr netip.AddrPort) error {
	if _, err := g.trans.ask(ctx, addr, g.hello(helloAsk)); !errors.Is(err, errSelf) {
		return err
	}
	return nil
}

// IsRefusal reports whether a handshake has failed because the two agents cannot work together.
func IsRefusal(err error) bool { return refusal(err) != nil }

// Resolve returns the addresses that Join dials with the system's resolver.
func Resolve(ctx context.Context, addrs []string, self netip.AddrPort) ([]netip.AddrPort, []error) {
	return resolve(ctx, net.DefaultResolver, addrs, self)
}
