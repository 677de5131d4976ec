package status

import (
	"fmt"
	"slices"

	"github.com/rondel-project/rondel/agent/cluster/vip"
	"github.com/rondel-project/rondel/agent/frontend"
	"github.com/rondel-project/rondel/agent/status/verdict"
)

// userFindings says what users get instead of their pages. None of it forbids a restart, which may be the cure.
func (s *Status) userFindings() (out []verdict.Finding) {
	for _, ip := range s.Cluster.VirtualIPs() {
		if ip.Problem != nil || ip.Vacant || ip.Unreached {
			out = append(out, virtualIPFinding(s.Cluster.Config().Node.Name, ip, s.Cluster.ReachesAll()))
		}
	}
	out = append(out, outageFindings(s.Frontend.Outages(), s.Frontend.FailsRequests)...)
	for _, f := range s.Frontend.Faults() {
		advice := "the access log says how each request has ended"
		if f.Instance != "" {
			advice = "see its log on that machine, or run `rondel services maint -enable -id=" + f.Instance + "` there"
		}
		out = append(out, verdict.Finding{Check: verdict.Requests, Text: f.Who + " " + f.What, Advice: advice, Tolerable: true, Down: f.IsDown(), Unseen: f.IsAvoided})
	}
	return out
}

// maxOutages is how many services without a healthy instance are named. One finding counts the rest.
const maxOutages = 20

// outageFindings describes outages. Instances that only fail their probes still get requests, so failsRequests says
// whether users notice.
func outageFindings(all []frontend.Outage, failsRequests func(frontend.Outage) bool) (out []verdict.Finding) {
	add := func(text, advice string, of ...frontend.Outage) {
		out = append(out, verdict.Finding{
			Check: verdict.Requests, Text: text, Advice: advice, Tolerable: true, Down: true, Unseen: !slices.ContainsFunc(of, failsRequests),
		})
	}
	for i, o := range all {
		if rest := all[i:]; i == maxOutages && len(rest) > 1 {
			add(fmt.Sprintf("%d more services have no healthy instance", len(rest)), "`rondel services` lists those that are registered", rest...)
			break
		}
		add(o.Service+" has no healthy instance", o.Reason, o)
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
