package acme

import (
	"crypto"
	"maps"
)

// handover is what the goroutine of a host leaves to that of the next manager. It is read when that one
// starts, since the previous manager still runs while the next one is created.
type handover struct {
	progress
	bundle *bundle // the current one, or nil
	from   *Manager
}

// takeOver copies what the previous manager has in memory.
func (m *Manager) takeOver(old *Manager) {
	if old == nil {
		return
	}
	old.responses.mu.Lock()
	maps.Copy(m.responses.received, old.responses.received)
	old.responses.mu.Unlock()
	old.changing.Lock()
	defer old.changing.Unlock()
	maps.Copy(m.unsaved, old.unsaved)
	for _, name := range m.opt.Hosts {
		if b := old.current(name); b != nil {
			m.bundles[name] = b
		}
	}
	if old.ca != m.ca { // accounts, orders and limits are those of one CA
		return
	}
	m.key = old.key
	for _, name := range m.opt.Hosts {
		if shared := old.handovers[name]; shared != nil {
			m.handovers[name] = shared
		}
		if response, ok := old.Response(ordering, name); ok {
			m.responses.add(challengeID{ordering, name}, response)
		}
	}
}

// handOver records the host's state for the next manager.
func (h *host) handOver() {
	h.m.handovers[h.name].Store(&handover{h.progress, h.m.current(h.name), h.m})
}

// resume continues where the previous manager has stopped. Otherwise each reload would order
// all names again that the CA cannot verify, and soon exhaust its limits.
func (h *host) resume() {
	last := h.m.handovers[h.name].Load()
	if last == nil {
		return
	}
	h.progress = last.progress
	if b, current := last.bundle, h.m.current(h.name); b != nil && (current == nil || h.m.isBetter(b, current)) {
		h.m.install(h.name, b) // it came during the reload
	}
	if key, ok := h.m.key.Public().(interface{ Equal(crypto.PublicKey) bool }); !ok || !key.Equal(last.from.key.Public()) {
		h.order = nil // it belongs to another account
	}
	if h.noAccount && !h.m.opt.registersLike(&last.from.opt) { // the operator may have corrected the cause
		h.retry, h.failures = h.throttle.until, 0
	}
}

// registersLike reports whether both have the same options for the account, and for the connection to the CA.
func (o *Options) registersLike(p *Options) bool {
	return o.Email == p.Email && o.EABKeyID == p.EABKeyID && o.EABKey == p.EABKey && o.Roots.Equal(p.Roots)
}
