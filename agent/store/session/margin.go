package session

import "time"

// MayLag reports whether replicas may know an earlier deadline than the owner has acknowledged (E4). That of a key
// is exact until its first renewal, which is a write.
func (h *Header) MayLag() bool {
	return !h.Dead && !h.NoExpiry && h.TTL > 0 && (h.Origin == Unmarked || h.Renewed)
}

// MaxMargin returns the largest margin of the session, whatever the cluster's setting is.
func (h *Header) MaxMargin() time.Duration {
	if !h.MayLag() {
		return 0
	}
	return h.TTL / 4
}

// LatestDeadline returns the deadline that no renewal exceeds which an owner has acknowledged (E3).
func (e *Entry) LatestDeadline() int64 {
	if e.Latest == 0 {
		return e.Deadline
	}
	return max(e.Deadline, e.Latest)
}

// RaiseLatest moves Latest to at if that is later. Since it never falls while the idle time stays, the order of
// messages does not matter, and neither does a lowered setting.
func (e *Entry) RaiseLatest(at int64) {
	if e.Latest == 0 || at > e.Latest {
		e.Latest, e.LatestQueued = at, false
	}
}

// ForgetAgreed says that nothing is known of the replicas' deadlines.
func (e *Entry) ForgetAgreed() { e.Agreed, e.LatestQueued = 0, false }

func (e *Entry) dropMargin() {
	e.Latest = 0
	e.ForgetAgreed()
}
