package admit

import (
	"github.com/rondel-project/rondel/agent/store/replicate/replica"
	"github.com/rondel-project/rondel/agent/store/replicate/request"
)

// External is the Source of a member with an external store.
type External struct {
	view    *replica.View
	records records
	loader  Loader
	writes  Writes
}

// NewExternal returns that source.
func NewExternal(b replica.Base, loader Loader, writes Writes) *External {
	return &External{view: b.View, records: b.Store.Records, loader: loader, writes: writes}
}

// Prepare implements Source.
func (x *External) Prepare(o *request.Op) (isReady bool) {
	if x.isCurrent(o) {
		return true
	}
	x.loader.Load(o)
	return false
}

// isCurrent reports whether an op may run on what the memory has of its session.
func (x *External) isCurrent(o *request.Op) bool {
	h, id := o.Slot, o.Request.ID
	switch {
	case o.Loaded:
		return true
	case x.view.Table().Settings.AlwaysLoad:
		// Any member may have changed it. But a write can follow a pending one: the store rejects an outdated base (X3).
		return o.Request.Kind.Mutates() && x.writes.IsWriting(h, id)
	}
	// While this member owns the slot and has a lease, nobody else changes its sessions (X1).
	return x.records.Get(h, id) != nil || x.writes.IsWriting(h, id)
}

// Recheck implements Source. A load ends only with its result.
func (x *External) Recheck() {}

// Waiting implements Source.
func (x *External) Waiting() int { return 0 }
