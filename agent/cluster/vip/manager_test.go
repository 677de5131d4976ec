package vip

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/rondel-project/rondel/agent/cluster/vip/link"
	"github.com/rondel-project/rondel/agent/rpc"
)

// network has machines in simulated time.
type network struct {
	sync.Mutex
	t        *testing.T
	machines []*machine
	gateway  *machine // the last to announce the address on segment 0
}

type machine struct {
	*Manager
	net        *network
	name       string
	expires    time.Time // of the address in its kernel
	segment    int
	firewalled bool // it reaches no member, but ARP works
	killed     bool
	unserving  bool
}

func (n *network) change(f func()) {
	n.Lock()
	defer n.Unlock()
	f()
}

func (m *machine) ifAlive(f func()) error {
	m.net.change(func() {
		if !m.killed {
			f()
		}
	})
	return nil
}

func (m *machine) Renew() error {
	return m.ifAlive(func() { m.expires = time.Now().Add(link.Lifetime) })
}

func (m *machine) Remove() error { return m.ifAlive(func() { m.expires = time.Time{} }) }

func (m *machine) Announce() error {
	return m.ifAlive(func() {
		if m.segment == 0 {
			m.net.gateway = m
		}
	})
}

func (m *machine) Probe() (err error) {
	holders := m.net.holders()
	m.net.change(func() {
		if slices.ContainsFunc(holders, func(h *machine) bool { return h != m && h.segment == m.segment }) {
			err = errors.New("in use")
		}
	})
	if err == nil {
		time.Sleep(150 * time.Millisecond)
	}
	return err
}

func (m *machine) members() (out []rpc.Target) {
	m.net.change(func() {
		for _, o := range m.net.machines {
			if o != m && o.segment == m.segment && !o.firewalled && !m.firewalled && !o.killed && !m.killed {
				out = append(out, rpc.Target{Name: o.name})
			}
		}
	})
	return out
}

func (n *network) holders() (out []*machine) {
	n.change(func() {
		out = slices.DeleteFunc(slices.Clone(n.machines), func(m *machine) bool { return !m.expires.After(time.Now()) })
	})
	return out
}

// holderAfter returns the only holder after some time, which the gateway must know.
func (n *network) holderAfter(d time.Duration) *machine {
	n.t.Helper()
	time.Sleep(d)
	synctest.Wait()
	holders := n.holders()
	n.Lock()
	defer n.Unlock()
	if len(holders) != 1 || holders[0] != n.gateway {
		n.t.Fatalf("%d holders, and the gateway sends to %s", len(holders), n.gateway.name)
	}
	return holders[0]
}

// simulate calls test with three members, once one of them holds the address.
func simulate(t *testing.T, test func(t *testing.T, n *network, holder *machine)) {
	synctest.Test(t, func(t *testing.T) {
		n, byName := &network{t: t}, map[string]*machine{}
		for i := range 3 {
			m := &machine{net: n, name: fmt.Sprint("web", i)}
			m.Manager = New(Options{
				Self: m.name, Links: map[netip.Addr]Link{netip.MustParseAddr("10.0.0.100"): m}, Members: m.members, Log: hclog.NewNullLogger(),
				Serving: func() (serving bool) {
					n.change(func() { serving = !m.unserving })
					return serving
				},
				Ask: func(_ context.Context, to rpc.Target, from Message) (Message, error) {
					return byName[to.Name].Receive(from), nil
				},
			})
			n.machines, byName[m.name] = append(n.machines, m), m
		}
		var running sync.WaitGroup
		t.Cleanup(running.Wait)
		for _, m := range n.machines {
			running.Go(func() { _ = m.Run(t.Context()) })
		}
		test(t, n, n.holderAfter(time.Minute))
	})
}

func TestKilledHolderIsReplacedWithinThreeSeconds(t *testing.T) {
	simulate(t, func(t *testing.T, n *network, old *machine) {
		n.change(func() { old.killed = true })
		next := n.holderAfter(3 * time.Second)
		for _, m := range n.machines {
			if m != old && (len(m.HeldBy(old.name)) > 0 || len(m.HeldBy(next.name)) != 1 || len(m.Problems()) > 0) {
				t.Errorf("%s has %q for the old holder, %q for the new one, and problems %q", m.name, m.HeldBy(old.name), m.HeldBy(next.name), m.Problems())
			}
		}
	})
}

func TestHandOver(t *testing.T) {
	simulate(t, func(t *testing.T, n *network, holder *machine) {
		for left := 2; left >= 0; left-- {
			holder.Retire()
			n.change(func() { holder.unserving = true })
			if n.holderAfter(10*time.Second) != holder {
				t.Fatal("the address has moved while requests could still be running")
			}
			holder.HandOver(t.Context())
			var next *machine
			n.change(func() { next = n.gateway })
			if (next == holder) != (left == 0) || n.holderAfter(10*time.Second) != next {
				t.Fatalf("with %d others, %s has handed over to %s", left, holder.name, next.name)
			}
			holder = next
		}
	})
}

func TestHolderThatCannotServe(t *testing.T) {
	simulate(t, func(t *testing.T, n *network, old *machine) {
		n.change(func() { old.unserving = true })
		if n.holderAfter(grace/2) != old {
			t.Error("the address has moved for a short interruption")
		}
		next := n.holderAfter(3 * time.Second)
		n.change(func() { old.unserving = false })
		if next == old || n.holderAfter(time.Minute) != next {
			t.Error("the address has not moved exactly once")
		}
	})
}

func TestFirewallMakesNoSecondHolder(t *testing.T) {
	simulate(t, func(t *testing.T, n *network, old *machine) {
		n.change(func() { old.firewalled = true })
		if n.holderAfter(time.Minute) != old {
			t.Error("the address has moved")
		}
		n.change(func() { old.unserving = true })
		if n.holderAfter(3*time.Second) == old {
			t.Error("a member that cannot serve keeps the address")
		}
	})
}

func TestLargerSideKeepsTheAddressAfterAPartition(t *testing.T) {
	for i := range 3 {
		simulate(t, func(t *testing.T, n *network, _ *machine) {
			alone := n.machines[i]
			n.change(func() { alone.segment = 1 })
			time.Sleep(10 * time.Second)
			if got := len(n.holders()); got != 2 {
				t.Fatalf("%d holders on two sides", got)
			}
			n.change(func() { alone.segment = 0 })
			if n.holderAfter(2*time.Second) == alone {
				t.Error("the member that was alone has won")
			}
		})
	}
}
