package catalog

import (
	"errors"
	"fmt"
	"time"

	"github.com/rondel-project/rondel/agent/internal/fault"
	"github.com/rondel-project/rondel/api"
)

// ErrTooMany means that the instances that were registered at an agent have used up their budget.
var ErrTooMany = fault.New(fault.ErrConflict, errors.New("the instances that were registered at this agent have reached a limit"))

// cost is what instances take of an agent, in the order of budget.
type cost [len(budget)]int

// budget limits the instances that are registered by API. Every member holds them in memory.
var budget = [...]struct {
	most int
	unit string
}{
	{4096, "instances"},
	{8192, "checks"},
	{300_000, "runs of checks a minute"},
	{8 << 20, "bytes of tags and checks"},
}

func (c *cost) add(r *api.ServiceRegistration) {
	runs, size := 0, 0
	for _, tag := range r.Tags {
		size += len(tag)
	}
	for i := range r.Checks {
		check := &r.Checks[i]
		size += len(check.HTTP) + len(check.TCP) + len(check.Method) + len(check.Host) + len(check.Healthy) + len(check.Warning) + len(check.Contains)
		if check.TTL == 0 && check.Interval > 0 {
			runs += int(time.Minute / check.Interval.Std())
		}
	}
	for i, n := range (cost{1, len(r.Checks), runs, size}) {
		c[i] += n
	}
}

// checkBudgetLocked returns ErrTooMany if a registration adds to what exceeds a limit. So an instance
// that an earlier release has accepted can always register again.
func (l *Local) checkBudgetLocked(r *api.ServiceRegistration) error {
	var now, next cost
	for id, o := range l.own {
		if o.configured || !o.isRegistration() {
			continue
		}
		if now.add(&o.reg); id != r.ID {
			next.add(&o.reg)
		}
	}
	next.add(r)
	for i, limit := range budget {
		if next[i] > max(limit.most, now[i]) {
			return fmt.Errorf("%w of %d %s; deregister some", ErrTooMany, limit.most, limit.unit)
		}
	}
	return nil
}

// withinBudgetLocked returns those of a registration's instances for its addresses that fit into a second budget, which
// all host names share. The first always fits.
func (l *Local) withinBudgetLocked(o *localInstance, parts []api.ServiceRegistration) (out []api.ServiceRegistration) {
	if len(parts) < 2 {
		return parts
	}
	var sum cost
	for _, other := range l.own {
		if other.reg.ID != o.reg.ID {
			for range other.parts {
				sum.add(&other.reg)
			}
		}
	}
	for _, r := range parts {
		if sum.add(&r); len(out) == 0 || sum.fits() {
			out = append(out, r)
		}
	}
	return out
}

func (c *cost) fits() bool {
	for i, limit := range budget {
		if c[i] > limit.most {
			return false
		}
	}
	return true
}
