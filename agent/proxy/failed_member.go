package proxy

import (
	"time"

	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/proxy/upstream"
)

// awaitReturn is how long requests that cannot be retried wait for a failed member. It outlasts an outage of 3 s.
// The application goes on with an aborted request, and could save its session after the user's logout.
const awaitReturn = 4 * time.Second

// abortFailedLocked ends the requests at the instances whose member has not returned in time.
func (p *Proxy) abortFailedLocked(now time.Time) {
	for key, since := range p.failedAt {
		if now.Sub(since) < awaitReturn {
			continue
		}
		delete(p.failedAt, key)
		for _, r := range p.retiring { // also those that have outlasted an earlier failure
			t := r.Target()
			if t.Key != key || !t.Failed() {
				continue
			}
			if n := r.InFlight.Load(); n > 0 {
				p.log.Warn("requests to an instance are aborted: its member has failed", "instance", t.ID, "addr", t.Addr, "service", t.Service, "requests", n)
			}
			p.server.Abort(t)
		}
	}
}

// Recall retries the requests in tunnels to a member, where that is safe. The others go on waiting.
func (p *Proxy) Recall(from member.ID) {
	p.mu.Lock()
	defer p.mu.Unlock()
	recall := func(t *upstream.Target) {
		if t.Member == from && t.Tunnel {
			p.server.Recall(t)
		}
	}
	for _, b := range p.backends {
		recall(b.Target())
	}
	for _, r := range p.retiring {
		recall(r.Target())
	}
}
