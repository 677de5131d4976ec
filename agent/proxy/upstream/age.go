package upstream

import (
	"net"
	"net/netip"
	"time"

	"github.com/rondel-project/rondel/agent/internal/endpoint"
	"github.com/rondel-project/rondel/agent/protocol/http1"
)

// nameAge is how long a connection to a host name gets new requests. Only a new connection
// resolves the name, so a busy one would keep requests at an old address.
const nameAge = 20 * time.Second

// hasName reports whether this agent connects to the instance by a name whose address may change.
func (k *Key) hasName() bool {
	host, _, err := net.SplitHostPort(k.Addr)
	if err != nil || k.IP.IsValid() || k.Tunnel || endpoint.IsSocket(k.Addr) || host == "localhost" {
		return false
	}
	_, err = netip.ParseAddr(host)
	return err != nil
}

// isTooOld reports whether a connection may carry no further request.
func isTooOld(c *http1.Conn, now time.Time) bool { return !c.Expires.IsZero() && now.After(c.Expires) }

// renewStreams replaces the HTTP/2 connections to a host name when their time is over.
func (t *Target) renewStreams(now time.Time) {
	if t.shared.mux != nil && t.hasName() && now.Sub(t.renewed) >= nameAge {
		t.renewed = now
		t.shared.mux.Renew()
	}
}
