package status

import (
	"fmt"

	"github.com/rondel-project/rondel/agent/cluster/vip"
	"github.com/rondel-project/rondel/agent/status/verdict"
)

// userFindings says what users get instead of their pages. None of it forbids a restart, which may be the cure.
func (s *Status) userFindings() (out []verdict.Finding) {
	for _, ip := range s.Cluster.VirtualIPs() {
		if ip.Problem != nil || ip.Vacant || ip.Unreached {
			out = append(out, virtualIPFinding(s.Cluster.Config().Node.Name, ip, s.Cluster.ReachesAll()))
		}
	}
	for _, o := range s.Frontend.Outages() {
		out = append(out, verdict.Finding{
			Check: verdict.Requests, Text: o.Service + " has no healthy instance", Advice: o.Reason, Tolerable: true, Down: true,
			Unseen: !s.Frontend.FailsRequests(o), // instances that only fail their probes still get requests
		})
	}
	for _, f := range s.Frontend.Faults() {
		advice := "the access log says how each request has ended"
		if f.Instance != "" {
			advice = "see its log on that machine, or run `rondel services maint -enable -id=" + f.Instance + "` there"
		}
		out = append(out, verdict.Finding{Check: verdict.Requests, Text: f.Who + " " + f.What, Advice: advice, Tolerable: true, Down: f.IsDown()})
	}
	return out
}

// virtualIPFinding describes an address whose holder sends this agent no heartbeats. Users get errors only if no
// absent member can be that holder.
func virtualIPFinding(self string, ip vip.State, reachesAll bool) verdict.Finding {
	f := verdict.Finding{Check: verdict.Network, Text: fmt.Sprintf("no member that this agent reaches holds the virtual IP %s", ip.Address), Tolerable: true}
	if ip.Problem != nil {
		f.Advice = ip.Problem.Error()
	}
	switch isLost := ip.IsUsedOutside() || ip.Vacant && reachesAll; {
	case ip.Unreached:
		f.Advice = "another agent announces it, so check the network and the secret between them"
	case isLost && ip.Problem != nil:
		f.Check, f.Text = verdict.Requests, fmt.Sprintf("%s cannot take the virtual IP %s", self, ip.Address)
	case isLost:
		f.Check, f.Text, f.Advice, f.Down = verdict.Requests, fmt.Sprintf("the site is down at the virtual IP %s", ip.Address), "no member holds it", true
	}
	return f
}
