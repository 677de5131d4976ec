package http1

import (
	"net/http"
	"sync/atomic"
	"time"
)

// DateCache has the value of the Date field for the present second.
type DateCache struct{ last atomic.Pointer[date] }

type date struct {
	second int64
	text   string
}

// At returns the value for a time.
func (c *DateCache) At(now time.Time) string {
	d := c.last.Load()
	if d == nil || d.second != now.Unix() {
		d = &date{now.Unix(), now.UTC().Format(http.TimeFormat)}
		c.last.Store(d)
	}
	return d.text
}
