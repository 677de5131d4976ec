package spool

import (
	"cmp"
	"math"
	"os"
	"sync"
	"time"

	"github.com/rondel-project/rondel/agent/internal/diskroom"
)

const (
	// leastFree is what buffers leave on a disk that is nearly full.
	leastFree = 16 << 20
	// measureEvery is how long the free space counts as known.
	measureEvery = 100 * time.Millisecond
)

// disk divides the free space between the buffers and the rest of data_dir: the log of sessions
// and Raft must be able to grow, and to rewrite their files.
type disk struct {
	free func(dir string) (int64, bool) // nil: diskroom.Free

	mu       sync.Mutex // guards the rest
	measured time.Time
	bytes    int64
}

// room returns how many bytes all buffers may have in dir, where they have filed now: half of what
// would be free without them.
func (d *disk) room(dir string, filed int64) int64 {
	d.mu.Lock()
	defer d.mu.Unlock()
	if time.Since(d.measured) < measureEvery {
		return d.bytes
	}
	if d.free == nil {
		d.free = diskroom.Free
	}
	d.measured, d.bytes = time.Now(), math.MaxInt64
	if free, known := d.free(cmp.Or(dir, os.TempDir())); known {
		d.bytes = min((free+filed)/2, free+filed-leastFree)
	}
	return d.bytes
}
