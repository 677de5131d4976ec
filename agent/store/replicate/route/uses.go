package route

import (
	"time"

	"github.com/rondel-project/rondel/agent/store/replicate/request"
	"github.com/rondel-project/rondel/agent/store/session"
)

// maxUses bounds the uses that wait for the next tick.
const maxUses = 1024

// TouchLater has a use of a session wait for SendUses, so that those for one owner share a packet. The caller reports
// no other use of the session for interval.
func (r *Router) TouchLater(id session.ID, interval time.Duration) {
	r.uses = append(r.uses, &session.Request{Kind: session.Touch, ID: id, TTL: interval})
	if len(r.uses) >= maxUses {
		r.SendUses()
	}
}

// SendUses starts a request for each of them. Nobody waits for the responses.
func (r *Router) SendUses() {
	for _, req := range request.Take(&r.uses) {
		r.Start(nil, req, nil)
	}
}
