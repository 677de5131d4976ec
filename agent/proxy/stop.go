package proxy

import (
	"net/netip"
	"time"

	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/proxy/upstream"
)

// EndStreams ends WebSockets, other tunnels and event streams: those to a member's instances, or with ""
// all. WebSockets get a close frame, and a call after the grace period ends those that are still open.
func (p *Proxy) EndStreams(to member.ID, grace time.Duration) {
	p.server.EndStreams(func(t *upstream.Target) bool { return to == "" || t.Member == to }, grace)
}

// HasRequestBefore reports whether an instance has a request that began before t, and that EndStreams
// does not end.
func (p *Proxy) HasRequestBefore(t time.Time) bool { return p.server.HasRequestBefore(t) }

// IsWithinFrame reports whether a WebSocket could not get a close frame at once.
func (p *Proxy) IsWithinFrame() bool { return p.server.IsWithinFrame() }

// SetRetiring says whether each response closes its connection.
func (p *Proxy) SetRetiring(on bool) { p.server.SetRetiring(on) }

// Vacate closes the idle connections to an address of this machine, and reports whether no request to it is left. It is
// called again and again with the time since SetRetiring. Tunnels and event streams stay, and do not count.
func (p *Proxy) Vacate(ip netip.Addr, since time.Duration) bool { return p.server.Vacate(ip, since) }
