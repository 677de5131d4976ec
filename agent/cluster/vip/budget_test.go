package vip

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/rondel-project/rondel/agent/internal/link"
	"github.com/rondel-project/rondel/agent/mesh/rpc"
)

// port records the packets for one address, as a switch sees them.
type port struct {
	inUse atomic.Bool // by another machine

	mu                    sync.Mutex
	probes, announcements []time.Time
}

func (p *port) record(to *[]time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	*to = append(*to, time.Now())
}

func (p *port) packets() (probes, announcements []time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Clone(p.probes), slices.Clone(p.announcements)
}

func (*port) Renew() (string, error) { return "", nil }
func (*port) Remove() error          { return nil }

func (*port) Listen(ctx context.Context, _ func(link.Claim)) error {
	<-ctx.Done()
	return nil
}

func (p *port) Announce(uint8, int8) error {
	p.record(&p.announcements)
	return nil
}

func (p *port) Probe(uint8) error {
	for sent := range link.Probes {
		if p.record(&p.probes); p.inUse.Load() {
			return &link.InUseError{Sent: sent + 1}
		}
		time.Sleep(link.ProbeTime / link.Probes)
	}
	return nil
}

// runAlone runs a member with so many addresses, which another machine has at first.
func runAlone(t *testing.T, format string, addresses int) (*Manager, []*port) {
	links, ports := map[netip.Addr]Link{}, make([]*port, addresses)
	for i := range ports {
		ports[i] = &port{}
		ports[i].inUse.Store(true)
		links[netip.MustParseAddr(fmt.Sprintf(format, i+1))] = ports[i]
	}
	m := New(Options{Links: links, Rank: func() Rank { return Fit }, Members: func() []rpc.Target { return nil }, Log: hclog.NewNullLogger()})
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	running.Go(func() { _ = m.Run(t.Context()) })
	return m, ports
}

// leastSpan returns the shortest time in which so many packets were sent.
func leastSpan(times []time.Time, packets int) time.Duration {
	slices.SortFunc(times, time.Time.Compare)
	least := time.Hour
	for i := packets - 1; i < len(times); i++ {
		least = min(least, times[i].Sub(times[i-packets+1]))
	}
	return least
}

func TestAddressesShareOneBudget(t *testing.T) {
	for _, addresses := range []int{1, 3, 12} {
		synctest.Test(t, func(t *testing.T) {
			m, ports := runAlone(t, "10.0.0.%d", addresses)
			time.Sleep(20 * time.Second)
			for i, p := range ports {
				if probes, _ := p.packets(); leastSpan(probes, 2) < time.Second || !m.States()[i].IsUsedOutside() {
					t.Errorf("%d addresses: probes come within %s after a conflict: %+v", addresses, leastSpan(probes, 2), m.States()[i])
				}
				p.inUse.Store(false)
			}
			time.Sleep(time.Minute)
			var all []time.Time
			for _, p := range ports {
				probes, announcements := p.packets()
				if len(announcements) < 5 {
					t.Fatalf("%d addresses: one was announced %d times", addresses, len(announcements))
				}
				all = slices.Concat(all, probes, announcements)
			}
			if span := leastSpan(all, packetsPerSecond+1); span <= time.Second {
				t.Errorf("%d addresses: %d packets within %s", addresses, packetsPerSecond+1, span)
			}
		})
	}
}

func TestAdvertisementsAreASecondApart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, ports := runAlone(t, "fd00::%d", 1)
		ports[0].inUse.Store(false)
		time.Sleep(10 * time.Second)
		if _, sent := ports[0].packets(); len(sent) < 4 || leastSpan(sent, 2) < time.Second {
			t.Errorf("%d advertisements, two of them within %s", len(sent), leastSpan(sent, 2))
		}
	})
}

// The kernel of a killed holder answers probes until the address expires there, which can be late.
func TestConflictsDoNotDelayAFailover(t *testing.T) {
	for late := time.Duration(0); late <= 400*time.Millisecond; late += 10 * time.Millisecond {
		synctest.Test(t, func(t *testing.T) {
			m, ports := runAlone(t, "10.0.0.%d", 1)
			for range 5 {
				time.Sleep(renewEvery)
				m.Receive(Message{Address: m.States()[0].Address, Member: "other", Holds: true})
			}
			time.Sleep(link.Lifetime + late)
			ports[0].inUse.Store(false)
			time.Sleep(tick + link.ProbeTime)
			synctest.Wait()
			if probes, announcements := ports[0].packets(); len(announcements) == 0 {
				t.Errorf("the address has expired %s late, and is not announced after %d probes", late, len(probes))
			}
		})
	}
}
