package transfer

import "time"

const (
	firstWindow = 8 << 10 // three owners that begin together fill a link of 2 Mbit/s for 100 ms
	leastWindow = 2 << 10
	largeRecord = 32 << 10 // from this size on, one record is a queue of its own on a slow link

	// queueTarget is how long records may wait on the way. It is far below Params.Slow, because an owner
	// that begins late takes the queue of the others for a part of the round trip, and adds its own.
	queueTarget = 50 * time.Millisecond

	// windowTime is a generous estimate of how long the way takes to carry one window.
	windowTime  = 5 * queueTarget
	maxPatience = 30 * time.Second

	// forgetAfter is the pause after which a window begins anew, since the way may have changed.
	forgetAfter = time.Minute
)

// window adapts the bytes in flight to one member to the delay of its acknowledgements, as LEDBAT does (RFC 6817).
// TCP alone would fill the queue of a slow link, and all other messages would wait in that queue.
type window struct {
	size int64

	// shortest is the delay without a queue. It never rises: owners that share a link would take each
	// other's queues for the new minimum, again and again.
	shortest time.Duration
	// roundTrip is the shortest of a message without records. Only large records are compared with it,
	// because it does not include the receiver's disk.
	roundTrip time.Duration
	delay     time.Duration // of the last acknowledgement
}

func newWindow() window {
	return window{size: firstWindow, shortest: maxPatience, roundTrip: maxPatience}
}

// onAck takes the delay of a record that was sent once. inFlight still includes the record.
func (w *window) onAck(bytes, inFlight, limit int64, delay time.Duration) {
	w.delay, w.shortest = delay, min(w.shortest, delay)
	base := w.shortest
	if bytes >= largeRecord {
		base = min(base, w.roundTrip)
	}
	switch queued := delay - base; {
	case queued > queueTarget:
		w.shrink(bytes)
	case 2*inFlight < w.size: // a window that is not used says nothing about a larger one
	case queued > queueTarget/2:
		w.size = min(w.size+bytes/8, limit)
	default:
		w.size = min(w.size+bytes, limit)
	}
}

// shrink halves the window within a round trip, if it is called for each record.
func (w *window) shrink(bytes int64) { w.size = max(w.size-bytes/2, leastWindow) }

// patience returns how much longer than on a fast link an answer may take. Records are not split, so
// one of them can be many windows large.
func (w *window) patience(inFlight int64) time.Duration {
	excess := max(inFlight/max(w.size, leastWindow)-1, 0)
	return min(2*w.delay+time.Duration(excess)*windowTime, maxPatience)
}
