package containtest

import (
	"fmt"
	"runtime"
	"runtime/debug"
	"testing"

	"github.com/rondel-project/rondel/agent/internal/contain"
)

// FailOnBugs makes a contained runtime error stop the process. TestMain calls it.
func FailOnBugs() {
	contain.Observe = func(p any) {
		if _, ok := p.(runtime.Error); ok {
			go panic(fmt.Sprintf("%v\n\n%s", p, debug.Stack())) // where nothing recovers it
			select {}
		}
	}
}

// Expect fails the test unless the part counts a panic before the test ends.
func Expect(t testing.TB, part contain.Part) {
	t.Helper()
	before := contain.Counts()[part]
	t.Cleanup(func() {
		if contain.Counts()[part] == before {
			t.Errorf("no panic was counted for %q", part)
		}
	})
}
