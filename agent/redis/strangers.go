package redis

import (
	"errors"
	"net"
	"net/netip"
	"slices"
)

// maxStrangers bounds the connections that have not given their password yet. A TLS handshake can take 100 KiB.
const maxStrangers = 1024

var errStranger = errors.New("too many connections have not given their password yet")

// stranger is a connection that has not logged in.
type stranger struct {
	*Conn
	network netip.Prefix // its address; with IPv6 the /64, since one machine may have all of that
}

// addStranger notes a new connection that needs a password. The caller has the server's lock.
func (s *Server) addStranger(c *Conn, from net.Addr) {
	if len(s.strangers) >= maxStrangers {
		s.evictStranger()
	}
	at, _ := netip.ParseAddrPort(from.String()) // addresses of other kinds count as one
	addr := at.Addr().Unmap()
	c.isStranger = true
	s.strangers = append(s.strangers, stranger{c, netip.PrefixFrom(addr, min(addr.BitLen(), 64)).Masked()})
}

// removeStranger notes that a connection has logged in or ended. The caller has the server's lock.
func (s *Server) removeStranger(c *Conn) {
	if c.isStranger {
		c.isStranger = false
		s.strangers = slices.DeleteFunc(s.strangers, func(x stranger) bool { return x.Conn == c })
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
	at := slices.IndexFunc(s.strangers, func(x stranger) bool { return counts[x.network] == most })
	if at < 0 {
		return false
	}
	c := s.strangers[at].Conn
	s.strangers = slices.Delete(s.strangers, at, at+1)
	c.evict(errStranger)
	if c.nc != nil {
		c.hangUp() // a handshake cannot get the reason
	}
	return true
}

// admit reports whether there is room for another connection. Strangers cannot keep clients with a password out.
func (s *Server) admit(limit int) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return limit == 0 || len(s.conns) < limit || s.evictStranger()
}
