package status

import (
	"fmt"

	"github.com/rondel-project/rondel/agent/status/verdict"
)

// userFindings says what users get instead of their pages. None of it forbids a restart, which may be the cure.
func (s *Status) userFindings() (out []verdict.Finding) {
	add := func(down bool, text, advice string) {
		out = append(out, verdict.Finding{Check: verdict.Requests, Text: text, Advice: advice, Tolerable: true, Down: down})
	}
	for _, ip := range s.Cluster.VirtualIPs() {
		switch {
		case ip.Problem != nil:
			add(false, fmt.Sprintf("%s cannot take the virtual IP %s", s.Cluster.Config().Node.Name, ip.Address), ip.Problem.Error())
		case ip.Vacant:
			add(true, fmt.Sprintf("the site is down at the virtual IP %s", ip.Address), "no member that this agent reaches holds it")
		}
	}
	for _, o := range s.Frontend.Outages() {
		add(true, o.Service+" has no healthy instance", o.Reason)
	}
	for _, f := range s.Frontend.Faults() {
		advice := "the access log says how each request has ended"
		if f.Instance != "" {
			advice = "see its log on that machine, or run `rondel services maint -enable -id=" + f.Instance + "` there"
		}
		add(f.IsDown(), f.Who+" "+f.What, advice)
	}
	return out
}
