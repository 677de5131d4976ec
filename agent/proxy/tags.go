package proxy

import (
	"cmp"
	"slices"

	"github.com/rondel-project/rondel/agent/proxy/affinity"
	"github.com/rondel-project/rondel/agent/proxy/balance"
)

// maxFormerTags is how many tags of instances that are gone still lead to their replica.
const maxFormerTags = 32

// tagsOf returns the tags that name an instance in cookies. New cookies get the first.
func (p *Proxy) tagsOf(in *balance.Info) []string {
	tags := []string{affinity.InstanceTag(p.tagKey, in.Member, cmp.Or(in.AddressID, in.ID))}
	if in.FormerID != "" {
		tags = append(tags, affinity.InstanceTag(p.tagKey, in.Member, in.FormerID))
	}
	return tags
}

// shareTagsLocked lets the instances that several members have for one replica take each other's clients. It
// remembers the tags of those that are gone, so clients keep their replica when a member leaves.
func (p *Proxy) shareTagsLocked(instances []*balance.Instance) {
	now := map[string][]string{}
	for _, i := range instances {
		if i.Replica != "" && i.Tag != "" {
			now[i.Replica] = append(append(now[i.Replica], i.Tag), i.OtherTags...)
		}
	}
	for replica, tags := range now {
		former := slices.DeleteFunc(slices.Clone(p.replicaTags[replica]), func(t string) bool { return slices.Contains(tags, t) })
		now[replica] = append(tags, former[:min(len(former), maxFormerTags)]...)
	}
	for _, i := range instances {
		if i.Replica != "" {
			i.OtherTags = now[i.Replica]
		}
	}
	p.replicaTags = now
}
