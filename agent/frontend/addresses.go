package frontend

import (
	"net/netip"
	"strconv"

	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/proxy/route"
)

// addresses returns where clients reach the proxies of the members that are present.
func (f *Frontend) addresses() map[member.ID]route.MemberAddress {
	out := map[member.ID]route.MemberAddress{}
	for _, m := range f.members.Members() {
		if !m.IsPresent() {
			continue
		}
		p := route.MemberAddress{Name: m.Name, IP: hostOf(m.Addr)}
		if m.ProxyPort != 0 {
			p.Port = strconv.Itoa(int(m.ProxyPort))
		}
		out[m.ID] = p
	}
	return out
}

// hostOf writes an address as the host of a URL.
func hostOf(addr netip.Addr) string {
	if addr = addr.Unmap(); addr.Is6() {
		return "[" + addr.String() + "]"
	}
	return addr.String()
}
