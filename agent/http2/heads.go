package http2

import "time"

// headWait is how long the head of a response waits for the beginning of its body, or up to twice as long.
// Many instances write the two separately. Both then need one step through the proxy, and one write.
const headWait = 10 * time.Millisecond

// heads are the streams with a response that had no body when its head arrived.
type heads struct {
	recent []*stream
	older  []*stream   // than headWait
	timer  *time.Timer // calls releaseHeadsLocked; set while there are any
}

// holdHeadLocked lets the head of a response wait: its reader is not woken.
func (m *mux) holdHeadLocked(s *stream) {
	h := &m.heads
	h.recent = append(h.recent, s)
	switch {
	case len(h.recent)+len(h.older) > 1:
	case h.timer == nil:
		h.timer = m.afterFunc(headWait, m.releaseHeadsLocked)
	default:
		h.timer.Reset(headWait)
	}
}

// releaseHeadsLocked wakes the readers of heads that have waited for long enough.
func (m *mux) releaseHeadsLocked() {
	h := &m.heads
	for _, s := range h.older {
		if !s.received && s.err == nil && s.unread+s.consumed == 0 {
			s.p.wakeLocked(&s.p.rd)
		}
	}
	clear(h.older)
	if h.recent, h.older = h.older[:0], h.recent; len(h.older) > 0 {
		h.timer.Reset(headWait)
	}
}
