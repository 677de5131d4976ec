package httpapi

import (
	"sync"
	"time"

	"github.com/rondel-project/rondel/agent/internal/membudget"
	"github.com/rondel-project/rondel/agent/store/session"
	"github.com/rondel-project/rondel/api"
)

// creationTime is how long a creation is remembered.
const creationTime = time.Minute

// maxCreations is how many are remembered. Each takes about 256 bytes.
func maxCreations() int { return membudget.IdempotencyKeys.Count(256) }

// creations remembers the ids of creations by Idempotency-Key: until the session exists, no
// owner could do that. All requests with one key create under one id, so the owner sees that
// they are the same operation, and refuses them once the session is in use.
type creations struct {
	mu    sync.Mutex // guards the fields
	byKey map[session.OpID]*creation
	order []*creation // oldest first
}

type creation struct {
	key     session.OpID
	body    uint64
	started time.Time
	id      session.ID
}

func newCreations() *creations { return &creations{byKey: make(map[session.OpID]*creation)} }

// start starts a request under the id that belongs to its key.
func (c *creations) start(req *session.Request, w session.Waiter, start func(*session.Request, session.Waiter)) {
	e := c.find(req, time.Now())
	if e.body != req.Body {
		w.Answered(session.Fail(session.Conflict, string(api.CodeKeyReused), "this Idempotency-Key was used for another body; use a new key for a new request"))
		return
	}
	req.ID = e.id
	start(req, w)
}

// find returns the creation with a request's key, a new one if there is none.
func (c *creations) find(req *session.Request, now time.Time) *creation {
	c.mu.Lock()
	defer c.mu.Unlock()
	expired := 0
	for expired < len(c.order) && (now.Sub(c.order[expired].started) > creationTime || len(c.order)-expired >= maxCreations()) {
		delete(c.byKey, c.order[expired].key)
		c.order[expired] = nil
		expired++
	}
	c.order = c.order[expired:]
	e := c.byKey[req.Op]
	if e == nil {
		e = &creation{key: req.Op, body: req.Body, started: now, id: req.ID}
		c.byKey[req.Op] = e
		c.order = append(c.order, e)
	}
	return e
}
