package keystate

import "github.com/rondel-project/rondel/agent/session"

const (
	minUnchanged = 16 << 10 // operations that are remembered at least; at most twice as many
	maxReply     = 256      // bytes
)

// Unchanged has the replies to the latest writes that changed nothing, such as a SET NX of a key
// that exists. Records do not remember those, so a resent copy that arrives after the reply would
// run again, and could take a lock for a client that was told it failed.
type Unchanged struct{ recent, older map[session.OpID]string }

// Add remembers the reply to a request.
func (u *Unchanged) Add(req *session.Request, reply []byte) {
	if req.Kind != session.Run || req.Op == (session.OpID{}) || len(reply) > maxReply {
		return
	}
	if u.recent == nil || len(u.recent) == minUnchanged {
		u.recent, u.older = map[session.OpID]string{}, u.recent
	}
	u.recent[req.Op] = string(reply)
}

// Reply returns what an earlier copy of the request got.
func (u *Unchanged) Reply(req *session.Request) ([]byte, bool) {
	reply, ok := u.recent[req.Op]
	if !ok {
		reply, ok = u.older[req.Op]
	}
	return []byte(reply), ok
}
