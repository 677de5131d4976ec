package wire

import (
	"errors"
	"io"
	"sync"
	"time"

	"github.com/rondel-project/rondel/agent/mesh/member"
)

// endedWithin is how soon after a process has closed a connection a refused one proves its end.
const endedWithin = time.Second

// endings tell a process that has ended from a firewall that rejects packets: both refuse connections. But
// the kernel closes the connections of a process in order, and a firewall can only reset them.
type endings struct {
	mu sync.Mutex // guards by
	by map[member.ID]ending
}

type ending struct {
	boot     member.Boot
	closedAt time.Time
	certain  bool
}

// onEnd takes the error with which a connection to or from a process has ended.
func (e *endings) onEnd(id member.ID, boot member.Boot, err error) {
	if !errors.Is(err, io.EOF) && !errors.Is(err, io.ErrUnexpectedEOF) {
		return
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.by == nil || len(e.by) >= maxEndings {
		e.by = map[member.ID]ending{}
	}
	was := e.by[id]
	e.by[id] = ending{boot, time.Now(), was.certain && was.boot == boot}
}

// maxEndings is more than a cluster has members. To forget an ending only delays a failover.
const maxEndings = 4096

// onConnect is called when a process has greeted.
func (e *endings) onConnect(id member.ID) {
	e.mu.Lock()
	defer e.mu.Unlock()
	delete(e.by, id)
}

// prove reports whether a failed attempt to connect proves that the process has ended.
func (e *endings) prove(p Peer, reason Reason) bool {
	if reason != Refused {
		return reason == WrongBoot
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	x, ok := e.by[p.ID]
	if !ok || x.boot != p.Boot || !x.certain && time.Since(x.closedAt) > endedWithin {
		return false
	}
	x.certain = true
	e.by[p.ID] = x
	return true
}
