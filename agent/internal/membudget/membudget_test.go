package membudget

import (
	"runtime"
	"sync/atomic"
	"testing"
	"time"
)

func TestShares_followTheMemoryAndFitIntoIt(t *testing.T) {
	defer SetMemory(0)
	all := []Share{
		Tombstones, DiskQueue, DiskWaiters, LargeRequests, RedisClients, Scripts, ScriptCaches, Reads, APIRequests,
		IdempotencyKeys, Encoders, BufferedBodies, Files, RateLimits, RedirectTokens, RelayWindows,
	}
	for _, size := range []int64{128 << 20, 256 << 20, 1 << 30, 1 << 40} {
		SetMemory(size)
		sum := size / 4 // sessions
		for _, s := range all {
			sum += s.Bytes()
		}
		if sum > size/16*11 {
			t.Errorf("the shares take %d of %d MiB", sum>>20, size>>20)
		}
	}
	if got := RedisClients.Bytes(); got != 256<<20 {
		t.Errorf("on a large machine Redis clients get %d MiB", got>>20)
	}
	SetMemory(256 << 20)
	if many, few, unlimited := Connections(1<<20, 32<<10), Connections(100, 32<<10), Connections(0, 32<<10); many != 8192 || few != 100 || unlimited != 8192 {
		t.Errorf("%d, %d and %d connections", many, few, unlimited)
	}
}

func TestIsShort_notWithAFullStore(t *testing.T) {
	for _, c := range []struct {
		all, live int64 // MiB
		want      bool
	}{{256, 130, false}, {256, 180, true}, {4096, 2800, false}, {4096, 3200, true}, {0, 1 << 20, false}} {
		if got := isShort(c.all<<20, c.live<<20, 12<<20); got != c.want {
			t.Errorf("%d of %d MiB: %v", c.live, c.all, got)
		}
	}
}

func TestWatch_reportsAShortageAfterACollection(t *testing.T) {
	defer SetMemory(0)
	SetMemory(1 << 20)
	var calls atomic.Int32
	defer Watch(func() { calls.Add(1) })()
	for end := time.Now().Add(time.Minute); calls.Load() < 2; runtime.GC() {
		if time.Now().After(end) {
			t.Fatalf("%d calls", calls.Load())
		}
	}
}

func TestMustCollect_onlyIfThatCanFreeSomething(t *testing.T) {
	t.Parallel()
	for h, want := range map[heap]bool{
		{live: 100 << 20, objects: 150 << 20}: false,
		{live: 100 << 20, objects: 210 << 20}: true,
		{live: 209 << 20, objects: 210 << 20}: false,
	} {
		if h.mustCollect(256<<20) != want {
			t.Errorf("%+v: want %v", h, want)
		}
	}
}
