package proxy

import (
	"errors"
	"math/rand/v2"
	"net/url"
	"slices"
	"time"

	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/proxy/affinity"
	"github.com/rondel-project/rondel/agent/proxy/files"
)

const (
	// shortPatience is how long a request waits for other members if it can go on without them.
	shortPatience = 300 * time.Millisecond
	longPatience  = 2 * time.Second

	// An agent makes lookupRate calls a second to ask all members for files, and beyond that asks
	// fewHolders. Otherwise a scan for missing files would cost each member as much as the first.
	lookupRate = 1000
	fewHolders = 3
)

// Peers are the other agents, which may have files that this machine lacks.
type Peers interface {
	// IsSelf reports whether a member is this agent.
	IsSelf(member.ID) bool
	// ReadFile calls Proxy.ReadFile at a member. It returns errors.ErrUnsupported if the member
	// cannot look for the file.
	ReadFile(member.ID, files.Query) (files.Part, error)
}

// openElsewhere opens a file that this machine lacks. During a rolling deployment, a page names files
// that only some machines have. The error is errSilent if one that may have it does not reply.
func (x *exchange) openElsewhere(name string, codings []files.Coding, rules files.Rules) (*files.File, error) {
	peers, failure := x.p.peers, files.ErrMissing
	q := x.queryFor(name)
	q.Codings = codings
	search := func(members []member.ID, patience time.Duration, lookup files.Query) (*files.File, bool, error) {
		for r := range askAll(&x.p.lookups, members, patience, func(m member.ID) (files.Part, error) { return peers.ReadFile(m, lookup) }) {
			if r.err == nil {
				holder := r.from
				x.rt.state.holder.Store(&holder)
				f, err := r.value.Open(q, x.p.asker(holder), rules)
				return f, true, err
			}
			if !lacks(r.err) {
				failure = errSilent
			}
		}
		return nil, false, nil
	}
	likely, patience := x.likelyHolders()
	if f, found, err := search(likely, patience, q); found {
		return f, err
	}
	lookup := q
	lookup.InfoOnly = true
	if f, found, err := search(x.otherHolders(likely), x.patienceForFiles(), lookup); found {
		return f, err
	}
	return nil, failure
}

// queryFor returns the request's query for a name in the route's root.
func (x *exchange) queryFor(name string) files.Query {
	q := files.Query{Route: x.rt.Name, Name: []byte(name), Host: string(x.Request.Host), Client: string(x.Origin.Client), Explain: true}
	for _, a := range x.logins {
		q.Passed, q.Logins = append(q.Passed, loginOf(a)), append(q.Logins, a.Route.Name)
	}
	for _, c := range x.snap.Conditions() {
		if q.Conditions == nil {
			q.Conditions = map[string]bool{}
		}
		q.Conditions[c.Key], _ = x.Meets(c)
	}
	return q
}

// lacks reports whether a member has replied that it has no such file.
func lacks(err error) bool {
	return errors.Is(err, files.ErrMissing) || errors.Is(err, errors.ErrUnsupported)
}

// logInFor has the request pass the logins that another agent demands, at this agent's routes of the same names.
// This agent's exceptions do not count, since that one has applied its own. It leaves out a login that this
// agent lacks.
func (r *fileRules) logInFor(needs []files.Login) verdict {
	x := r.x
	for _, need := range needs {
		path, err := url.PathUnescape(need.Path)
		a := alias{Route: x.snap.routeNamed(need.Route), Path: path}
		if err != nil || !exists(a) || slices.Contains(x.logins, a) {
			continue
		}
		if r.isDecided(a) && x.needsServer(a.Route) {
			x.logins = append(x.logins, a)
			continue
		}
		if v := x.limitOnce(a.Route); v != proceed {
			return v
		}
		if v := x.logInAt(a); v != proceed {
			return v
		}
	}
	return proceed
}

// exists reports whether this agent has the route, with the kind of login that logInAt would use.
func exists(a alias) bool {
	if a.Path == "" {
		return a.Route != nil && a.Route.BasicAuth.File != ""
	}
	return a.Route != nil && a.Route.ForwardAuth.URL != ""
}

// patienceForFiles returns how long a request waits for members that may have nothing to do with it.
func (x *exchange) patienceForFiles() time.Duration {
	if x.pool.hasService {
		return x.p.patience
	}
	return max(x.p.patience, longPatience)
}

// likelyHolders returns the members of the client's instances, whose version of a file fits its page.
// For another client it returns the member that had the last file.
func (x *exchange) likelyHolders() (list []member.ID, patience time.Duration) {
	for _, rt := range x.snap.sites.Of(&x.rt.Route) {
		if x.pool.hasService && rt.Service != x.rt.Service || x.snap.instances[rt.Service] == nil {
			continue
		}
		i := x.snap.poolOf(rt).ByTag[string(affinity.TagOf(x.Request, &rt.Sticky))]
		if i != nil && !x.p.peers.IsSelf(i.Member) && !slices.Contains(list, i.Member) {
			list = append(list, i.Member)
		}
	}
	if last := x.rt.state.holder.Load(); list == nil && last != nil && slices.Contains(x.snap.others, *last) {
		return []member.ID{*last}, x.patienceForFiles()
	}
	return list, max(x.p.patience, longPatience)
}

// otherHolders returns all members that were not asked yet, or a few if too many files are missing.
func (x *exchange) otherHolders(asked []member.ID) []member.ID {
	list := slices.DeleteFunc(slices.Clone(x.snap.others), func(m member.ID) bool { return slices.Contains(asked, m) || x.p.peers.IsSelf(m) })
	if len(list) > fewHolders && !x.p.wideLookups.AllowN(time.Now(), len(list)) {
		rand.Shuffle(len(list), func(i, j int) { list[i], list[j] = list[j], list[i] })
		return list[:fewHolders]
	}
	return list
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
