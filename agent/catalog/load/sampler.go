package load

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/shirou/gopsutil/v4/cpu"

	"github.com/rondel-project/rondel/agent/internal/beat"
)

const (
	sampleEvery = time.Second
	halfLife    = 3 * time.Second
)

// Counts are the counts of the proxy.
type Counts struct {
	InFlight int
	Requests uint64
	Errors   uint64
	Busy     time.Duration // sum of the times of all responses
}

// Counters returns the counts of the proxy. It must not block.
type Counters func() Counts

// Times returns how many seconds all processors together were busy and idle since some
// fixed time. It may block for a short while.
type Times func(ctx context.Context) (busy, idle float64, err error)

// SystemTimes asks the operating system.
func SystemTimes(ctx context.Context) (busy, idle float64, err error) {
	all, err := cpu.TimesWithContext(ctx, false)
	if err != nil {
		return 0, 0, fmt.Errorf("read processor times: %w", err)
	}
	for _, t := range all {
		idle += t.Idle + t.Iowait
		busy += t.User + t.System + t.Nice + t.Irq + t.Softirq + t.Steal
	}
	return busy, idle, nil
}

// Sampler measures this machine's load. Its methods may be used from any
// goroutine.
type Sampler struct {
	counters Counters
	times    Times
	onError  func(error)

	mu       sync.Mutex
	cpu      Average
	requests Average // per second, as the next two
	errors   Average
	response Average // seconds of responses
	lastAt   time.Time
	busy     float64
	idle     float64
	counted  Counts
}

// NewSampler returns a sampler that reads processor times with times, as [SystemTimes] does. It calls
// onError when that fails, once until it succeeds again.
func NewSampler(counters Counters, times Times, onError func(error)) *Sampler {
	return &Sampler{
		counters: counters, times: times, onError: onError,
		cpu: Average{HalfLife: halfLife}, requests: Average{HalfLife: halfLife}, errors: Average{HalfLife: halfLife}, response: Average{HalfLife: halfLife},
	}
}

// Run samples each second until ctx ends.
func (s *Sampler) Run(ctx context.Context) error {
	tick := time.NewTimer(0)
	defer tick.Stop()
	failing := false
	for {
		tick.Reset(beat.Next(sampleEvery))
		err := s.Sample(ctx, time.Now())
		if ctx.Err() != nil {
			return nil
		}
		if err != nil && !failing {
			s.onError(err)
		}
		failing = err != nil
		select {
		case <-tick.C:
		case <-ctx.Done():
			return nil
		}
	}
}

// Sample makes one measurement. It measures the requests also if the system returns no
// times.
func (s *Sampler) Sample(ctx context.Context, now time.Time) error {
	busy, idle, err := s.times(ctx)
	counted := s.counters()
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.lastAt.IsZero() {
		if dt := now.Sub(s.lastAt).Seconds(); dt > 0 && counted.Requests >= s.counted.Requests {
			s.requests.Add(float64(counted.Requests-s.counted.Requests)/dt, now)
			s.errors.Add(float64(counted.Errors-s.counted.Errors)/dt, now)
			s.response.Add((counted.Busy-s.counted.Busy).Seconds()/dt, now)
		}
		// After a suspend, the counters of the machine may be lower than before.
		db, di := busy-s.busy, idle-s.idle
		if err == nil && db >= 0 && di >= 0 && db+di > 0 {
			s.cpu.Add(db/(db+di), now)
		}
	}
	s.lastAt, s.counted = now, counted
	if err == nil {
		s.busy, s.idle = busy, idle
	}
	return err
}

// Load returns the load as of the last sample; requests in flight are as of
// now.
func (s *Sampler) Load() Load {
	out := Load{InFlight: s.counters().InFlight}
	s.mu.Lock()
	defer s.mu.Unlock()
	out.CPU, out.RequestRate, out.ErrorRate = s.cpu.Value(), s.requests.Value(), s.errors.Value()
	if out.RequestRate > 0.01 {
		out.Response = s.response.Value() / out.RequestRate
	}
	return out
}
