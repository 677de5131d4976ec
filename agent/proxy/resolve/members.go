package resolve

import (
	"errors"
	"iter"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/proxy/fanout"
	"github.com/rondel-project/rondel/agent/proxy/files"
	"github.com/rondel-project/rondel/agent/proxy/route"
)

const (
	// longPatience is how long a request waits for a member that it cannot go on without.
	longPatience = 2 * time.Second

	// An agent makes lookupRate calls a second to ask all members for files, and beyond that asks
	// fewHolders. Otherwise a scan for missing files would cost each member as much as the first.
	lookupRate = 1000
	fewHolders = 3
)

// Peers are the other agents, which may have files that this machine lacks.
type Peers interface {
	// IsSelf reports whether a member is this agent.
	IsSelf(member.ID) bool
	// ReadFile sends a query to a member's proxy. It returns errors.ErrUnsupported if the member
	// cannot look for the file.
	ReadFile(member.ID, files.Query) (files.Part, error)
}

// openElsewhere opens a file that this machine lacks. During a rolling deployment, a page names files
// that only some machines have. The error is fanout.ErrSilent if one that may have it does not reply.
func (r *Request) openElsewhere(t *Target, name string, codings []files.Coding, filter files.Filter) (*files.File, error) {
	failure := files.ErrMissing
	q := r.queryFor(t, r.Route.Entry, name)
	q.Codings = codings
	search := func(members []member.ID, patience time.Duration, lookup files.Query) (*files.File, bool, error) {
		for reply := range r.askAll(members, patience, lookup) {
			if reply.Err == nil {
				r.Memory.holder.Store(new(reply.From))
				f, err := reply.Value.Open(q, r.asker(reply.From), filter)
				return f, true, err
			}
			if !lacks(reply.Err) {
				failure = fanout.ErrSilent
			}
		}
		return nil, false, nil
	}
	likely, patience := r.likelyHolders()
	if f, found, err := search(likely, patience, q); found {
		return f, err
	}
	lookup := q
	lookup.InfoOnly = true
	if f, found, err := search(r.otherHolders(likely), r.patienceForFiles(), lookup); found {
		return f, err
	}
	return nil, failure
}

// locateElsewhere adds what each other member has for a name.
func (r *Request) locateElsewhere(t *Target, e *route.Entry, name, pathInfo string) {
	found := false
	for reply := range r.askAll(r.otherHolders(nil), r.patience, r.locateQuery(t, e, name)) {
		if reply.Err == nil {
			found = true
			r.addPart(t, e, name, pathInfo, reply.Value)
		} else if !lacks(reply.Err) {
			t.MayBeFile = true
		}
	}
	if !found && !t.MayBeFile {
		r.Memory.looked.put(e.Root+name, true)
	}
}

// addPart adds what another member has found for a name, and what its rules say about that.
func (r *Request) addPart(t *Target, e *route.Entry, name, pathInfo string, part files.Part) {
	r.addReadable(t, e, part.Place(name), pathInfo)
	if pathInfo == "" { // otherwise that member has judged the script without the call, for which there may be an exception
		t.IsWithheld, t.Needs = t.IsWithheld || part.Hidden, append(t.Needs, part.Needs...)
	}
}

// queryFor returns the request's query for a name in a route's root.
func (r *Request) queryFor(t *Target, e *route.Entry, name string) files.Query {
	return files.Query{
		Route: e.Name, Name: []byte(name), Host: string(r.HTTP.Host), Client: string(r.Client.Address()),
		Conditions: r.Site.Report(t.Query), Passed: r.Client.Passed(),
	}
}

// locateQuery is queryFor for a file that the proxy will not send.
func (r *Request) locateQuery(t *Target, e *route.Entry, name string) files.Query {
	q := r.queryFor(t, e, name)
	q.Locate, q.InfoOnly = true, true
	return q
}

func (r *Resolver) askAll(members []member.ID, patience time.Duration, q files.Query) iter.Seq[fanout.Response[files.Part]] {
	return fanout.Ask(&r.calls, members, patience, func(m member.ID) (files.Part, error) { return r.peers.ReadFile(m, q) })
}

func (r *Resolver) asker(m member.ID) func(files.Query) (files.Part, error) {
	return func(q files.Query) (files.Part, error) { return r.peers.ReadFile(m, q) }
}

// lacks reports whether a member has replied that it has no such file.
func lacks(err error) bool {
	return errors.Is(err, files.ErrMissing) || errors.Is(err, errors.ErrUnsupported)
}

// patienceForFiles returns how long a request waits for members that may have nothing to do with it.
func (r *Request) patienceForFiles() time.Duration {
	if r.Service.Exists {
		return r.patience
	}
	return max(r.patience, longPatience)
}

// likelyHolders returns the members of the client's instances. For another client it returns the member that had the last file.
func (r *Request) likelyHolders() (list []member.ID, patience time.Duration) {
	list = slices.DeleteFunc(r.Client.OwnMembers(), r.peers.IsSelf)
	if last := r.Memory.holder.Load(); len(list) == 0 && last != nil && slices.Contains(r.Client.Members(), *last) {
		return []member.ID{*last}, r.patienceForFiles()
	}
	return list, max(r.patience, longPatience)
}

// otherHolders returns all members that were not asked yet, or a few if too many files are missing.
func (r *Request) otherHolders(asked []member.ID) []member.ID {
	list := slices.DeleteFunc(slices.Clone(r.Client.Members()), func(m member.ID) bool { return slices.Contains(asked, m) || r.peers.IsSelf(m) })
	if len(list) > fewHolders && !r.wideLookups.AllowN(time.Now(), len(list)) {
		rand.Shuffle(len(list), func(i, j int) { list[i], list[j] = list[j], list[i] })
		return list[:fewHolders]
	}
	return list
}
