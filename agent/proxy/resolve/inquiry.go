package resolve

import (
	"slices"

	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/proxy/fanout"
	"github.com/rondel-project/rondel/agent/proxy/files"
)

// Inquiry finds out whether an instance may have some of a target's Missing files. Its methods wait.
type Inquiry struct {
	r      *Request
	target *Target
	places []Place

	searched bool
	found    Target      // at all members
	unsure   []member.ID // that were silent in the search
	silent   []member.ID // that have not replied about their own instance
}

// Inquire begins an inquiry.
func (r *Request) Inquire(t *Target, missing []Place) *Inquiry {
	return &Inquiry{r: r, target: t, places: missing}
}

// At returns a target with the files that an instance at a member may have. The error is fanout.ErrSilent if a member
// that could tell does not reply.
func (q *Inquiry) At(m member.ID) (Target, error) {
	if !q.searched {
		q.search()
	}
	r, t := q.r, q.found
	t.Places, t.Needs = slices.Clip(t.Places), slices.Clip(t.Needs)
	if slices.Contains(q.silent, m) || q.mayRunAtSilentMember(m) {
		return t, fanout.ErrSilent
	}
	if r.peers.IsSelf(m) {
		return t, nil
	}
	for _, p := range q.places {
		for reply := range r.askAll([]member.ID{m}, max(r.patience, longPatience), r.locateQuery(&t, p.Route, p.Name)) {
			if reply.Err == nil {
				r.addPart(&t, p.Route, p.Name, p.PathInfo, reply.Value)
			} else if !lacks(reply.Err) {
				q.silent = append(q.silent, m)
				return t, fanout.ErrSilent
			}
		}
	}
	return t, nil
}

// mayRunAtSilentMember reports whether an instance that is registered at a member may serve the files of a silent one.
// That is likely if the silent member has no instance of its own, or if the instance's member has no files.
func (q *Inquiry) mayRunAtSilentMember(m member.ID) bool {
	if len(q.unsure) == 0 {
		return false
	}
	hasNoFiles := func(p Place) bool {
		empty, _ := q.r.isEmpty(p.Route.Root) // it may wait
		return empty
	}
	return slices.ContainsFunc(q.unsure, func(silent member.ID) bool { return !q.r.Client.HasInstanceAt(silent) }) ||
		q.r.peers.IsSelf(m) && slices.ContainsFunc(q.places, hasNoFiles)
}

// search asks all members, since an instance may run on another machine than its member. It asks for the top of each
// name first: one lookup of "/vendor" settles all pages below it.
func (q *Inquiry) search() {
	r, t := q.r, q.target
	q.searched, q.found = true, Target{Path: t.Path, Query: t.Query, IsFixed: t.IsFixed}
	for _, p := range q.places {
		if p.Top == "" || r.Memory.looked.has(p.Route.Root+p.Top) {
			continue
		}
		if _, here := files.Locate(p.Route.Root, p.Top, nil); !here && q.isElsewhere(p, p.Top) {
			r.locateElsewhere(&q.found, p.Route, p.Name, p.PathInfo)
		}
	}
}

// isElsewhere reports whether another member has a name in the root of a place.
func (q *Inquiry) isElsewhere(p Place, name string) (found bool) {
	r := q.r
	unsure := r.otherHolders(nil)
	for reply := range r.askAll(slices.Clone(unsure), r.patience, r.locateQuery(q.target, p.Route, name)) {
		if reply.Err == nil || lacks(reply.Err) {
			unsure = slices.DeleteFunc(unsure, func(m member.ID) bool { return m == reply.From })
		}
		found = found || reply.Err == nil
	}
	if q.unsure = append(q.unsure, unsure...); !found && len(unsure) == 0 {
		r.Memory.looked.put(p.Route.Root+name, true)
	}
	return found
}
