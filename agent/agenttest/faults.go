package agenttest

import (
	"context"
	"net/netip"
	"slices"
	"time"

	"github.com/rondel-project/rondel/agent/config"
)

// Cut separates the named members from all others, in both directions. Nothing is refused:
// packets are lost.
func (c *Cluster) Cut(names ...string) {
	c.islands = append(c.islands, names)
	c.link()
}

// CutLink separates two members from each other only.
func (c *Cluster) CutLink(a, b string) {
	c.links = append(c.links, [2]string{a, b})
	c.link()
}

// CutOneWay loses everything that one member sends another, but not the other direction.
// New connections between them need both, and fail.
func (c *Cluster) CutOneWay(from, to string) {
	c.oneWay = append(c.oneWay, [2]string{from, to})
	c.link()
}

// CutAllButGossip separates a member from all others, while gossip still finds it alive.
func (c *Cluster) CutAllButGossip(name string) {
	c.closed = append(c.closed, name)
	c.link()
}

// Heal ends all cuts and delays. Bytes that waited arrive.
func (c *Cluster) Heal() {
	c.islands, c.links, c.oneWay, c.closed = nil, nil, nil, nil
	clear(c.slow)
	c.gossip.Heal()
	c.link()
}

// Slow delays everything that a member sends.
func (c *Cluster) Slow(name string, d time.Duration) {
	c.slow[name] = d
	c.gossip.Slow(netip.AddrPortFrom(c.addrOf(name), gossipPort), d)
	c.link()
}

// link applies the present cuts to the network, also for members that were added since.
func (c *Cluster) link() {
	c.net.update(func() {
		clear(c.net.cut)
		clear(c.net.slow)
		for name, d := range c.slow {
			c.net.slow[c.addrOf(name)] = d
		}
		for _, l := range c.links {
			c.net.cut[[2]netip.Addr{c.addrOf(l[0]), c.addrOf(l[1])}] = true
			c.net.cut[[2]netip.Addr{c.addrOf(l[1]), c.addrOf(l[0])}] = true
		}
		for _, l := range c.oneWay {
			c.net.cut[[2]netip.Addr{c.addrOf(l[0]), c.addrOf(l[1])}] = true
		}
		for _, name := range c.closed {
			for _, m := range c.last() {
				c.net.cut[[2]netip.Addr{c.addrOf(name), m.Addr}] = true
				c.net.cut[[2]netip.Addr{m.Addr, c.addrOf(name)}] = true
			}
		}
		for _, addr := range c.silent {
			for _, m := range c.last() {
				c.net.cut[[2]netip.Addr{addr, m.Addr}] = true
			}
		}
		for _, island := range c.islands {
			for _, in := range island {
				for _, m := range c.last() {
					if !slices.Contains(island, m.Name) {
						c.net.cut[[2]netip.Addr{c.addrOf(in), m.Addr}] = true
						c.net.cut[[2]netip.Addr{m.Addr, c.addrOf(in)}] = true
					}
				}
			}
		}
	})
	for _, l := range c.links {
		a, b := netip.AddrPortFrom(c.addrOf(l[0]), gossipPort), netip.AddrPortFrom(c.addrOf(l[1]), gossipPort)
		c.gossip.CutOneWay(a, b)
		c.gossip.CutOneWay(b, a)
	}
	for _, l := range c.oneWay {
		c.gossip.CutOneWay(netip.AddrPortFrom(c.addrOf(l[0]), gossipPort), netip.AddrPortFrom(c.addrOf(l[1]), gossipPort))
	}
	for _, island := range c.islands {
		var addrs []netip.AddrPort
		for _, name := range island {
			addrs = append(addrs, netip.AddrPortFrom(c.addrOf(name), gossipPort))
		}
		c.gossip.Cut(addrs...)
	}
}

// Crash kills a member's process: its memory is lost, and new connections are refused.
func (c *Cluster) Crash(name string) {
	m := c.Member(name)
	m.ended.Store(true)
	c.gossip.Crash(netip.AddrPortFrom(m.Addr, gossipPort))
	m.cancel() // first, or the agent may take its closed ports for a failure, and save its sessions
	m.host.kill()
}

// Unplug takes the power from a member's machine. Unlike after Crash, new connections are
// not refused but time out.
func (c *Cluster) Unplug(name string) {
	c.Cut(name)
	c.Crash(name)
}

// Restart starts a member again. If its process still runs, it is killed first. Without
// keepDir the data directory is lost, and it is a new member.
func (c *Cluster) Restart(name string, keepDir bool, configure ...func(*config.Runtime)) *Member {
	c.t.Helper()
	if m := c.Member(name); !m.ended.Load() {
		c.Crash(name)
	}
	<-c.Member(name).done
	if !keepDir {
		c.wipe(name)
	}
	m, err := c.TryStart(name, configure...)
	if err != nil {
		c.t.Fatalf("restart %s: %v", name, err)
	}
	return m
}

// Move starts a member again whose process has ended, with its data directory and another
// address, as containers do.
func (c *Cluster) Move(name string) *Member {
	c.t.Helper()
	old := c.Member(name)
	<-old.done
	for i, island := range c.islands {
		if slices.Contains(island, name) { // it had no power: its address stays silent
			c.silent = append(c.silent, old.Addr)
			c.islands[i] = slices.DeleteFunc(slices.Clone(island), func(n string) bool { return n == name })
		}
	}
	c.moves[name]++
	return c.Restart(name, true)
}

// Stop stops a member as SIGTERM does, and waits until its process has ended.
func (c *Cluster) Stop(name string) {
	c.t.Helper()
	m := c.Member(name)
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()
	if err := m.Close(ctx); err != nil {
		c.t.Fatalf("stop %s: %v", name, err)
	}
	if err := m.Wait(); err != nil {
		c.t.Errorf("%s ended: %v", name, err)
	}
}

// Leaving removes a member from those that Members returns, so that clients use the
// others. Its process runs on.
func (c *Cluster) Leaving(name string) *Member {
	c.t.Helper()
	m := c.Member(name)
	m.ended.Store(true)
	return m
}

// Wait waits for the end of the member's process, and returns Run's error.
func (m *Member) Wait() error {
	<-m.done
	m.ended.Store(true)
	return m.err
}
