package proxy

import (
	"errors"
	"slices"

	"github.com/rondel-project/rondel/agent/member"
	"github.com/rondel-project/rondel/agent/proxy/affinity"
	"github.com/rondel-project/rondel/agent/proxy/files"
)

// maxHolders is how many members are asked for a file of a client that has no instance.
const maxHolders = 3

// Peers are the other agents, which may have files that this machine lacks.
type Peers interface {
	// IsSelf reports whether a member is this agent.
	IsSelf(member.ID) bool
	// ReadFile calls Proxy.ReadFile at a member. It returns errors.ErrUnsupported if the member
	// cannot look for the file.
	ReadFile(member.ID, files.Query) (files.Part, error)
}

// ReadFile answers another agent's query. That agent has applied the route's rules.
func (p *Proxy) ReadFile(q files.Query) (files.Part, error) {
	for _, rt := range p.snap.Load().routes {
		root := rt.Files.Root
		if q.Accel != "" {
			root = rt.Files.AccelRedirect[q.Accel]
		}
		if rt.Name == q.Route && root != "" {
			return p.disk.ReadPart(root, q)
		}
	}
	return files.Part{}, errors.ErrUnsupported
}

// fileHolders returns the members to ask for a file that is missing here. During a rolling
// deployment, a page names files that only the machine of its instance has.
func (x *exchange) fileHolders() (list []member.ID) {
	peers := x.p.peers
	if peers == nil || x.isPage() { // an application's pages must not wait for this
		return nil
	}
	bound := false
	add := func(m member.ID) {
		if len(list) < maxHolders && !peers.IsSelf(m) && !slices.Contains(list, m) {
			list = append(list, m)
		}
	}
	for _, rt := range x.rt.site {
		if i := rt.ByTag[string(affinity.TagOf(x.Request, &rt.Sticky))]; i != nil {
			bound = true
			add(i.Member)
		}
	}
	if bound {
		return list
	}
	for _, rt := range x.rt.site {
		for _, i := range rt.Active {
			add(i.Member)
		}
	}
	return list
}

// siteOf returns the routes whose instances' pages may name the files of rt.
func siteOf(rt *routeEntry, all []*routeEntry) (site []*routeEntry) {
	for _, o := range all {
		if o.hasService && rt.MayShareHost(&o.Route) && (!rt.hasService || o.Service == rt.Service) {
			site = append(site, o)
		}
	}
	return site
}

// openRemote opens a file at the first of the members that has it.
func (p *Proxy) openRemote(q files.Query, members ...member.ID) (*files.File, error) {
	for _, m := range members {
		if f, err := files.OpenRemote(q, p.asker(m)); err == nil {
			return f, nil
		}
	}
	return nil, files.ErrMissing
}

// openAt opens the file that an instance at m has named. A file of that name on this machine may
// be another user's, so it is used only if it is the same, or if m has no such directory.
func (p *Proxy) openAt(m member.ID, root string, q files.Query) (*files.File, error) {
	if p.peers == nil || p.peers.IsSelf(m) {
		return p.disk.Open(root, string(q.Name), nil)
	}
	theirs, err := files.OpenRemote(q, p.asker(m))
	if errors.Is(err, errors.ErrUnsupported) {
		return p.disk.Open(root, string(q.Name), nil)
	}
	if err != nil {
		return nil, err
	}
	if ours, err := p.disk.Open(root, string(q.Name), nil); err == nil {
		if ours.Info == theirs.Info {
			return ours, nil
		}
		ours.Release()
	}
	return theirs, nil
}

func (p *Proxy) asker(m member.ID) func(files.Query) (files.Part, error) {
	return func(q files.Query) (files.Part, error) { return p.peers.ReadFile(m, q) }
}
