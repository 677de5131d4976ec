package replica

import (
	"slices"
	"time"

	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/session"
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
	correctAt int64
}

// Offset returns the correction of the wall clock; 0 while it agrees with those of
// most members.
func (c *Clock) Offset() time.Duration { return time.Duration(c.offset) * time.Millisecond }

// See advances the clock past a stamp from another member.
func (c *Clock) See(hlc uint64) { c.hlc = max(c.hlc, hlc) }

// WallTime returns the time, which differs by at most maxClockError from that of most members.
func (s *State) WallTime() time.Time { return time.UnixMilli(s.Now.Wall + s.Clock.offset) }

// Stamp returns the next stamp.
func (s *State) Stamp() session.Stamp {
	c := &s.Clock
	c.hlc = max(c.hlc+1, uint64(max(0, s.Now.Wall+c.offset))<<16)
	return session.Stamp{HLC: c.hlc, Num: s.Self.Num}
}

// Measure takes how far another member's wall clock was ahead of this one's when a
// connection was made.
func (c *Clock) Measure(s *State, peer ring.Incarnation, ahead time.Duration) {
	if m := s.Table.Member(peer.Num); m == nil || m.Incarnation() != peer || peer == s.Self {
		return
	}
	if c.ahead == nil {
		c.ahead = map[ring.Incarnation]int64{}
	}
	// Compared with Mono, since that does not jump if this member's clock is set.
	c.ahead[peer] = ahead.Milliseconds() + s.Now.Wall - s.Now.Mono/1e6
	c.correct(s)
}

// Tick corrects the clock once a second.
func (c *Clock) Tick(s *State) {
	if c.correctAt <= s.Now.Mono {
		c.correctAt = s.Now.Mono + 1e9
		c.correct(s)
	}
}

// correct takes the median of all clocks, this member's included. Of two clocks in the
// middle it takes the one nearer to its own, so that in a cluster of two neither follows
// the other.
func (c *Clock) correct(s *State) {
	offsets := []int64{0}
	for i := range s.Table.Members {
		m := &s.Table.Members[i]
		if ahead, ok := c.ahead[m.Incarnation()]; ok && m.State != ring.Down && m.Num != s.Self.Num {
			offsets = append(offsets, ahead-(s.Now.Wall-s.Now.Mono/1e6))
		}
	}
	for peer := range c.ahead {
		if m := s.Table.Member(peer.Num); m == nil || m.Incarnation() != peer {
			delete(c.ahead, peer)
		}
	}
	slices.Sort(offsets)
	low, high := offsets[(len(offsets)-1)/2], offsets[len(offsets)/2]
	median := low
	if max(high, -high) < max(low, -low) {
		median = high
	}
	c.offset = 0
	if median > maxClockError || median < -maxClockError {
		c.offset = median
	}
}
