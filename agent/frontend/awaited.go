package frontend

import (
	"slices"
	"time"

	"github.com/rondel-project/rondel/agent/catalog"
	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/proxy"
	"github.com/rondel-project/rondel/agent/proxy/balance"
	"github.com/rondel-project/rondel/agent/ring"
)

// Users who must keep their instance wait while its agent restarts: up to stopWait for the old process to end, and
// up to startWait each for the new one to appear and to serve.
const (
	stopWait  = 40 * time.Second
	startWait = 15 * time.Second
)

// restarts are the instances whose agents are restarting.
type restarts struct {
	self    member.ID
	began   time.Time // this agent's start
	awaited map[proxy.Place]restart
}

type restart struct {
	proxy.Wait
	boot    member.Boot // of the instance's member
	present bool
	since   time.Time
}

// note adds the instances that are away, and follows their members.
func (r *restarts) note(away []catalog.Instance, members Members, states memberStates, now time.Time) {
	for _, i := range away {
		at := proxy.Place{Member: i.Member, ID: i.ID}
		if _, known := r.awaited[at]; !known {
			m, _ := members.Member(i.Member)
			w := proxy.Wait{Until: now.Add(stopWait), Instance: balance.Info{
				Service: i.Name, ID: i.ID, Member: i.Member, Weight: i.Weight, Backup: i.Backup, Local: i.Member == r.self,
				AddressID: i.AddressID, FormerID: formerID(i), InZone: states.inZone[i.Member],
				Health: balance.Passing, Draining: i.Draining || states.draining[i.Member],
			}}
			// This agent's own instances have had no check yet.
			if i.Away && slices.ContainsFunc(i.Checks, func(c catalog.CheckState) bool { return c.Health == catalog.Critical }) {
				w.Instance.Health = balance.Critical
			}
			r.awaited[at] = restart{Wait: w, boot: m.Boot, present: true, since: now}
		}
	}
	for at, x := range r.awaited {
		switch m, _ := members.Member(at.Member); {
		case m.Status == member.Leaving, m.Status == member.Left:
			x.Until = time.Time{}
		case now.Before(x.Until) && now.Sub(x.since) < stopWait+startWait && (m.Boot != x.boot || m.IsPresent() != x.present):
			x.boot, x.present, x.Until = m.Boot, m.IsPresent(), now.Add(startWait)
		}
		r.awaited[at] = x
	}
}

// forget removes the instances that are back, and those that nobody waits for any more.
func (r *restarts) forget(s *catalog.Snapshot, away []catalog.Instance, now time.Time) {
	back := map[proxy.Place]bool{}
	for _, svc := range s.Services() {
		for _, i := range s.Instances(svc.Name) {
			back[proxy.Place{Member: i.Member, ID: i.ID}] = i.Health != catalog.Critical || i.Maintenance || i.Reason == catalog.NoHost
		}
	}
	for at, x := range r.awaited {
		isAway := slices.ContainsFunc(away, func(i catalog.Instance) bool { return i.Member == at.Member && i.ID == at.ID })
		if !isAway && (back[at] || now.After(x.Until)) {
			delete(r.awaited, at)
		}
	}
}

// waits returns how long the proxy lets users wait. A new agent cannot know the instances of members that it has
// not heard from.
func (r *restarts) waits(s *catalog.Snapshot, t *ring.Table) proxy.Waits {
	w := proxy.Waits{For: map[proxy.Place]proxy.Wait{}}
	for at, x := range r.awaited {
		w.For[at] = x.Wait
	}
	until := r.began.Add(startWait)
	if time.Now().After(until) {
		return w
	}
	for _, m := range t.Members {
		if record, _ := s.Member(m.ID); record.Role == "" {
			if w.ForUnknown = until; m.State != ring.Down {
				w.ForAll = until
			}
		}
	}
	return w
}

// awayFrom returns the instances whose agents stop or start. starting says that this one has not served yet.
func (f *Frontend) awayFrom(s *catalog.Snapshot, starting bool) []catalog.Instance {
	away := slices.Clone(s.Away())
	if !starting {
		return away
	}
	for _, svc := range s.Services() {
		for _, i := range s.Instances(svc.Name) {
			if i.Member == f.self && !i.Maintenance && i.Reason != catalog.NoHost {
				away = append(away, i)
			}
		}
	}
	return away
}
