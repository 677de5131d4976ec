package affinity

import (
	"bytes"
	"time"

	"github.com/rondel-project/rondel/agent/protocol/http1"
)

// Agents of protocol 4 send a client to its key's owner if its service has more machines than a key has
// copies, and do not say so in its cookie. This file keeps such clients where they are.

// learningTime is how long after an upgrade clients wait for an agent to learn their service's rule.
const learningTime = 10 * time.Minute

// NoteOldProtocol records that the cluster has used protocol 4 at a time.
func (k *Keys) NoteOldProtocol(now time.Time) {
	until := now.Add(learningTime)
	k.learnUntil.Store(&until)
}

// mayHaveFollowed reports whether an agent of protocol 4 may have sent the client to its key's owner.
func (c *Chooser) mayHaveFollowed() bool {
	return c.Keys != nil && !c.isPlaced() && c.EvenMachines > c.Keys.space.Copies()
}

// awaitsRule reports whether the client may be at its key's owner, while this agent cannot tell yet. The
// restarts of an upgrade give all sessions new owners, and make the agents forget their rules.
func (c *Chooser) awaitsRule() bool {
	if !c.mayHaveFollowed() {
		return false
	}
	until := c.Keys.learnUntil.Load()
	return until != nil && c.Now.Before(*until) && c.Keys.state.Load().rule(c.Route.Service) == nil &&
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
