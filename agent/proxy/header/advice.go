package header

import (
	"cmp"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/hashicorp/go-hclog"

	"github.com/rondel-project/rondel/agent/protocol/http1"
	"github.com/rondel-project/rondel/agent/proxy/listener"
)

// persistent is the number of requests with a client's address after which their sender is taken for a proxy.
const persistent = 10

// sharedNetwork has the private addresses of some clouds and VPNs (RFC 6598).
var sharedNetwork = netip.MustParsePrefix("100.64.0.0/10")

// Advice warns if a proxy in front names its clients in vain, once for each cause. The zero Advice may be used from any goroutine.
type Advice struct {
	warnedOfHeader, warnedOfPeer atomic.Bool

	mu      sync.Mutex // guards the rest
	senders [16]sender // the latest ones
	oldest  int
}

// sender is an untrusted private address, with the number of its requests that have named a client.
type sender struct {
	addr     netip.Addr
	requests int
}

// Observe looks at a request. It allocates only for a warning.
func (a *Advice) Observe(o *Origin, p *listener.Peer, q *http1.Request, log hclog.Logger) {
	switch addr := p.Addr.Addr(); {
	case o.named:
	case o.trusted:
		if a.warnedOfHeader.Load() {
			return
		}
		if f := addressField(o, q); f != nil && !o.isSource(f) && !a.warnedOfHeader.Swap(true) {
			remedy := "if the proxy sets that header itself, name it in proxy.client_ip_header"
			if f.Known == http1.Forwarded { // the option cannot name it
				remedy = "let it send the header that is read"
			}
			log.Warn("a trusted proxy sends the client's address in a header that is not read, so its clients count as one",
				"proxy", addr.String(), "sent", string(f.Name), "read", cmp.Or(o.source, "X-Forwarded-For"), "remedy", remedy)
		}
	case !a.warnedOfPeer.Load() && (addr.IsPrivate() || addr.IsLoopback() || addr.IsLinkLocalUnicast() || sharedNetwork.Contains(addr)):
		if f := addressField(o, q); f != nil && a.count(addr) >= persistent && !a.warnedOfPeer.Swap(true) {
			log.Warn("a private address keeps sending clients' addresses, which are ignored; if it is your load balancer, add it to proxy.trusted_proxies",
				"address", addr.String(), "sent", string(f.Name))
		}
	}
}

// addressField returns the field that is read for the client's address, or else another common one, or nil.
func addressField(o *Origin, q *http1.Request) (found *http1.Field) {
	for i := range q.Fields.Fields {
		switch f := &q.Fields.Fields[i]; {
		case o.isSource(f):
			return f
		case f.Known == http1.XForwardedFor, f.Known == http1.Forwarded && found == nil,
			http1.EqualFold(f.Name, "x-real-ip"), http1.EqualFold(f.Name, "cf-connecting-ip"), http1.EqualFold(f.Name, "true-client-ip"):
			found = f
		}
	}
	return found
}

// count adds a request of a sender, and returns how many it has.
func (a *Advice) count(addr netip.Addr) int {
	a.mu.Lock()
	defer a.mu.Unlock()
	i := slices.IndexFunc(a.senders[:], func(s sender) bool { return s.addr == addr })
	if i < 0 {
		i, a.oldest = a.oldest, (a.oldest+1)%len(a.senders)
		a.senders[i] = sender{addr: addr}
	}
	a.senders[i].requests++
	return a.senders[i].requests
}
