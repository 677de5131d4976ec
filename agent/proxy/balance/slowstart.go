package balance

import "time"

// leastShare is the share of its weight that an instance has at the start of its slow start.
const leastShare = 0.02

// share returns how much of its weight counts now: all, unless the instance recovered
// less than SlowStart ago, or is returning from an ejection.
func (i *Instance) share(now time.Time) float64 {
	from, length := i.recovered.Load(), int64(i.SlowStart)
	if until := i.ejectedUntil.Load(); until > from {
		from, length = until, i.returnTime.Load()
	}
	since := now.UnixNano() - from
	if length <= 0 || since >= length {
		return 1
	}
	return max(float64(since)/float64(length), leastShare)
}

// mostShare returns the largest share in list. If all instances are in slow start,
// their shares are relative to it.
func (k *Picker) mostShare(list []*Instance) float64 {
	most := leastShare
	for _, i := range list {
		most = max(most, i.share(k.Now))
	}
	return most
}
