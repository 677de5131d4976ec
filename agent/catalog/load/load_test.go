package load_test

import (
	"context"
	"errors"
	"math"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondel-project/rondel/agent/catalog/load"
	"github.com/rondel-project/rondel/internal/leaktest"
	"pgregory.net/rapid"
)

func TestMain(m *testing.M) { leaktest.Main(m) }

func draw(rt *rapid.T, name string) load.Load {
	return load.Load{
		CPU:         rapid.Float64Range(0, 1).Draw(rt, name+" cpu"),
		InFlight:    rapid.IntRange(0, 5000).Draw(rt, name+" in flight"),
		RequestRate: rapid.Float64Range(0, 1e6).Draw(rt, name+" rate"),
		ErrorRate:   rapid.Float64Range(0, 1e6).Draw(rt, name+" errors"),
		Response:    rapid.Float64Range(0, 4000).Draw(rt, name+" response"),
	}
}

func TestLoad_roundTrip(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(rt *rapid.T) {
		in := draw(rt, "load")
		b, err := in.MarshalBinary()
		if err != nil {
			rt.Fatal(err)
		}
		var out load.Load
		if err := out.UnmarshalBinary(b); err != nil {
			rt.Fatal(err)
		}
		if math.Abs(in.CPU-out.CPU) > 1e-4 || in.InFlight != out.InFlight || math.Abs(in.RequestRate-out.RequestRate) > 0.1 ||
			math.Abs(in.ErrorRate-out.ErrorRate) > 0.1 || math.Abs(in.Response-out.Response) > 1e-5 {
			rt.Fatalf("%+v became %+v", in, out)
		}
	})
}

func TestLoad_oddValues(t *testing.T) {
	t.Parallel()
	b, err := load.Load{CPU: math.NaN(), InFlight: -1, RequestRate: math.Inf(1)}.MarshalBinary()
	if err != nil {
		t.Fatal(err)
	}
	var out load.Load
	if err := out.UnmarshalBinary(b); err != nil || out.CPU != 0 || out.InFlight != 0 || out.RequestRate < 1e6 {
		t.Fatalf("%v %+v", err, out)
	}
}

func TestDiffers(t *testing.T) {
	t.Parallel()
	a := load.Load{CPU: 0.5, InFlight: 100, RequestRate: 1000}
	for name, tc := range map[string]struct {
		b    load.Load
		want bool
	}{
		"same":        {a, false},
		"noise":       {load.Load{CPU: 0.53, InFlight: 101, RequestRate: 1001}, false},
		"processor":   {load.Load{CPU: 0.6, InFlight: 100, RequestRate: 1000}, true},
		"in flight":   {load.Load{CPU: 0.5, InFlight: 0, RequestRate: 1000}, true},
		"errors":      {load.Load{CPU: 0.5, InFlight: 100, RequestRate: 1000, ErrorRate: 0.5}, true},
		"slower":      {load.Load{CPU: 0.5, InFlight: 100, RequestRate: 1000, Response: 0.05}, true},
		"all stopped": {load.Load{}, true},
	} {
		if got := load.Differs(a, tc.b); got != tc.want {
			t.Errorf("%s: %v", name, got)
		}
	}
}

func TestAverage_halfLife(t *testing.T) {
	t.Parallel()
	a := load.Average{HalfLife: 3 * time.Second}
	now := time.Unix(1000, 0)
	a.Add(1, now)
	if got := a.Add(0, now.Add(3*time.Second)); math.Abs(got-0.5) > 1e-9 {
		t.Errorf("after one half-life: %v", got)
	}
	// Many short steps decay like a few long ones.
	b := load.Average{HalfLife: 3 * time.Second}
	b.Add(1, now)
	for i := range 30 {
		b.Add(0, now.Add(time.Duration(i+1)*100*time.Millisecond))
	}
	if math.Abs(b.Value()-0.5) > 1e-9 {
		t.Errorf("in steps: %v", b.Value())
	}
}

func TestSampler(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		var broken atomic.Bool
		var reported []error
		s := load.NewSampler(
			func() load.Counts {
				up := time.Since(start)
				return load.Counts{InFlight: 7, Requests: uint64(100 * up.Seconds()), Errors: uint64(10 * up.Seconds()), Busy: 5 * up}
			},
			func(context.Context) (float64, float64, error) {
				if broken.Load() {
					return 0, 0, errors.New("no times")
				}
				up := time.Since(start).Seconds()
				return up / 4, up * 3 / 4, nil
			},
			func(err error) { reported = append(reported, err) },
		)
		ctx, cancel := context.WithCancel(t.Context())
		done := make(chan error)
		go func() { done <- s.Run(ctx) }()
		time.Sleep(20500 * time.Millisecond)
		l := s.Load()
		if math.Abs(l.CPU-0.25) > 0.01 || l.InFlight != 7 || math.Abs(l.RequestRate-100) > 1 || math.Abs(l.ErrorRate-10) > 0.2 || math.Abs(l.Response-0.05) > 0.001 {
			t.Errorf("%+v", l)
		}
		for range 2 {
			broken.Store(true)
			time.Sleep(5 * time.Second)
			broken.Store(false)
			time.Sleep(5 * time.Second)
		}
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
		if len(reported) != 2 {
			t.Errorf("two failures were reported as %v", reported)
		}
	})
}

func TestSystemTimes(t *testing.T) {
	t.Parallel()
	busy, idle, err := load.SystemTimes(t.Context())
	if err != nil || busy+idle <= 0 {
		t.Fatal(busy, idle, err)
	}
}

func FuzzLoad(f *testing.F) {
	b, _ := load.Load{CPU: 0.5, InFlight: 3, RequestRate: 10}.MarshalBinary()
	f.Add(b)
	f.Add([]byte{})
	f.Fuzz(func(t *testing.T, b []byte) {
		var l load.Load
		if l.UnmarshalBinary(b) == nil && (l.CPU < 0 || l.CPU > 1 || l.InFlight < 0) {
			t.Fatalf("%+v", l)
		}
	})
}
