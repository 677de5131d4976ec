package forward

import (
	"bytes"
	"sync/atomic"

	"github.com/rondel-project/rondel/agent/protocol/http1"
	"github.com/rondel-project/rondel/agent/telemetry/accesslog"
)

// EventStream says whether a client's response is a stream of server-sent events. A stopping agent does not
// wait for those: they never end, and their clients reconnect. Any goroutine may use it.
type EventStream struct{ state atomic.Uint32 }

const (
	noEvents uint32 = iota
	eventsOpen
	eventsEnding
)

// IsOpen reports whether there is a stream.
func (e *EventStream) IsOpen() bool { return e.state.Load() != noEvents }

// End has the next error of the instance's connection count as the regular end of the stream. It
// reports false if there is no stream to end.
func (e *EventStream) End() bool { return e.state.CompareAndSwap(eventsOpen, eventsEnding) }

func (e *EventStream) begin(r *http1.Response) {
	if r.Framing != http1.Chunked && r.Framing != http1.UntilClose {
		return
	}
	const events = "text/event-stream"
	if t := r.Value("content-type"); len(t) >= len(events) && bytes.EqualFold(t[:len(events)], []byte(events)) {
		e.state.Store(eventsOpen)
	}
}

func (e *EventStream) reset() {
	if e.IsOpen() {
		e.state.Store(noEvents)
	}
}

// endEvents ends an event stream as a complete response, unless it is within a chunk.
func endEvents(x *Exchange) Progress {
	c, f := x.c, &x.flow
	if f.drain() == nil && len(c.In.Unsent()) == 0 && (f.chunk || f.body.IsBetweenChunks()) {
		_, _ = c.In.Write([]byte("0\r\n\r\n")) // the connection closes in any case
	}
	x.End, f.keep = accesslog.EndStopped, false
	x.release(false)
	return Ended
}
