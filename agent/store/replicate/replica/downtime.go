package replica

import (
	"time"

	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/store/session"
)

// CompareFor is how long a process that has loaded records waits for the clocks of most members. It covers the reboot
// of a machine.
const CompareFor = time.Minute

// downtime is the time between the newest loaded record and this process. At first only this machine's clock tells
// it, so it ends no session before the clocks are compared (C2).
type downtime struct {
	loadedAt int64
	until    int64 // when the comparison ends
	least    int64 // the epoch by which there was no downtime
	epoch    int64 // the one by which the loaded records have aged
}

func (d *downtime) length() time.Duration { return milliseconds(d.epoch - d.least) }

// AgeOf returns the age of records that are about to be loaded. newest is the date of the last ones.
func (s *Store) AgeOf(t Time, written, newest time.Time) time.Duration {
	d := &s.downtime
	if d.until == 0 {
		d.least = newest.UnixMilli() - t.Mono/1e6
		d.epoch = max(epochOf(t), d.least)
	}
	d.loadedAt, d.until = t.Mono, t.Mono+int64(CompareFor)
	return max(time.UnixMilli(d.epoch+t.Mono/1e6).Sub(written), 0)
}

func (s *Store) doubtsDowntime() bool { return s.view.now.Mono < s.downtime.until }

// MayOutlive reports whether a record's time is over only by a downtime that is still in doubt.
func (s *Store) MayOutlive(e *session.Entry) bool {
	d, now := &s.downtime, s.view.now.Mono
	if !s.doubtsDowntime() || e.Born > d.loadedAt || e.IsFlushed() {
		return false
	}
	at, ends := e.Ends()
	return ends && at <= now && now < at+int64(d.length())
}

// correctDowntime goes by the earliest of some sorted clocks, and returns that. It leaves out those by which the
// records come from the future. Most clocks are right, so any majority has one by which no session ends early.
func (s *Store) correctDowntime(epochs []int64) int64 {
	d, earliest := &s.downtime, s.downtime.least
	for _, epoch := range epochs {
		if epoch >= d.least-maxClockError {
			earliest = max(epoch, d.least)
			break
		}
	}
	if isOff(earliest - d.epoch) {
		s.shiftLoaded(milliseconds(d.epoch - earliest))
		d.epoch = earliest
	}
	if s.Clock.hasMajority {
		d.until = 0
	}
	return earliest
}

// shiftLoaded makes all that was loaded younger by some time, which may be negative.
func (s *Store) shiftLoaded(by time.Duration) {
	loadedAt := s.downtime.loadedAt
	for h := range ring.Slot(ring.Slots) {
		for e := range s.Records.InSlot(h) {
			if e.Born <= loadedAt {
				s.Records.Shift(e, by, loadedAt, s.view.now.Mono+int64(s.mostLeft(&e.Header)))
			}
		}
	}
	for i := range s.hints {
		if x := &s.hints[i]; x.Since <= loadedAt {
			x.Since += int64(by)
		}
	}
	if at, ok := s.ActiveAt(); ok && at <= loadedAt {
		s.SetActive(at + int64(by))
	}
	s.loaded.Age -= by
	s.step.out.Redate = true
}
