package gate

import (
	"slices"

	"github.com/rondel-project/rondel/agent/proxy/resolve"
)

// Permit says that a client may have a target. Only a Gate makes one: the zero value has no target.
type Permit struct {
	target   *resolve.Target
	hasLogin bool
}

// Require panics unless a Gate has made the permit.
func (p Permit) Require() {
	if p.target == nil {
		panic("gate: delivery without a permit")
	}
}

// Target returns what may be delivered.
func (p Permit) Target() *resolve.Target {
	p.Require()
	return p.target
}

// IsPrivate reports whether a login covers the target, even if this client has needed none.
func (p Permit) IsPrivate() bool { return p.hasLogin }

// AppendCalls appends what is permitted to fastcgi.Call.Decided: each script's name below the root with its PATH_INFO, and the
// names of files that are not hidden.
func (p Permit) AppendCalls(calls []string) []string {
	add := func(call string) {
		if !slices.Contains(calls, call) {
			calls = append(calls, call)
		}
	}
	for _, place := range p.Target().Places {
		switch {
		case place.IsScript:
			if add(place.Real + place.PathInfo); !escapesHide(place) && len(place.Route.Hide) > 0 {
				add(resolve.FileMark + place.Real)
			}
		case place.Real == "":
			add(resolve.FileMark + place.Linked)
		}
	}
	return calls
}
