package proxy

import (
	"errors"
	"slices"

	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/proxy/affinity"
	"github.com/rondel-project/rondel/agent/proxy/balance"
	"github.com/rondel-project/rondel/agent/proxy/fastcgi"
	"github.com/rondel-project/rondel/agent/proxy/files"
	"github.com/rondel-project/rondel/agent/proxy/gate"
	"github.com/rondel-project/rondel/agent/proxy/resolve"
	"github.com/rondel-project/rondel/agent/proxy/route"
	"github.com/rondel-project/rondel/agent/telemetry/accesslog"
)

// These steps take a request through packages resolve and gate. They decide nothing themselves.

// checks is an exchange as gate.Checks: see login.go and ratelimit.go.
type checks exchange

// HasService implements gate.Catalog.
func (c *checks) HasService(e *route.Entry) bool {
	return c.snap.routes[e.Index].service.served.Load()
}

func (x *exchange) admitRequest() verdict { return x.refuse(x.gate.Admit()) }

func (x *exchange) resolve() verdict {
	err := x.resolver.Resolve(&x.target)
	if x.UsedDisk = x.resolver.UsedDisk; x.site.Excess() != route.NoExcess {
		x.target.Release()
		return x.refuseExcess()
	}
	return x.refuse(err)
}

// authorize gets the permit for the target. The request is resolved again if it may have a file but not its compressed
// copy, or has passed the logins that another agent demands.
func (x *exchange) authorize() verdict {
	for {
		permit, err := x.gate.Authorize(&x.target)
		if err == nil && x.target.Outcome != resolve.LogIn {
			x.permit = permit
			return x.noteDoubts()
		}
		failed, ok := errors.AsType[*rejection](err)
		isUndecided := ok && failed.end == accesslog.EndLogin
		again := err == nil || !isUndecided && x.resolver.SkipCoding(&x.target)
		if x.target.Release(); !again {
			return x.refuse(err)
		}
		if v := x.resolve(); v != proceed {
			return v
		}
	}
}

// noteDoubts prepares authorizeAt, if a rule covers a file that this machine lacks and an instance may have.
func (x *exchange) noteDoubts() verdict {
	if len(x.target.Missing) == 0 || x.target.Outcome != resolve.Forward {
		return proceed
	}
	doubts, err := x.gate.Doubts(&x.target)
	switch {
	case len(doubts) == 0:
		return x.refuse(err)
	case !x.mayWait:
		return wouldBlock
	}
	x.inquiry = x.resolver.Inquire(&x.target, doubts)
	return proceed
}

// authorizeAt returns why an instance at a member must not get the request. It waits if there is an inquiry, and the
// request has then left its event loop.
func (x *exchange) authorizeAt(m member.ID) error {
	if x.permit.Require(); x.inquiry == nil {
		return nil
	}
	t, silence := x.inquiry.At(m)
	if _, err := x.gate.Authorize(&t); err != nil {
		return err
	}
	return silence
}

// PermitScripts implements forward.Policy.
func (x *exchange) PermitScripts(c *fastcgi.Call) {
	if !x.site.HasRules() {
		return
	}
	if c.Decided, c.Hide = x.scripts, x.resolver.Route.Hide; len(c.Decided) == 0 {
		c.Decided = []string{"/"} // it is no script, and an empty list would permit all
	}
}

// AuthorizeScripts implements forward.Policy.
func (x *exchange) AuthorizeScripts(paths []string) (passed, keep bool) {
	const most = 48 // links may keep changing
	x.allowWaiting()
	t := x.resolver.Reported(&x.target, paths)
	permit, err := x.gate.Authorize(&t)
	if err == nil && len(x.scripts) >= most {
		err = &gate.Refusal{Reason: gate.TooManyNames}
	}
	if err != nil {
		return false, x.refuse(err) == keepAlive
	}
	x.scripts = permit.AppendCalls(x.scripts)
	return true, false
}

// asker is an exchange as resolve.Client.
type asker exchange

func (a *asker) Address() []byte          { return a.Origin.Client }
func (a *asker) Passed() []files.Login    { return a.gate.Passed() }
func (a *asker) MayHide(name string) bool { return a.gate.MayHide(name) }
func (a *asker) Members() []member.ID     { return a.snap.others }

func (a *asker) HasInstanceAt(m member.ID) bool {
	return slices.ContainsFunc(a.snap.instances[a.rt.Service], func(i *balance.Instance) bool { return i.Member == m })
}

func (a *asker) OwnMembers() (list []member.ID) {
	for _, rt := range a.snap.sites.Of(&a.rt.Route) {
		if a.pool.service.Exists && rt.Service != a.rt.Service || a.snap.instances[rt.Service] == nil {
			continue
		}
		if i := a.snap.poolOf(rt).ByTag[string(affinity.TagOf(a.Request, &rt.Sticky))]; i != nil && !slices.Contains(list, i.Member) {
			list = append(list, i.Member)
		}
	}
	return list
}
