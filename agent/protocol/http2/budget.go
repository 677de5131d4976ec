package http2

import (
	"time"

	"golang.org/x/net/http2"
)

// The costs of frames that do not belong to answered requests. A stream that is opened and
// reset costs the peer nothing and this side much, so it counts as many other frames. The
// burst lets a client cancel a thousand requests at once.
const (
	budgetBurst  = 10_000
	budgetPerSec = 2_000
	resetCost    = 10
	frameCost    = 1
	maxResets    = budgetBurst / resetCost // that are remembered
)

// budget limits the frames that cost a peer nothing.
type budget struct {
	spent float64
	at    time.Time
}

// spend returns an error if the peer has used up its budget.
func (c *budget) spend(cost float64) error {
	now := time.Now()
	c.spent = max(0, c.spent-now.Sub(c.at).Seconds()*budgetPerSec) + cost
	c.at = now
	if c.spent > budgetBurst {
		return http2.ConnectionError(http2.ErrCodeEnhanceYourCalm)
	}
	return nil
}
