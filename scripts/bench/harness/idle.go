package harness

import (
	"context"
	"time"
)

// Idle is what processes without requests cost.
type Idle struct {
	Mean, Busiest float64 // CPU time of one process, in percent of a core
	MiB           int     // mean RSS
}

// MeasureIdle lets processes settle, and then measures them for a time.
func MeasureIdle(ctx context.Context, pids []int, settle, length time.Duration) (idle Idle, err error) {
	before, err := cpuAfter(ctx, settle, pids)
	if err != nil {
		return idle, err
	}
	after, err := cpuAfter(ctx, length, pids)
	if err != nil {
		return idle, err
	}
	for i := range pids {
		percent := 100 * (after[i] - before[i]).Seconds() / length.Seconds()
		idle.Mean += percent / float64(len(pids))
		idle.Busiest = max(idle.Busiest, percent)
	}
	rss, err := RSS(pids)
	idle.MiB = rss / len(pids) >> 20
	return idle, err
}

// cpuAfter waits, and returns the CPU time of each process since its start.
func cpuAfter(ctx context.Context, wait time.Duration, pids []int) (times []time.Duration, err error) {
	if err := Sleep(ctx, wait); err != nil {
		return nil, err
	}
	for _, pid := range pids {
		cpu, err := CPU([]int{pid})
		if err != nil {
			return nil, err
		}
		times = append(times, cpu)
	}
	return times, nil
}
