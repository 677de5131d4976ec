package doctor

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/rondel-project/rondel/agent/catalog/check"
	"github.com/rondel-project/rondel/agent/mesh/gossip"
	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/mesh/wire"
	"github.com/rondel-project/rondel/agent/status/verdict"
)

// probeFor is how long a probe without a response is repeated: a packet may be lost, or a member busy.
const probeFor = 3 * time.Second

// link is what probes have shown of the way to another member.
type link struct {
	to               gossip.Member
	gossip, udp, rpc error
	roundTrip        time.Duration // measured only if a probe has failed
}

// probeAll probes all other members and the addresses to join. It also returns the members that can be asked.
func (d *Doctor) probeAll(ctx context.Context) (f findings, reached []gossip.Member) {
	self := d.Gossip.Self()
	members := slices.DeleteFunc(d.Gossip.Members(), func(m gossip.Member) bool { return m.ID == self.ID || m.Status == member.Left })
	slices.SortFunc(members, func(a, b gossip.Member) int { return member.CompareNames(a.Name, b.Name) })
	joins := make(chan findings, 1)
	go func() { joins <- d.probeJoins(ctx, self, members) }()
	for _, l := range parallel(members, func(m gossip.Member) link { return d.probe(ctx, m) }) {
		if f.link(self.Name, l, gossip.Profile(d.Config().Join.Profile)); l.rpc == nil {
			reached = append(reached, l.to)
		}
	}
	f.clock(self.Name, d.ClockLead()) // the greetings have compared it again
	return slices.Concat(f, <-joins, d.probeProxies(ctx, self, reached)), reached
}

func (d *Doctor) probe(ctx context.Context, m gossip.Member) link {
	l := link{to: m}
	var probing sync.WaitGroup
	if m.GossipPort != 0 { // unknown for a member that has failed before this agent's start
		probing.Go(func() { l.gossip = insist(ctx, func() error { return d.Gossip.Greet(ctx, m.Gossip()) }) })
		probing.Go(func() { l.udp = insist(ctx, func() error { return d.Gossip.PingUDP(m) }) })
	}
	l.rpc = insist(ctx, func() error {
		_, err := d.Transport.Greet(ctx, m.RPC().String(), m.ID)
		return err
	})
	if probing.Wait(); l.udp != nil || l.rpc != nil {
		l.roundTrip, _ = d.Transport.RoundTrip(ctx, m.RPC().String()) // the probes explain a failure
	}
	return l
}

// insist repeats a probe until it has a definite result, for probeFor at most.
func insist(ctx context.Context, probe func() error) error {
	for began := time.Now(); ; time.Sleep(100 * time.Millisecond) {
		err := probe()
		if err == nil || errors.Is(err, syscall.ECONNREFUSED) || isRejection(err) || ctx.Err() != nil || time.Since(began) > probeFor {
			return err
		}
	}
}

// isRejection reports whether an agent has responded, and does not accept this one.
func isRejection(err error) bool {
	var refused *wire.RefusedError
	return gossip.IsRefusal(err) || errors.Is(err, wire.ErrSecret) || errors.As(err, &refused)
}

// probeJoins probes the addresses to join at which no member is known.
func (d *Doctor) probeJoins(ctx context.Context, self gossip.Member, members []gossip.Member) (f findings) {
	status, join := check.Critical, d.Config().Join
	if self.Cluster != [16]byte{} {
		status = check.Warning // lists of a running cluster outlive their machines
	}
	addrs := slices.DeleteFunc(f.resolve(ctx, status, self.Name, self.Gossip(), slices.Concat(join.Once, join.Retry)), func(at netip.AddrPort) bool {
		return slices.ContainsFunc(members, func(m gossip.Member) bool { return m.Gossip() == at })
	})
	for i, err := range parallel(addrs, func(at netip.AddrPort) error { return insist(ctx, func() error { return d.Gossip.Greet(ctx, at) }) }) {
		f.connection(status, self.Name, "the agent to join", addrs[i], err)
	}
	return f
}

func (f *findings) resolve(ctx context.Context, status check.Status, from string, self netip.AddrPort, names []string) []netip.AddrPort {
	addrs, errs := gossip.Resolve(ctx, names, self)
	for _, err := range errs {
		f.add(status, "tcp", fmt.Sprintf("%s cannot %v", from, err), "correct retry_join, or the name in DNS")
	}
	return addrs
}

func (f *findings) link(from string, l link, profile gossip.Profile) {
	to := l.to.Name
	if problem, advice := profile.TooFar(from, to, l.roundTrip); problem != "" {
		f.warn("udp", problem, advice)
		if l.udp = nil; l.rpc != nil && !isRejection(l.rpc) { // the handshake takes too long as well
			return
		}
	}
	if l.rpc != nil && l.gossip != nil && l.udp != nil && !isRejection(l.gossip) {
		f.fail("tcp", fmt.Sprintf("%s cannot reach %s at %s (TCP), nor at port %d (TCP and UDP)", from, to, l.to.RPC(), l.to.GossipPort),
			fmt.Sprintf("start %s and its agent, or open these ports", to))
		return
	}
	if f.connection(check.Critical, from, to, l.to.Gossip(), l.gossip); isRejection(l.gossip) {
		return // the other probes fail for the same reason
	}
	f.connection(check.Critical, from, to, l.to.RPC(), l.rpc)
	if l.udp != nil {
		f.fail("udp", fmt.Sprintf("%s cannot reach %s at %s (UDP)", from, to, l.to.Gossip()),
			fmt.Sprintf("allow UDP port %d between the members, in both directions; without it, changes spread slowly", l.to.GossipPort))
	}
}

// clock judges a member's clock as health does.
func (f *findings) clock(name string, lead time.Duration) {
	if problem := verdict.WrongClock(lead); problem != "" {
		f.warn("clock", "the clock of "+name+" "+problem, verdict.ClockAdvice)
	}
}

// connection explains the error of a connection to an agent. Status is for one that does not respond.
func (f *findings) connection(status check.Status, from, to string, at netip.AddrPort, err error) {
	unreachable := fmt.Sprintf("%s cannot reach %s at %s (TCP)", from, to, at)
	rejected := fmt.Sprintf("%s connects to %s at %s, but the handshake fails: %v", from, to, at, err)
	switch dial := (*net.OpError)(nil); {
	case err == nil:
	case errors.Is(err, gossip.ErrKeysDiffer):
		f.fail("secret", fmt.Sprintf("%s and %s at %s have different secrets", from, to, at), "give all agents the same `secret`, and restart the one that had another")
	case errors.Is(err, gossip.ErrVersion):
		f.fail("version", rejected, "run the same release on all machines")
	case errors.Is(err, gossip.ErrOtherCluster):
		f.fail("cluster", rejected, "correct retry_join, or remove the data directory that is from an earlier cluster")
	case errors.Is(err, gossip.ErrNameTaken):
		f.fail("cluster", rejected, "give each agent its own node_name")
	case errors.Is(err, syscall.ECONNREFUSED):
		f.add(status, "tcp", unreachable, "the connection is refused: start the agent there, compare its bind and ports with this address, or remove a firewall rule that rejects it")
	case errors.As(err, &dial) && dial.Op == "dial":
		f.add(status, "tcp", unreachable, fmt.Sprintf("nothing responds: allow TCP port %d between the members in firewalls and security groups, and check that the machine is up", at.Port()))
	default:
		f.fail("tcp", rejected, "check that this agent listens at that port and is not frozen, the certificates in the tls section of both, and the network's MTU")
	}
}
