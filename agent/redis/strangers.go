package redis

import (
	"errors"
	"net"
	"net/netip"
	"slices"

	"github.com/rondel-project/rondel/agent/internal/descriptors"
)

// maxStrangers bounds the connections that have not given their password yet. A TLS handshake can take 100 KiB.
const maxStrangers = 1024

var errStranger = errors.New("too many connections have not given their password yet")

// networkOf returns the address of a client, or with IPv6 its /64. Addresses of other kinds count as one.
func networkOf(from string) netip.Prefix {
	at, _ := netip.ParseAddrPort(from)
	addr := at.Addr().Unmap()
	return netip.PrefixFrom(addr, min(addr.BitLen(), 64)).Masked()
}

// addStranger notes a new connection that needs a password. The caller has the server's lock.
func (s *Server) addStranger(c *Conn) {
	if len(s.strangers) >= maxStrangers {
		s.evictStranger()
	}
	c.isStranger = true
	s.strangers = append(s.strangers, c)
}

// removeStranger notes that a connection has logged in or ended. The caller has the server's lock.
func (s *Server) removeStranger(c *Conn) {
	if c.isStranger {
		c.isStranger = false
		s.strangers = slices.DeleteFunc(s.strangers, func(x *Conn) bool { return x == c })
	}
}

// evictStranger closes the oldest stranger of the address that has most. It reports false if there is none.
// The caller has the server's lock.
func (s *Server) evictStranger() bool {
	counts, most := map[netip.Prefix]int{}, 0
	for _, x := range s.strangers {
		counts[x.network]++
		most = max(most, counts[x.network])
	}
	at := slices.IndexFunc(s.strangers, func(x *Conn) bool { return counts[x.network] == most })
	if at < 0 {
		return false
	}
	c := s.strangers[at]
	s.strangers = slices.Delete(s.strangers, at, at+1)
	c.evict(errStranger)
	if c.nc != nil {
		c.hangUp() // a handshake cannot get the reason
	}
	return true
}

// admit reports whether there is room for another connection. Strangers cannot keep clients with a password out.
func (s *Server) admit(nc net.Conn) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	limit := int(s.limit.Load())
	return (limit == 0 || len(s.conns) < limit) && descriptors.AdmitsRedis(nc) || s.evictStranger()
}
