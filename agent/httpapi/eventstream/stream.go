package eventstream

import (
	"fmt"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/rondel-project/rondel/api"
)

const (
	maxLines  = 512
	writeTime = 30 * time.Second // for one write; a reader that takes longer is disconnected
)

// Stream is a response without an end.
type Stream struct {
	w       http.ResponseWriter
	control *http.ResponseController
}

// Start begins the response.
func Start(w http.ResponseWriter, contentType string) *Stream {
	h := w.Header()
	h.Set("Content-Type", contentType)
	h.Set("Cache-Control", "no-store")
	h.Set("X-Accel-Buffering", "no")
	w.WriteHeader(http.StatusOK)
	s := &Stream{w, http.NewResponseController(w)}
	s.control.Flush()
	return s
}

// Send writes and flushes. It reports false if the reader has gone.
func (s *Stream) Send(b []byte) bool {
	s.control.SetWriteDeadline(time.Now().Add(writeTime))
	if _, err := s.w.Write(b); err != nil {
		return false
	}
	return s.control.Flush() == nil
}

// SendEvents sends server-sent events with one write, so that a page shows them together.
func (s *Stream) SendEvents(events ...api.Event) bool {
	var b []byte
	for _, e := range events {
		b = fmt.Appendf(b, "event: %s\ndata: %s\n\n", e.Type, e.Data)
	}
	return len(b) == 0 || s.Send(b)
}

// Lines takes the output of a log, and never blocks the logger.
type Lines struct {
	C       chan []byte
	dropped atomic.Uint64
}

// NewLines returns a buffer for lines, to be read from its channel C.
func NewLines() *Lines { return &Lines{C: make(chan []byte, maxLines)} }

// Write implements io.Writer for one line.
func (l *Lines) Write(b []byte) (int, error) {
	select {
	case l.C <- append([]byte(nil), b...):
	default:
		l.dropped.Add(1)
	}
	return len(b), nil
}

// Dropped returns how many lines were dropped since the last call.
func (l *Lines) Dropped() uint64 { return l.dropped.Swap(0) }
