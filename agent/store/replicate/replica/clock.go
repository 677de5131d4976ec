package replica

import (
	"slices"
	"time"

	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/store/session"
)

// maxClockError is how many milliseconds a wall clock may be off before its stamps
// are corrected.
const maxClockError = 1000

// Clock is a hybrid logical clock (S4). It corrects the wall clock of this member
// if that differs a lot from those of most members: in merges, stamps from the
// future would always win, and stamps from the past always lose.
type Clock struct {
	hlc       uint64
	ahead     map[ring.Incarnation]int64 // ms: another member's wall clock minus this one's Mono
	offset    int64                      // ms, added to Wall in stamps
	rival     int64                      // ms: the other offset in the middle, if the clocks are evenly split
	measured  int64                      // ms: Wall minus Mono at the last measurement
	corrected int64                      // ms: the same at the last correction
	correctAt int64
}

// epoch returns what the wall clock showed when Mono was 0. It changes when the clock is set.
func epoch(t Time) int64 { return t.Wall - t.Mono/1e6 }

// Offset returns the correction of the wall clock; 0 while it agrees with those of
// most members.
func (c *Clock) Offset() time.Duration { return time.Duration(c.offset) * time.Millisecond }

// See advances the clock past a stamp from another member.
func (c *Clock) See(hlc uint64) { c.hlc = max(c.hlc, hlc) }

// Latest returns the time of the newest stamp that the clock has seen or made.
func (c *Clock) Latest() time.Time { return session.TimeOf(c.hlc) }

// WallTime returns the time, which differs by at most maxClockError from that of most members.
func (s *Store) WallTime() time.Time { return time.UnixMilli(s.view.now.Wall + s.Clock.offset) }

// Stamp returns the next stamp.
func (s *Store) Stamp() session.Stamp {
	c := &s.Clock
	c.hlc = max(c.hlc+1, uint64(max(0, s.view.now.Wall+c.offset))<<16)
	return session.Stamp{HLC: c.hlc, Num: s.view.self.Num}
}

// StampAbove returns a write's stamp: the one from when it entered the cluster, which may be zero, but above all that
// it replaces (W8). That is rec, which may be nil, the flush with some stamp, and settled deletions.
func (s *Store) StampAbove(entered, flushed uint64, rec *session.Record) session.Stamp {
	stamp := entered
	if stamp == 0 {
		stamp = s.Stamp().HLC
	}
	stamp = max(stamp, s.Absence.settled+1, flushed+1)
	if rec != nil {
		stamp = max(stamp, rec.Newest()+1)
	}
	s.Clock.See(stamp)
	return session.Stamp{HLC: stamp, Num: s.view.self.Num}
}

// Measure takes how far another member's wall clock was ahead of this one's when a
// connection was made.
func (c *Clock) Measure(s *View, peer ring.Incarnation, ahead time.Duration) {
	if m := s.table.Member(peer.Num); m == nil || m.Incarnation() != peer || peer == s.self {
		return
	}
	if c.ahead == nil {
		c.ahead = map[ring.Incarnation]int64{}
	}
	// Compared with Mono, since that does not jump if this member's clock is set.
	c.measured = epoch(s.now)
	c.ahead[peer] = ahead.Milliseconds() + c.measured
	c.correct(s)
}

// Tick corrects the clock once a second, and at once if it was set.
func (c *Clock) Tick(s *View) {
	if c.correctAt <= s.now.Mono || isOff(epoch(s.now)-c.corrected) {
		c.correctAt = s.now.Mono + 1e9
		c.correct(s)
	}
}

func isOff(ms int64) bool { return ms > maxClockError || ms < -maxClockError }

// correct takes the median of all clocks. This member's counts as it was at the last measurement, since
// the others know no later state. Of two clocks in the middle it takes the one nearer to its own, so that
// in a cluster of two neither follows the other.
func (c *Clock) correct(s *View) {
	var offsets []int64
	c.corrected = epoch(s.now)
	for i := range s.table.Members {
		m := &s.table.Members[i]
		if ahead, ok := c.ahead[m.Incarnation()]; ok && m.State != ring.Down && m.Num != s.self.Num {
			offsets = append(offsets, ahead-c.corrected)
		}
	}
	for peer := range c.ahead {
		if m := s.table.Member(peer.Num); m == nil || m.Incarnation() != peer {
			delete(c.ahead, peer)
		}
	}
	c.offset, c.rival = 0, 0
	if len(offsets) == 0 {
		return
	}
	offsets = append(offsets, c.measured-c.corrected)
	slices.Sort(offsets)
	near, far := offsets[(len(offsets)-1)/2], offsets[len(offsets)/2]
	if max(far, -far) < max(near, -near) {
		near, far = far, near
	}
	c.rival = far
	if isOff(near) {
		c.offset = near
	}
}
