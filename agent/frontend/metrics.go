package frontend

import (
	"cmp"

	"github.com/rondel-project/rondel/agent/catalog/load"
	"github.com/rondel-project/rondel/agent/internal/membudget"
	"github.com/rondel-project/rondel/agent/proxy/forward"
	"github.com/rondel-project/rondel/agent/telemetry"
)

// observers counts the proxy's requests.
type observers struct{ *telemetry.Proxy }

// Route implements proxy.Observers.
func (o observers) Route(name string) forward.Observer { return o.Proxy.Route(name) }

// Load returns what the proxy has counted since the start.
func (f *Frontend) Load() load.Counts {
	t := f.proxy.Totals()
	out := load.Counts{InFlight: int(t.InFlight), Requests: t.Requests}
	out.Errors, out.Busy = f.metrics.Outcomes()
	return out
}

// AddLimits adds how often the proxy has lacked connections or memory.
func (f *Frontend) AddLimits(to membudget.Reached) {
	to[membudget.ProxyConnectionsLimit], to[membudget.MemoryLimit] = f.proxy.Connections().Waits, f.proxy.Shortages()
}

// IsFull reports whether new visitors wait because the proxy has as many connections as it may.
func (f *Frontend) IsFull() bool { return f.proxy.Connections().IsFull }

// AddMetrics adds what the frontend counts itself.
func (f *Frontend) AddMetrics(s *telemetry.Sources) {
	s.AccessLogDropped = f.access.Dropped
	s.ProxyWaiting = f.proxy.Waiting
	s.ProxyRequests = f.proxy.Requests
	s.ProxyInstances = f.instanceMetrics
	s.InstanceHealth = func() (out []telemetry.Health) {
		for _, i := range f.Instances() {
			if !i.Maintenance {
				out = append(out, telemetry.Health{Labels: []string{i.Name, i.ID, i.Member}, Healthy: i.Health != "critical"})
			}
		}
		return out
	}
	s.Faults = func() (out []telemetry.Fault) {
		for _, fault := range f.Faults() {
			m, _ := f.members.Member(fault.Member)
			out = append(out, telemetry.Fault{Service: fault.Service, ID: fault.Instance, Member: m.Name, Ratio: fault.Ratio()})
		}
		return out
	}
	s.ProxyConnections = func() telemetry.Connections {
		c := f.proxy.Connections()
		return telemetry.Connections{Open: c.Open, Accepted: c.Accepted, Refused: c.Refused}
	}
	s.Certificates = func() (out []telemetry.Certificate) {
		for _, c := range f.certificates.store.Status() {
			name := ""
			if len(c.Names) > 0 {
				name = c.Names[0]
			}
			out = append(out, telemetry.Certificate{Source: c.Source, Name: name, Expires: c.Expires, Life: c.Life})
		}
		return out
	}
}

// instanceMetrics returns the figures of each instance. One that has moved to
// another address has two counters in the proxy, which are added up.
func (f *Frontend) instanceMetrics() (out []telemetry.Instance) {
	list := f.proxy.Counters()
	at := make(map[[3]string]int, len(list))
	for _, c := range list {
		m, _ := f.members.Member(c.Member)
		i := telemetry.Instance{
			Service: c.Service, ID: c.ID, Member: cmp.Or(m.Name, string(c.Member)), Responses: c.Responses, InFlight: c.InFlight, Requests: c.Requests,
			NewSessions: c.NewSessions, Failures: c.Failures, Queued: c.Queued, Ejected: !c.Ejected.IsZero(),
		}
		name := [3]string{i.Service, i.ID, i.Member}
		k, twice := at[name]
		if !twice {
			at[name] = len(out)
			out = append(out, i)
			continue
		}
		o := &out[k]
		o.InFlight, o.Requests, o.NewSessions = o.InFlight+i.InFlight, o.Requests+i.Requests, o.NewSessions+i.NewSessions
		for class, n := range i.Responses {
			o.Responses[class] += n
		}
		o.Failures, o.Queued, o.Ejected = o.Failures+i.Failures, o.Queued+i.Queued, o.Ejected || i.Ejected
	}
	return out
}
