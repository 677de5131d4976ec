package catalog

import "github.com/rondel-project/rondel/api"

// SetFound publishes the address on which an instance without one was found to listen. It does
// nothing if the instance was meanwhile given an address or another port. The result is not stored.
func (l *Local) SetFound(r api.ServiceRegistration, address string) {
	l.writing.Lock()
	defer l.writing.Unlock()
	l.mu.Lock()
	o := l.own[r.ID]
	if !o.listensAs(r) {
		l.mu.Unlock()
		return
	}
	o.found = address
	l.publishLocked(o)
	l.mu.Unlock()
	l.notify(o.reg, false)
}

// Found returns the address that SetFound has set for a registration, or "".
func (l *Local) Found(r api.ServiceRegistration) string {
	l.mu.Lock()
	defer l.mu.Unlock()
	if o := l.own[r.ID]; o.listensAs(r) {
		return o.found
	}
	return ""
}

// listensAs reports whether the instance exists, and is registered with the address, port and socket of r.
func (o *localInstance) listensAs(r api.ServiceRegistration) bool {
	return o != nil && o.reg.Address == r.Address && o.reg.Port == r.Port && o.reg.Socket == r.Socket
}
