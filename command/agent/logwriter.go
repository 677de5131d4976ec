package agent

import (
	"bytes"
	"io"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/rondel-project/rondel/agent/config"
	"github.com/rondel-project/rondel/command/term"
)

const (
	// maxQueued is how many bytes of the log may wait for its reader.
	maxQueued = 4 << 20
	maxLines  = 16 << 10
	// lastLines is how long a process that exits waits for that reader.
	lastLines = 2 * time.Second
)

// logWriter passes lines on without waiting for their reader. If that is too slow or gone, it drops and counts them.
type logWriter struct {
	lines   chan []byte // nil ends the goroutine
	queued  atomic.Int64
	dropped atomic.Uint64
	done    chan struct{}
}

// newLogWriter starts a goroutine that writes the lines. It calls onGap when it has caught up after dropping some.
func newLogWriter(to io.Writer, onGap func(lines uint64)) *logWriter {
	w := &logWriter{lines: make(chan []byte, maxLines), done: make(chan struct{})}
	go func() {
		defer close(w.done)
		var reported uint64
		for line := <-w.lines; line != nil; line = <-w.lines {
			_, err := to.Write(line)
			w.queued.Add(-int64(len(line)))
			if err != nil {
				w.dropped.Add(1)
			} else if n := w.dropped.Load(); n > reported && len(w.lines) == 0 {
				onGap(n - reported)
				reported = n
			}
		}
	}()
	return w
}

// Write implements io.Writer for one line.
func (w *logWriter) Write(p []byte) (int, error) {
	if len(p) == 0 {
		return 0, nil
	}
	if w.queued.Add(int64(len(p))) <= maxQueued {
		select {
		case w.lines <- bytes.Clone(p):
			return len(p), nil
		default:
		}
	}
	w.queued.Add(-int64(len(p)))
	w.dropped.Add(1)
	return len(p), nil
}

// flush writes what is queued, and reports whether the reader has taken it in time. Later lines are lost.
func (w *logWriter) flush() bool {
	limit := time.After(lastLines)
	select {
	case w.lines <- nil:
	case <-limit:
		return false
	}
	select {
	case <-w.done:
		return true
	case <-limit:
		return false
	}
}

// Log is the agent's logger.
type Log struct {
	hclog.InterceptLogger
	writer *logWriter
}

// Dropped returns how many lines were lost.
func (l *Log) Dropped() uint64 { return l.writer.dropped.Load() }

func newLog(cfg config.Log, to io.Writer) *Log {
	l := &Log{}
	l.writer = newLogWriter(term.Escaping{To: to}, func(lines uint64) {
		l.Warn("lines of this log were lost, because its reader was too slow", "lines", lines)
	})
	l.InterceptLogger = hclog.NewInterceptLogger(&hclog.LoggerOptions{Name: "rondel", Level: hclog.LevelFromString(cfg.Level), JSONFormat: cfg.JSON, Output: l.writer})
	return l
}
