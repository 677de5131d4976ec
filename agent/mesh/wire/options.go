package wire

import (
	"context"
	"net"
	"net/netip"
	"sync/atomic"
	"time"

	"github.com/rondel-project/rondel/agent/auth/secret"
	"github.com/rondel-project/rondel/agent/internal/netloop"
	"github.com/rondel-project/rondel/agent/mesh/member"
)

// Options configure a Transport. Listener, Self and Keyring are required; all others have a
// default.
type Options struct {
	Listener net.Listener
	// Dial makes a connection; it must end with ctx. The error of a refused one
	// must be syscall.ECONNREFUSED.
	Dial func(ctx context.Context, addr string) (net.Conn, error)
	// Self returns this agent's greeting, without Offset; a zero Wall is the system's time. It is called from many
	// goroutines.
	Self func() Hello
	// Greeted, if set, takes the other end's greeting before a connection is used.
	Greeted func(Hello)
	// Keyring is the secrets by which members know each other.
	Keyring *secret.Keyring
	// PKI, if set, returns what takes the place of certificates that are derived
	// from the secret; nil: nothing does.
	PKI func() *PKI
	// Member reports whether an agent is a member; nil: all are. Others with the
	// secret may call, which they have to before they are members, but have no part
	// in Raft.
	Member func(member.ID) bool
	// MemberAddr reports whether a member has this address; nil: none has. Connections
	// from there are not limited by those of other addresses that have not greeted.
	MemberAddr func(netip.Addr) bool
	// Loops, if set, read the foreground lanes; else each has a goroutine.
	Loops *netloop.Pool
	// Handled, if set, is called after messages have been handled that were not read
	// by Loops: those have a call of their own after each round.
	Handled func()

	MaxFrame         int // bytes, kind included; 64 MiB
	QueueBytes       int // bytes that may wait for one lane of one peer; 16 MiB
	MaxCalls         int // handlers running at once for one connection; 256
	DialTimeout      time.Duration
	WriteTimeout     time.Duration // without progress
	PingInterval     time.Duration
	PingTimeout      time.Duration // five times that on the bulk lane
	IdleTimeout      time.Duration // before an unused connection is closed
	QueueAge         time.Duration // how long messages wait for a connection
	BackoffMin       time.Duration
	BackoffMax       time.Duration
	RefusedPause     time.Duration // the shortest time between two refused attempts
	HandshakeTimeout time.Duration
}

// bulkFactor is how much longer the bulk lane waits for pings than the other lanes.
const bulkFactor = 5

func (o Options) withDefaults() Options {
	if o.Dial == nil {
		o.Dial = dialTCP
	}
	orInt := func(v *int, d int) {
		if *v == 0 {
			*v = d
		}
	}
	orTime := func(v *time.Duration, d time.Duration) {
		if *v == 0 {
			*v = d
		}
	}
	orInt(&o.MaxFrame, 64<<20)
	orInt(&o.QueueBytes, 16<<20)
	orInt(&o.MaxCalls, 256)
	orTime(&o.DialTimeout, 2*time.Second)
	orTime(&o.HandshakeTimeout, 2*time.Second)
	orTime(&o.WriteTimeout, 2*time.Second)
	orTime(&o.PingInterval, time.Second)
	orTime(&o.PingTimeout, 2*time.Second)
	orTime(&o.IdleTimeout, time.Minute)
	orTime(&o.QueueAge, time.Second)
	orTime(&o.BackoffMin, 50*time.Millisecond)
	orTime(&o.BackoffMax, time.Second)
	orTime(&o.RefusedPause, 20*time.Millisecond)
	return o
}

// Stats are the counts since the transport was created.
type Stats struct {
	Dropped     uint64 // messages that Send refused
	Unreachable uint64 // failed attempts and lost connections
	Broken      uint64 // connections closed for a broken greeting or frame
	Refused     uint64 // connections refused: another boot, member, cluster or version
}

type counters struct{ dropped, unreachable, broken, refused atomic.Uint64 }

// Stats returns the counts so far.
func (t *Transport) Stats() Stats {
	return Stats{
		Dropped:     t.stats.dropped.Load(),
		Unreachable: t.stats.unreachable.Load(),
		Broken:      t.stats.broken.Load(),
		Refused:     t.stats.refused.Load(),
	}
}
