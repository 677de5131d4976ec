package engine

import (
	"time"

	"github.com/rondel-project/rondel/agent/store/replicate/replica"
)

// firstLogWait is how long responses wait for a process's first log. A disk that needs longer counts as failing.
const firstLogWait = 5 * time.Second

// firstLog is the state of a process that has started without a complete log. A crash would lose what it
// acknowledges, so the gate holds all its responses until SetStore says what has become of the log.
type firstLog struct {
	isMissing bool
	until     int64 // the end of the wait; 0: nothing waits
}

func (f firstLog) isAwaited() bool { return f.until != 0 }

// followFirstLog begins the wait in the step in which the process becomes a member, and ends it if no log comes.
func (e *Engine) followFirstLog(now replica.Time) {
	switch f := &e.gate.first; {
	case !f.isMissing, e.node.Self().Num == 0:
	case !e.node.Table().Settings.Disk:
		e.endFirstLog()
	case !f.isAwaited():
		f.until = now.Mono + int64(firstLogWait)
	case now.Mono >= f.until:
		e.log.Warn("sessions are kept in memory only until their log is complete", "waited", firstLogWait)
		e.endFirstLog()
	}
}

func (e *Engine) endFirstLog() {
	e.gate.first = firstLog{}
	e.release()
}
