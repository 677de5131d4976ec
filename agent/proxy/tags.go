package proxy

import (
	"cmp"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/agent/proxy/affinity"
	"github.com/rondel-project/rondel/agent/proxy/balance"
)

// maxFormerTags is how many tags of instances that are gone still lead to one that follows them.
const maxFormerTags = 32

// tagsOf returns the tags that name an instance in cookies. New cookies get the first.
func (p *Proxy) tagsOf(in *balance.Info) []string {
	tags := []string{affinity.InstanceTag(p.tagKey, in.Member, cmp.Or(in.AddressID, in.ID))}
	if in.FormerID != "" {
		tags = append(tags, affinity.InstanceTag(p.tagKey, in.Member, in.FormerID))
	}
	return tags
}

// shareTagsLocked lets instances take the clients of others, also of those that are gone. The instances that several
// members have for one replica take each other's, so clients keep their replica when a member leaves. The only address
// of a registration takes those of its earlier ones, so clients keep their instance when that moves.
func (p *Proxy) shareTagsLocked(instances []*balance.Instance) {
	replicas, registrations := map[string][]string{}, map[Place][]string{}
	for _, i := range instances {
		if i.Tag == "" {
			continue
		}
		if i.Replica != "" {
			replicas[i.Replica] = append(append(replicas[i.Replica], i.Tag), i.OtherTags...)
		}
		id, _, _ := strings.Cut(i.ID, "@")
		if at := (Place{Member: i.Member, ID: id}); i.AddressID != "" || p.registrationTags[at] != nil {
			registrations[at] = append(registrations[at], i.Tag)
		}
	}
	p.replicaTags, p.registrationTags = withFormer(replicas, p.replicaTags), withFormer(registrations, p.registrationTags)
	for _, i := range instances {
		if i.Replica != "" {
			i.OtherTags = replicas[i.Replica]
		}
		if earlier := registrations[Place{Member: i.Member, ID: i.ID}]; len(earlier) > 1 {
			i.OtherTags = slices.Concat(i.OtherTags, earlier)
		}
	}
}

// withFormer adds to each list of tags the latest ones that it had before.
func withFormer[K comparable](now, before map[K][]string) map[K][]string {
	for k, tags := range now {
		former := slices.DeleteFunc(slices.Clone(before[k]), func(t string) bool { return slices.Contains(tags, t) })
		now[k] = append(tags, former[:min(len(former), maxFormerTags)]...)
	}
	return now
}
