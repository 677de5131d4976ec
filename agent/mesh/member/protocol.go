package member

import (
	"fmt"
	"strconv"
)

// Protocol is a version of all that agents send to each other and store. A cluster uses one
// protocol at a time, which its table names. A release that adds a message, an operation or a
// field of a record adds a protocol, and uses the addition only where the table allows it.
type Protocol uint8

// The protocols. Protocol 1 cannot run beside any other.
const (
	Protocol1 Protocol = 1 // release 9cec3f5
	Protocol2 Protocol = 2 // release d9758204
	// Protocol3 adds session.Request.Watch and MayYield, and rpc.Subscriptions.
	// Its instances can have a unix socket, and speak FastCGI.
	// Its rpc.ListSessions also carries prefixes and cursors that are not UTF-8.
	// Its owners run Lua scripts, lists, and the Redis commands outside command.InProtocol2.
	// Its table has the zones of members, and its voters hand their votes on when they stop.
	// Its entries may have the route options for files, headers and rules; it adds rpc.ReadFile.
	// Its members save sessions at a stop (ring.Renew.Lacks, rpc.StopPhase), and stand in for stalled slots.
	// Its replicas limit the removed attributes of a record themselves. It adds rpc.VirtualIP.
	// Its replicas answer reads under leases and in polls, and its members report silent owners.
	// Its tunnels to instances share connections.
	Protocol3 Protocol = 3
	// Protocol4 adds the time limit and the stamp of a forwarded write, and what members say in a Pong.
	// Its keys have session.Marks and merge by them, and its leader says when tombstones are settled.
	// Its entries may have the route options for rewrites, logins and fallbacks; it adds rpc.CountRequest.
	// It commits several keys together, carries large keys, and compares large slots in parts.
	Protocol4 Protocol = 4

	// OldestProtocol and NewestProtocol bound the protocols that this binary speaks.
	OldestProtocol = Protocol2
	NewestProtocol = Protocol4
)

// Protocols is the range of protocols that an agent speaks. The zero value is that of an agent
// which publishes no range, and speaks Protocol2 alone.
type Protocols struct{ Min, Max Protocol }

// Oldest returns the first protocol of the range.
func (p Protocols) Oldest() Protocol { return max(p.Min, Protocol2) }

// Newest returns the last protocol of the range.
func (p Protocols) Newest() Protocol { return max(p.Max, Protocol2) }

// Overlaps reports whether both ranges have a protocol in common.
func (p Protocols) Overlaps(o Protocols) bool {
	return p.Oldest() <= o.Newest() && o.Oldest() <= p.Newest()
}

// String returns the range as in "2" or "2 to 3".
func (p Protocols) String() string {
	if p.Oldest() == p.Newest() {
		return strconv.Itoa(int(p.Newest()))
	}
	return fmt.Sprintf("%d to %d", p.Oldest(), p.Newest())
}
