package affinity

import (
	"bytes"
	"time"

	"github.com/rondel-project/rondel/agent/protocol/http1"
)

// Agents of protocol 4 send a client to its key's owner if its service has more machines than a key has
// copies, and do not say so in its cookie. This file keeps such clients where they are.

// learningTime is how long after the switch to protocol 5 clients wait for an agent to learn their service's rule.
const learningTime = 10 * time.Minute

// NoteProtocol records which protocol the cluster uses. One goroutine has to call it once that is known,
// and after each change.
func (k *Keys) NoteProtocol(now time.Time) {
	old := !k.space.IsUpgraded()
	if !old && k.oldProtocol.Load() {
		until := now.Add(learningTime)
		k.learnUntil.Store(&until)
	}
	k.oldProtocol.Store(old)
}

// isLearning reports whether an upgrade is under way, or has ended less than learningTime ago.
func (k *Keys) isLearning(now time.Time) bool {
	if k.oldProtocol.Load() {
		return true
	}
	until := k.learnUntil.Load()
	return until != nil && now.Before(*until)
}

// mayHaveFollowed reports whether an agent of protocol 4 may have sent the client to its key's owner.
func (c *Chooser) mayHaveFollowed() bool {
	return c.Keys != nil && !c.isPlaced() && c.EvenMachines > c.Keys.space.Copies()
}

// slotAtOldAgents returns the slot of the client's key while agents of protocol 4 route by it. All have to
// agree for a client whose cookie names an instance of another service, since each request is routed anew.
func (c *Chooser) slotAtOldAgents() (slot uint16, ok bool) {
	if !c.mayHaveFollowed() || !c.Keys.oldProtocol.Load() {
		return 0, false
	}
	if r := c.Keys.state.Load().rule(c.Route.Service); r == nil || r.dormant.Load() {
		return 0, false
	}
	return c.Keys.find(c.Route.Service, c.Client.request)
}

// awaitsRule reports whether the client may be at its key's owner, while this agent cannot tell yet. The
// restarts of an upgrade give all sessions new owners, and make the agents forget their rules.
func (c *Chooser) awaitsRule() bool {
	return c.mayHaveFollowed() && c.Keys.isLearning(c.Now) && c.Keys.state.Load().rule(c.Route.Service) == nil &&
		hasOtherID(c.Client.request, c.Route.Sticky.Cookie)
}

// hasOtherID reports whether a cookie beside the proxy's own could name a key.
func hasOtherID(q *http1.Request, own string) bool {
	for i := range q.Fields.Fields {
		if f := &q.Fields.Fields[i]; f.Known == http1.Cookie {
			for pair := range bytes.SplitSeq(f.Value, []byte(";")) {
				if name, value, _ := bytes.Cut(bytes.TrimSpace(pair), []byte("=")); string(name) != own && keyID(value) != "" {
					return true
				}
			}
		}
	}
	return false
}
