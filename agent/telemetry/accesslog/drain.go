package accesslog

import (
	"bytes"
	"time"

	"github.com/rondel-project/rondel/agent/internal/beat"
)

// write writes lines to their files until quit is closed, and then the rest.
func (l *Log) write(quit <-chan struct{}) {
	check := time.NewTimer(beat.Next(checkEvery))
	defer check.Stop()
	for {
		select {
		case <-quit:
			l.flush()
			if t := l.current.Load(); t != nil {
				t.file.close()
			}
			return
		case <-l.reopen:
			l.flush() // earlier lines belong to the old file
			l.reopenMoved()
		case <-check.C:
			check.Reset(beat.Next(checkEvery))
			l.reopenMoved()
			l.report()
		case <-l.wake:
			l.gather(quit)
			l.flush()
		}
	}
}

// gather waits for a moment, unless there are many lines already, so that many lines
// share one write.
func (l *Log) gather(quit <-chan struct{}) {
	wait := time.NewTimer(batch)
	defer wait.Stop()
	select {
	case <-wait.C:
	case <-l.wake:
	case <-quit:
	}
}

// flush writes all waiting lines.
func (l *Log) flush() {
	l.mu.Lock()
	retired := l.retired
	l.retired = nil
	l.mu.Unlock()
	for _, b := range retired {
		l.writeTo(b.to, b.lines)
		if b.last {
			b.to.file.close()
		}
	}
	for i := range l.shards {
		s := &l.shards[i]
		s.mu.Lock()
		to, lines := s.to, s.lines
		s.lines = l.spare[:0]
		s.mu.Unlock()
		if l.spare = lines; len(lines) > 0 {
			l.writeTo(to, lines)
		}
		if cap(l.spare) > maxSpare {
			l.spare = nil
		}
	}
}

// writeTo writes lines, and counts those that the file does not accept.
func (l *Log) writeTo(to *target, lines []byte) {
	if len(lines) == 0 {
		return
	}
	n, err := to.file.write(lines)
	if err == nil {
		if l.writeFailed {
			l.writeFailed = false
			l.log.Info("access log is written again", "path", to.Path)
		}
		return
	}
	l.dropped.Add(uint64(bytes.Count(lines[n:], []byte{'\n'})))
	if !l.writeFailed {
		l.writeFailed = true
		l.log.Error("access log cannot be written", "path", to.Path, "error", err)
	}
}

// reopenMoved creates the file again if it was moved away.
func (l *Log) reopenMoved() {
	t := l.current.Load()
	if t == nil || !t.file.moved() {
		l.reopenFailed = false
		return
	}
	if err := t.file.reopen(); err != nil {
		if !l.reopenFailed {
			l.reopenFailed = true
			l.log.Error("access log continues in the file that was moved", "path", t.Path, "error", err)
		}
		return
	}
	l.reopenFailed = false
	l.log.Info("access log reopened", "path", t.Path)
}

// report logs how many lines were dropped, if any.
func (l *Log) report() {
	if n := l.dropped.Load(); n > l.reported {
		l.log.Warn("lines of the access log were dropped", "lines", n-l.reported, "total", n)
		l.reported = n
	}
}
