package redis

import "time"

// What a connection may do in one go. Other connections wait meanwhile: in its event loop, in the goroutine that
// reads the responses of a member, or for a CPU. The rest is done in turns that the server shares among clients.
const (
	maxSteps   = 256
	maxTime    = time.Millisecond
	maxEffort  = 4096 // see command.Command.Effort; that takes about maxTime
	crowded    = 8    // divides time and effort while clients wait for turns: many would use up theirs
	quickSteps = 4    // are not timed: an ordinary command needs fewer
)

// pace is what a connection has done in this go.
type pace struct {
	effort  int
	began   time.Time // zero: the time is not taken yet
	turns   int       // in a row
	wanted  int       // the effort of a command that has to wait for a turn
	endTurn func()    // nil: it has none
}

// share returns the part of a limit that holds for this go.
func (c *Conn) share(limit int) int {
	if c.endTurn == nil && c.s.turns.Waiting() > 0 {
		return limit / crowded
	}
	return limit
}

// hasTime reports whether there is time for a step. A go begins with step 0.
func (c *Conn) hasTime(step int) bool {
	if step == 0 {
		c.effort, c.wanted, c.began = 0, 0, time.Time{}
	}
	switch {
	case !c.began.IsZero():
		return step < maxSteps && int(time.Since(c.began)) < c.share(int(maxTime))
	case step == quickSteps, c.endTurn != nil:
		c.began = time.Now()
	}
	return true
}

// afford reports whether there is time for work of some effort. If not, it needs a turn.
func (c *Conn) afford(effort int) bool {
	if c.wanted == 0 && c.effort+effort > c.share(maxEffort) && (c.endTurn == nil || c.effort > 0) {
		c.wanted = max(effort, 1)
	}
	c.effort += effort
	return c.wanted == 0
}

// workInTurn is work in a turn. Its goroutine is the connection's own, since it waits.
func (c *Conn) workInTurn() (more bool) {
	ctx := c.untilEvicted()
	if c.isShed {
		ctx = c.context()
	}
	effort := max(c.wanted, min(c.turns+1, crowded)*maxEffort/crowded) // one that was only interrupted needs little
	c.endTurn = c.s.turns.Take(ctx, maxTime*time.Duration(effort)/maxEffort)
	defer c.leaveTurn()
	if more = c.work(); more {
		c.turns++
	} else {
		c.turns = 0
	}
	return more
}

func (c *Conn) leaveTurn() {
	if c.endTurn != nil {
		c.endTurn()
		c.endTurn = nil
	}
}
