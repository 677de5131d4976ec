package replica

import (
	"math/bits"
	"time"
)

// FirstDelay is the bound of the first bucket of Delays. Each further bound is twice as large.
const FirstDelay = 125 * time.Microsecond

// Delays counts how long acknowledgements of writes took. The last bucket has all that took
// longer than 8 s.
type Delays struct {
	Counts [18]uint64
	Sum    time.Duration
}

// Add counts an acknowledgement.
func (d *Delays) Add(took time.Duration) {
	took = max(took, 0)
	d.Counts[min(bits.Len64(uint64(took/FirstDelay)), len(d.Counts)-1)]++
	d.Sum += took
}
