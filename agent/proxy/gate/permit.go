package gate

import "github.com/rondel-project/rondel/agent/proxy/resolve"

// Permit says that a client may have a target. Only a Gate makes one: the zero value has no target.
type Permit struct {
	target   *resolve.Target
	hasLogin bool
}

// Target returns what may be delivered.
func (p Permit) Target() *resolve.Target {
	if p.target == nil {
		panic("gate: delivery without a permit")
	}
	return p.target
}

// IsPrivate reports whether a login covers the target, even if this client has needed none.
func (p Permit) IsPrivate() bool { return p.hasLogin }

// AppendCalls appends the calls of scripts that are permitted: each script's name below the root, with its PATH_INFO.
func (p Permit) AppendCalls(calls []string) []string {
	for _, place := range p.Target().Places {
		if place.IsScript {
			calls = append(calls, place.Real+place.PathInfo)
		}
	}
	return calls
}
