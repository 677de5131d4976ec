package gossip

import (
	"cmp"
	"fmt"
	"time"

	"github.com/hashicorp/memberlist"
)

// Profile names a set of timings.
type Profile string

// The profiles. Any pause of a member longer than about five probe intervals
// counts as its death, so a slower network needs a slower profile.
const (
	LAN   Profile = "lan"   // a death is noticed in about 1.3 s, with 3 as with 100 members
	WAN   Profile = "wan"   // about 6 s; tolerates pauses and round trips of a long way
	Local Profile = "local" // one machine: as lan
)

// WANSlow is how long a member may take to acknowledge a write with the profile WAN: twice its longest round trip.
const WANSlow = 800 * time.Millisecond

// WANDetection is the time by which a dead member is Failed with the profile WAN, as a rule.
const WANDetection = 10 * time.Second

// timings are what differs between profiles.
type timings struct {
	probeInterval, probeTimeout time.Duration
	gossipInterval              time.Duration
	detection                   time.Duration // by then a dead member is Failed, as a rule
}

func (p Profile) timings() (timings, error) {
	switch p {
	case LAN, Local, "":
		return timings{200 * time.Millisecond, 80 * time.Millisecond, 200 * time.Millisecond, 3 * time.Second}, nil
	case WAN:
		return timings{time.Second, 400 * time.Millisecond, 200 * time.Millisecond, WANDetection}, nil
	}
	return timings{}, fmt.Errorf("unknown gossip profile %q: use lan, wan or local", string(p))
}

// TooFar explains that a round trip between two members is why the probes of this profile fail. It returns "" if it is not.
func (p Profile) TooFar(from, to string, roundTrip time.Duration) (problem, advice string) {
	t, err := p.timings()
	if err != nil || roundTrip < t.probeTimeout*3/4 {
		return "", ""
	}
	advice = `set profile = "wan" on all agents`
	if wan, _ := WAN.timings(); p == WAN || roundTrip > wan.probeTimeout {
		advice = "that is too long for any profile, so check the link's bandwidth, load and distance"
	}
	return fmt.Sprintf("a round trip from %s to %s takes %d ms, and the profile %q waits only %d ms",
		from, to, roundTrip.Milliseconds(), cmp.Or(p, LAN), t.probeTimeout.Milliseconds()), advice
}

const (
	dialTimeout = 2 * time.Second

	// reclaimTime is how long the name of a failed member is kept for it, so that
	// one that only paused finds it free. The same member may take it along to
	// another address at once.
	reclaimTime = 5 * time.Second

	// udpBuffer keeps packets, with what memberlist and the tag add, below
	// the smallest common MTU.
	udpBuffer = 1400 - tagSize - 5
)

// slack returns how much longer a member may take to respond once its machine has accepted the connection. A probe
// that gets no response by UDP ends with such a connection, so a member that is only busy is not suspected. Every member
// passes each suspicion and its refutation on many times: in a large cluster that is enough work to cause the next.
func (g *Gossip) slack() time.Duration {
	return min(time.Duration(g.known.Load()/10)*500*time.Millisecond, 3*time.Second)
}

// config returns memberlist's settings. The probe timeout is below half of the
// interval, since a helper's "no response either" takes one more timeout and
// would otherwise always come too late and count against the prober's own
// health. SuspicionMaxTimeoutMult is 4, since with 2 a member that was cut off
// for half a second would declare healthy ones dead. RetransmitMult is 8, since
// 4 are all sent in one go to as many: a member of a small cluster that misses
// that learns of a suspicion, or of a tombstone, only much later.
func (t timings) config() *memberlist.Config {
	c := memberlist.DefaultLANConfig()
	c.ProbeInterval, c.ProbeTimeout = t.probeInterval, t.probeTimeout
	c.SuspicionMult, c.SuspicionMaxTimeoutMult = 4, 4
	c.AwarenessMaxMultiplier = 4
	c.GossipInterval, c.GossipNodes = t.gossipInterval, 4
	c.RetransmitMult = 8
	c.TCPTimeout = dialTimeout
	c.PushPullInterval = 15 * time.Second
	c.GossipToTheDeadTime = 30 * time.Second
	c.DeadNodeReclaimTime = 1 // NotifyAlive reserves names for longer
	c.HandoffQueueDepth = 4096
	c.QueueCheckInterval = 10 * time.Second
	c.UDPBufferSize = udpBuffer
	c.EnableCompression = false
	c.DelegateProtocolMin, c.DelegateProtocolMax, c.DelegateProtocolVersion = 1, 1, 1
	return c
}
