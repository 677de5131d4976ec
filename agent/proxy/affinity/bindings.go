package affinity

import (
	"context"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/rondel-project/rondel/agent/protocol/http1"
)

const (
	bindingsHalf = 1024
	maxAppID     = 512 // bytes; a longer value is no session id

	findTimeout = 100 * time.Millisecond
	freshFor    = 2 * time.Second        // a binding that was found is valid for this long
	absentFor   = 250 * time.Millisecond // so is the absence of one, which may change at any time
	findRetry   = time.Second            // after no member could say
	storeWait   = 100 * time.Millisecond
)

// bindings is the cache of what the ids are bound to that an application gives its
// users, for clients that bring no other. The cluster keeps the bindings.
//
// The cluster only keeps ids that an application has issued. An id that is unknown to
// it is remembered here, and its instance is computed from the id: made-up ids must
// not fill the memory of all members.
type bindings struct {
	*cache[binding]
	shared Bindings // nil: this agent is alone
}

// binding is what an agent knows of a name.
type binding struct {
	value  string    // as in the proxy's cookie; "" for nothing
	stored bool      // by the cluster
	until  time.Time // looked up again after that
}

func newBindings(shared Bindings) bindings { return bindings{newCache[binding](bindingsHalf), shared} }

// nameMemory keeps the last id of a client connection, so that its hash is computed
// once for many requests.
type nameMemory struct {
	scope string
	value []byte
	name  string
}

// name returns the name of an application's id, "" if it can have none.
func (b bindings) name(m *nameMemory, scope string, id []byte) string {
	if len(id) == 0 || len(id) > maxAppID {
		return ""
	}
	if m.name != "" && m.scope == scope && string(m.value) == string(id) {
		return m.name
	}
	name, ok := scope+"\x00"+string(id), true
	if b.shared != nil {
		name, ok = b.shared.Name(scope, id)
	}
	if !ok {
		return ""
	}
	m.scope, m.value, m.name = scope, append(m.value[:0], id...), name
	return name
}

// lookUp returns what is known here of a name, and whether that is still valid.
func (b bindings) lookUp(name string, now time.Time) (known binding, valid bool) {
	known, ok := b.get(name)
	return known, b.shared == nil || ok && now.Before(known.until)
}

// find asks the members for a binding. It BLOCKS for up to findTimeout.
func (b bindings) find(name string, now time.Time) binding {
	ctx, cancel := context.WithTimeout(context.Background(), findTimeout)
	defer cancel()
	value, known := b.shared.Find(ctx, name)
	found, _ := b.get(name)
	switch {
	case !known:
		found.until = now.Add(findRetry)
	case value != "":
		found = binding{value, true, now.Add(freshFor)}
	case found.stored: // it has ended
		found = binding{until: now.Add(absentFor)}
	default:
		found.until = now.Add(absentFor)
	}
	b.put(name, found)
	return found
}

// findBinding completes the reference of a client without a valid cookie by the
// application's id that it has. The members are asked for an id that was not seen
// lately; without wait it returns false then, and nothing has changed.
func (c *Client) findBinding(wait bool) bool {
	if !c.route.Sticky.Learns() {
		return true
	}
	id := requestID(c.request, &c.route.Sticky)
	name := c.bindings.name(&c.connectionMemory().names, c.route.Service, id)
	if name == "" {
		return true
	}
	b, valid := c.bindings.lookUp(name, c.now)
	if !valid {
		if !wait {
			return false
		}
		b = c.bindings.find(name, c.now)
	}
	if b.value != "" {
		if r := readCookie(c.sessions, []byte(b.value)); r.State != MissingID {
			c.Reference = r
		}
	}
	if c.State == MissingID {
		c.hash = xxhash.Sum64(id)
	}
	c.FromApplication = true
	return true
}

// Bind binds the application's id, in the response or else in the request, to a session
// and the tag of an instance, with its placement; an empty session id ends the binding. It does not
// wait: see AwaitBinding.
//
// An id in an address may come from a client with another session. Their request,
// and a response that repeats the id, do not change its binding. Only the following do:
// the client whose session it is bound to, a client that brings nothing but the id, and
// the application when it issues the id anew.
func (c *Client) Bind(resp *http1.Response, session, tag string, p Placement) {
	s := &c.route.Sticky
	if !s.Learns() {
		return
	}
	id, deleted := responseID(resp, s)
	issued := id != nil && !deleted
	if !issued {
		id = requestID(c.request, s)
	}
	name := c.bindings.name(&c.connectionMemory().names, c.route.Service, id)
	if name == "" {
		return
	}
	value := ""
	if session != "" && !deleted {
		value = session + "." + tag + p.String()
	}
	known, valid := c.bindings.lookUp(name, c.now)
	if value != "" && known.value == value && (known.stored || !issued) {
		c.touchBinding(name)
		return
	}
	if anew := issued && !hasID(c.request, s, id); !anew && !c.FromApplication {
		valid = known.value != "" && valid && (known.stored || c.bindings.shared == nil)
		switch {
		case valid && !c.names(known.value), c.bindings.shared == nil && !valid && !issued:
			c.touchBinding(name)
			return
		case c.bindings.shared != nil && !valid:
			if issued || value == "" || session != c.ID || tag != c.Tag || p != c.Placement {
				c.findAndBind(name, value, issued)
			} else {
				c.touchBinding(name)
			}
			return
		}
	}
	c.store(name, binding{value: value, stored: value != "" && (known.stored || issued)}, issued, known.stored)
}

// store remembers a binding here, and has the cluster store it unless a client made up
// the id.
func (c *Client) store(name string, b binding, issued, wasStored bool) {
	b.until = c.now.Add(absentFor)
	if b.stored {
		b.until = c.now.Add(freshFor)
	}
	all := c.bindings
	all.put(name, b)
	switch {
	case all.shared == nil:
	case issued:
		done := make(chan struct{})
		c.stored = done
		all.shared.Bind(name, b.value, false, func(stored bool) {
			if !stored {
				all.put(name, binding{b.value, false, b.until})
			}
			close(done)
		})
	case wasStored || b.value == "":
		all.shared.Bind(name, b.value, true, func(bool) {})
	default:
		c.sessions.Touch(name)
	}
}

// touchBinding records that a request has used a name.
func (c *Client) touchBinding(name string) {
	if c.bindings.shared != nil {
		c.sessions.Touch(name)
	}
}

// findAndBind looks up a name of which this agent has no valid binding. It changes the
// binding if that names the client's own session, or if there is none and the
// application has issued the id. It does not wait for that.
func (c *Client) findAndBind(name, value string, issued bool) {
	all, sessions, own, now := c.bindings, c.sessions, c.Reference, c.now
	done := make(chan struct{})
	if issued {
		c.stored = done
	}
	c.run(func() {
		ctx, cancel := context.WithTimeout(context.Background(), findTimeout)
		defer cancel()
		old, known := all.shared.Find(ctx, name)
		if known && old != "" {
			all.put(name, binding{old, true, now.Add(freshFor)})
		}
		if !known || old == "" && !issued || old != "" && !own.names(old) {
			sessions.Touch(name)
			close(done)
			return
		}
		all.put(name, binding{value, value != "", now.Add(freshFor)})
		all.shared.Bind(name, value, !issued, func(stored bool) {
			if !stored {
				all.put(name, binding{value, false, now.Add(freshFor)})
			}
			close(done)
		})
	})
}

// IssuesID reports whether a response gives out an id of the application, so that
// AwaitBinding may have to wait.
func (c *Client) IssuesID(resp *http1.Response) bool {
	if !c.route.Sticky.Learns() {
		return false
	}
	id, deleted := responseID(resp, &c.route.Sticky)
	return id != nil && !deleted
}

// AwaitBinding waits until every agent can find the id that the application has just
// issued: the client may send it to another agent at once. It BLOCKS for up to
// storeWait.
func (c *Client) AwaitBinding() {
	if c.stored == nil {
		return
	}
	limit := time.NewTimer(storeWait)
	defer limit.Stop()
	select {
	case <-c.stored:
	case <-limit.C:
	}
	c.stored = nil
}
