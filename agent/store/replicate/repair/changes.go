package repair

import (
	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/store/session"
)

// Changes collects the sessions that change while replicas are compared. These may differ. All others must be equal.
type Changes struct {
	slots [ring.Slots]*comparison // under way
}

type comparison struct {
	tag     uint64 // of the Compare
	left    int    // listings that have not come
	changed map[session.ID]bool
}

// maxChanged bounds the changes during one comparison. With more it is given up.
const maxChanged = 4096

// Add must be called when a session's record changes, here or at a replica.
func (c *Changes) Add(h ring.Slot, id session.ID) {
	switch x := c.slots[h]; {
	case x == nil:
	case len(x.changed) >= maxChanged:
		c.slots[h] = nil
	default:
		x.changed[id] = true
	}
}
