package contain

import (
	"strings"
	"testing"

	"github.com/hashicorp/go-hclog"
)

func TestPanic_countsEachAndLogsEachLineOnce(t *testing.T) {
	var log strings.Builder
	LogTo(hclog.New(&hclog.LoggerOptions{Output: &log}))
	before, cleaned := Counts()[Redis], 0
	request := func(f func()) {
		defer Panic(Redis, func() { cleaned++ })
		f()
	}
	for i := range 3 {
		request(func() {})
		request(func() { panic("secret session id") })
		request(func() { _ = make([]int, i)[i] })
	}
	if n := Counts()[Redis] - before; n != 6 || cleaned != 6 {
		t.Errorf("%d panics counted and %d cleaned up, want 6", n, cleaned)
	}
	for text, want := range map[string]int{"[ERROR]": 2, "testing.tRunner": 2, "index out of range": 1, "secret": 0, "0x": 0} {
		if got := strings.Count(log.String(), text); got != want {
			t.Errorf("%q is logged %d times, want %d:\n%s", text, got, want, &log)
		}
	}
}

func TestPanic_inCleanup(t *testing.T) {
	before := Counts()[API]
	func() {
		defer Panic(API, func() { panic("second") })
		panic("first")
	}()
	if n := Counts()[API] - before; n != 2 {
		t.Errorf("%d panics counted, want 2", n)
	}
}

func TestPanic_allocatesNothing(t *testing.T) {
	calls := 0
	if n := testing.AllocsPerRun(10, func() { defer Panic(API, func() { calls++ }) }); n != 0 || calls != 0 {
		t.Errorf("%v allocations and %d cleanups without a panic", n, calls)
	}
}
