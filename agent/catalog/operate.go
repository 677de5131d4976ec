package catalog

import (
	"cmp"
	"fmt"
	"time"

	"github.com/rondel-project/rondel/agent/catalog/check"
)

// Drain is an operator's command that an instance gets no new clients.
type Drain struct {
	Reason string    `json:",omitempty"`
	Until  time.Time `json:",omitzero"` // after which its clients are moved; zero: never
}

// weightOverride is the weight that an operator set, in place of the registered one.
type weightOverride struct {
	Weight     int
	Registered int // the registered weight at that time; another one ends the override
}

// SetMaintenance starts or ends maintenance of an instance. It is stored.
func (l *Local) SetMaintenance(id string, on bool, reason string) error {
	err := l.edit(id, func(o *localInstance) {
		o.inMaintenance, o.reason = on, ""
		if on {
			o.reason = cmp.Or(check.CutReason(reason), "in maintenance")
		}
	})
	if err != nil {
		return fmt.Errorf("maintenance of %s: %w", id, err)
	}
	return nil
}

// SetDrain starts the drain of an instance or, with nil, ends it. It is stored.
func (l *Local) SetDrain(id string, d *Drain) error {
	if d != nil {
		d = &Drain{Reason: check.CutReason(d.Reason), Until: d.Until.Round(0)}
	}
	if err := l.edit(id, func(o *localInstance) { o.drain = d }); err != nil {
		return fmt.Errorf("drain %s: %w", id, err)
	}
	return nil
}

// SetWeight overrides the weight of an instance until its registration or configuration
// has a different one. It is stored.
func (l *Local) SetWeight(id string, weight int) error {
	if weight < 0 || weight > MaxWeight {
		return fmt.Errorf("weight %d of %s: %w: must be 0 to %d", weight, id, ErrInvalid, MaxWeight)
	}
	err := l.edit(id, func(o *localInstance) {
		o.override = nil
		if weight != *o.reg.Weight {
			o.override = &weightOverride{Weight: weight, Registered: *o.reg.Weight}
		}
	})
	if err != nil {
		return fmt.Errorf("weight of %s: %w", id, err)
	}
	return nil
}

// Expire publishes drains whose deadline is over, and returns the ids of these instances.
// Call it regularly.
func (l *Local) Expire(now time.Time) []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	var out []string
	for id, o := range l.own {
		if o.reg.Name != "" && !o.moved && o.over(now) {
			o.moved = true
			l.publishLocked(o)
			out = append(out, id)
		}
	}
	return out
}

// over reports whether the deadline of the instance's drain is over.
func (o *localInstance) over(now time.Time) bool {
	return o.drain != nil && !o.drain.Until.IsZero() && !now.Before(o.drain.Until)
}

// weight returns the effective weight.
func (o *localInstance) weight() int {
	if o.override != nil && o.override.Registered == *o.reg.Weight {
		return o.override.Weight
	}
	return *o.reg.Weight
}
