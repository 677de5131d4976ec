package catalog

import (
	"cmp"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"time"

	"github.com/rondel-project/rondel/agent/catalog/check"
	"github.com/rondel-project/rondel/agent/mesh/member"
)

// Health is the state of an instance or of one of its checks.
type Health = check.Status

// The states. An instance with a warning gets traffic.
const (
	Passing  = check.Passing
	Warning  = check.Warning
	Critical = check.Critical
)

// The protocols of instances.
const (
	HTTP1 = "http1" // HTTP/1.1 without TLS
	HTTPS = "https" // HTTP/1.1 over TLS
	H2    = "h2"    // HTTP/2 over TLS
	H2C   = "h2c"   // HTTP/2 without TLS, with prior knowledge

	FastCGI = "fastcgi"
)

func worse(a, b Health) bool { return rank(a) > rank(b) }

func rank(h Health) byte {
	switch h {
	case Passing:
		return 0
	case Warning:
		return 1
	}
	return 2
}

func healthOf(rank byte) Health {
	switch rank {
	case 0:
		return Passing
	case 1:
		return Warning
	}
	return Critical
}

// CheckState is the state of one check.
type CheckState struct {
	Health Health
	Reason string
	Since  time.Time // zero for other members' instances
}

// Instance is one running instance of an application.
type Instance struct {
	Member     member.ID
	MemberName string
	ID         string
	Name       string // of the service
	Address    string // never empty in a Snapshot
	Port       int
	Socket     string // a unix socket, instead of Address and Port
	Weight     int
	Backup     bool
	ByAPI      bool // its address was registered or deployed, so its agent's files do not name it

	// These are set in a Snapshot, if the instance is one address of the host name in Address.
	IP        netip.Addr
	AddressID string // ID@ADDRESS, also while the name has one address and ID is that of the registration
	Heir      bool   // it has the clients that are bound to the id of the registration

	Protocol       string        // one of the protocols above
	SendProxy      string        // which PROXY header its connections begin with: "", v1 or v2
	MaxConnections int           // requests that each proxy sends it at a time; 0: no limit
	SlowStart      time.Duration // time in which its weight grows after it has become healthy

	Tags   []string
	Checks []CheckState

	Maintenance bool
	Draining    bool    // gets no new clients; also while its member leaves
	Drain       Drain   // reason and deadline, if an operator drains it
	Away        bool    // its agent is stopping or starting; only Snapshot.Away has such instances
	Moved       bool    // the deadline of its drain is over: no clients at all
	Load        float64 // as its application reported it
	Silent      bool    // a TTL check is critical or its host name does not exist, so it is not even a last resort
	Orphaned    bool    // its member has failed or left, or is not known yet
	Beside      bool    // it runs on its member's machine, according to its address

	Health Health // the worst of its checks, maintenance and its member
	Reason string // why Health is not passing
}

// AwaitsCheck reports whether the instance is critical, and a check of it has no result yet.
func (i Instance) AwaitsCheck() bool {
	return slices.ContainsFunc(i.Checks, func(c CheckState) bool { return c.Health == Critical && c.Reason == check.NotChecked })
}

// Addr is where the instance listens: HOST:PORT, or the path of its socket.
func (i Instance) Addr() string {
	return cmp.Or(i.Socket, net.JoinHostPort(i.Address, strconv.Itoa(i.Port)))
}

// Endpoint is Addr, with the IP address in place of a host name if that is known.
func (i Instance) Endpoint() string {
	if i.IP.IsValid() {
		i.Address = i.IP.String()
	}
	return i.Addr()
}

// NeedsOwnAgent reports whether only the instance's agent can connect to it, wherever the others
// run: sockets and scripts are in that agent's file system.
func (i Instance) NeedsOwnAgent() bool { return i.Socket != "" || i.Protocol == FastCGI }

// OnLoopback reports whether only its own machine can connect to the instance.
func (i Instance) OnLoopback() bool { return loopback(i.Address) || i.IP.IsLoopback() }

// updateHealth sets Health and Reason from the checks.
func (i *Instance) updateHealth() {
	i.Health, i.Reason = Passing, ""
	for _, c := range i.Checks {
		if worse(c.Health, i.Health) {
			i.Health, i.Reason = c.Health, c.Reason
		}
	}
}

// FailsOnlyProbes reports whether the instance is critical for no other reason than its agent's probes. It may
// be busy, or have come back since.
func (i Instance) FailsOnlyProbes() bool {
	return i.Health == Critical && !i.Maintenance && !i.Orphaned && !i.Silent
}

// NoScripts begins the reason of a FastCGI instance that is unhealthy because its root leads nowhere.
const NoScripts = "its scripts are missing"

// IsAt reports whether the instance runs on the machine of its agent, which advertises an address.
func (i *Instance) IsAt(advertised string) bool {
	return i.Address == "" || i.Address == advertised || i.OnLoopback()
}
