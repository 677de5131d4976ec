package header

import (
	"bytes"
	"net/netip"

	"github.com/rondel-project/rondel/agent/protocol/http1"
	"github.com/rondel-project/rondel/agent/proxy/listener"
)

// Origin is the client of a request, and whether it uses https. It considers the headers of
// trusted proxies.
type Origin struct {
	Trusted bool
	Client  []byte // the address of the client as text
	HTTPS   bool
}

// OriginOf returns the origin of a request. Behind trusted proxies, the client is the
// rightmost address that is not one of theirs.
func OriginOf(p *listener.Peer, q *http1.Request, trusted []netip.Prefix) Origin {
	o := Origin{Client: p.Text, HTTPS: p.HTTPS}
	if len(trusted) == 0 || !p.Addr.IsValid() || !listener.Within(p.Addr.Addr(), trusted) {
		return o
	}
	o.Trusted = true
	fields := q.Fields.Fields
	searching, proto := true, true
	for i := len(fields) - 1; i >= 0; i-- {
		f := &fields[i]
		switch f.Known {
		case http1.XForwardedProto:
			if proto { // the last value comes from the trusted peer itself
				last := f.Value[bytes.LastIndexByte(f.Value, ',')+1:]
				o.HTTPS, proto = http1.EqualFold(bytes.Trim(last, " \t"), "https"), false
			}
		case http1.XForwardedFor:
			for list := f.Value; searching && len(list) > 0; {
				comma := bytes.LastIndexByte(list, ',')
				one := bytes.Trim(list[comma+1:], " \t")
				list = list[:max(comma, 0)]
				a, err := parseHop(one)
				if err != nil { // not an address: the search ends
					searching = false
					break
				}
				o.Client = one
				if !a.Is4() || len(one) > len("255.255.255.255") || bytes.IndexByte(one, ':') >= 0 {
					o.Client = a.AppendTo(nil) // normalized
				}
				searching = listener.Within(a, trusted)
			}
		}
	}
	return o
}

// Network returns the client's address, or the /64 network of an IPv6 address. It is not
// valid if the client has no IP address.
func (o *Origin) Network() netip.Addr {
	a, err := netip.ParseAddr(string(o.Client))
	if err != nil {
		return a
	}
	return listener.Network(a)
}

// parseHop reads an address with or without a port: proxies write both.
func parseHop(text []byte) (netip.Addr, error) {
	if n := len(text); n > 2 && text[0] == '[' && text[n-1] == ']' {
		text = text[1 : n-1]
	}
	a, err := netip.ParseAddr(string(text))
	if err != nil {
		var ap netip.AddrPort
		ap, err = netip.ParseAddrPort(string(text))
		a = ap.Addr()
	}
	return a.Unmap().WithZone(""), err
}

// AppendForwarded appends the headers that describe the client. It keeps the values that a
// trusted peer has sent.
func (o *Origin) AppendForwarded(dst []byte, p *listener.Peer, q *http1.Request) []byte {
	proto := "http"
	if o.HTTPS {
		proto = "https"
	}
	var old [2]bool // the peer has sent For and Forwarded
	if !o.Trusted || q.Value("x-real-ip") == nil {
		dst = AppendField(dst, "X-Real-IP", o.Client)
	}
	dst = append(dst, "X-Forwarded-For: "...)
	if o.Trusted {
		dst, old[0] = appendJoined(dst, q, http1.XForwardedFor)
	}
	if old[0] {
		dst = append(dst, ", "...)
	}
	dst = append(dst, p.Text...)
	dst = append(dst, "\r\nX-Forwarded-Proto: "...)
	dst = append(dst, proto...)
	dst = o.AppendHost(append(dst, "\r\nX-Forwarded-Host: "...), q)
	dst = append(dst, "\r\nForwarded: "...)
	if o.Trusted {
		dst, old[1] = appendJoined(dst, q, http1.Forwarded)
	}
	if old[1] {
		dst = append(dst, ", "...)
	}
	dst = append(dst, "for="...)
	dst = append(dst, p.Node...)
	if len(q.Host) > 0 {
		dst = append(dst, `;host="`...)
		dst = append(dst, q.Host...)
		dst = append(dst, '"')
	}
	dst = append(dst, ";proto="...)
	dst = append(dst, proto...)
	return append(dst, "\r\n"...)
}

// AppendHost appends the value of X-Forwarded-Host: that of a trusted peer, or else the request's host.
func (o *Origin) AppendHost(dst []byte, q *http1.Request) []byte {
	if o.Trusted {
		if joined, sent := appendJoined(dst, q, http1.XForwardedHost); sent {
			return joined
		}
	}
	return append(dst, q.Host...)
}

// AppendPrefix appends X-Forwarded-Prefix with what was removed from the path: first by a trusted
// peer, then here.
func (o *Origin) AppendPrefix(dst []byte, q *http1.Request, prefix string) []byte {
	dst = append(dst, "X-Forwarded-Prefix: "...)
	if o.Trusted {
		dst = append(dst, bytes.TrimRight(q.Value("x-forwarded-prefix"), "/")...)
	}
	return append(append(dst, prefix...), "\r\n"...)
}

// appendJoined appends the values of all fields with one name as one list.
func appendJoined(dst []byte, q *http1.Request, k http1.Known) (_ []byte, any bool) {
	for i := range q.Fields.Fields {
		f := &q.Fields.Fields[i]
		if f.Known != k || len(f.Value) == 0 {
			continue
		}
		if any {
			dst = append(dst, ", "...)
		}
		dst, any = append(dst, f.Value...), true
	}
	return dst, any
}
