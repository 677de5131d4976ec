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

// ReadFile answers another agent's query. What this agent's own rules hide counts as missing.
func (p *Proxy) ReadFile(q files.Query) (files.Part, error) {
	snap := p.snap.Load()
	i := slices.IndexFunc(snap.routes, func(rt *routeEntry) bool { return rt.Name == q.Route })
	if i < 0 {
		return files.Part{}, errors.ErrUnsupported
	}
	rt := snap.routes[i]
	root, rules := rt.Files.AccelRedirect[q.Accel], files.Rules(snap.isNoScript) // the application has checked the client
	if q.Accel == "" {
		root, rules = rt.Files.Root, snap.rulesFor(rt, q)
	}
	if root == "" {
		return files.Part{}, errors.ErrUnsupported
	}
	part, err := p.disk.ReadPart(root, q, rules)
	if errors.Is(err, files.ErrDenied) || errors.Is(err, files.ErrPrivate) {
		err = files.ErrMissing
	}
	return part, err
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

// openAt opens the file that an instance at m has named. A file of that name on this machine may
// be another user's, so it is used only if it is the same, or if m has no such directory.
func (p *Proxy) openAt(m member.ID, root string, q files.Query, rules files.Rules) (*files.File, error) {
	if p.peers == nil || p.peers.IsSelf(m) {
		return p.disk.Open(root, string(q.Name), nil, rules)
	}
	theirs, err := files.OpenRemote(q, p.asker(m), rules)
	if errors.Is(err, errors.ErrUnsupported) {
		return p.disk.Open(root, string(q.Name), nil, rules)
	}
	if err != nil {
		return nil, err
	}
	if ours, err := p.disk.Open(root, string(q.Name), nil, rules); err == nil {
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
