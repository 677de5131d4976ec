package contain

import (
	"errors"
	"fmt"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/hashicorp/go-hclog"
)

// Part is the part of the agent that contained a panic. It is a label of rondel_panics_total.
type Part string

// The parts that contain panics.
const (
	API      Part = "api"
	Cluster  Part = "cluster"
	HTTP2    Part = "http2"
	HTTP3    Part = "http3"
	Loop     Part = "loop"
	Proxy    Part = "proxy"
	Redis    Part = "redis"
	Sessions Part = "sessions"
)

var (
	counts = map[Part]*atomic.Uint64{API: {}, Cluster: {}, HTTP2: {}, HTTP3: {}, Loop: {}, Proxy: {}, Redis: {}, Sessions: {}}
	logger atomic.Pointer[hclog.Logger]
	logged sync.Map // has a key of type entry for each stack in a log
)

// entry is a line of code that panicked, and the log that has its stack.
type entry struct {
	log  hclog.Logger
	site string
}

// Observe is called with the value of each contained panic. Only package containtest sets it.
var Observe = func(any) {}

// LogTo sets the log of Panic. The default is standard error.
func LogTo(log hclog.Logger) { logger.Store(&log) }

// Counts returns the number of contained panics of each part.
func Counts() map[Part]uint64 {
	all := make(map[Part]uint64, len(counts))
	for part, n := range counts {
		all[part] = n.Load()
	}
	return all
}

// Panic recovers and reports a panic, and then calls cleanup, which may be nil. It has to be
// deferred directly. A panic in cleanup is contained too.
func Panic(part Part, cleanup func()) {
	p := recover()
	if p == nil {
		return
	}
	log := hclog.Default()
	if set := logger.Load(); set != nil {
		log = *set
	}
	Report(log, part, p)
	if cleanup != nil {
		Run(part, cleanup)
	}
}

// ErrPanic is what a function returns after it has contained a panic.
var ErrPanic = errors.New("internal error; the agent's log says more")

// Call returns the results of f, or ErrPanic.
func Call[T any](part Part, f func() (T, error)) (result T, err error) {
	defer Panic(part, func() { err = ErrPanic })
	return f()
}

// Run calls f, and contains a panic in it.
func Run(part Part, f func()) {
	defer Panic(part, nil)
	f()
}

// Report counts a panic that the caller has recovered. It logs the stack once for each line of
// code, so that a client cannot fill the log by repeating its request.
func Report(log hclog.Logger, part Part, p any) {
	site, frames := stack()
	if _, seen := logged.LoadOrStore(entry{log, site}, nil); !seen {
		log.Error("panic in a request, please report this bug", "part", string(part), "panic", describe(p), "stack", frames)
	}
	counts[part].Add(1)
	Observe(p)
}

// describe returns what may be logged of a panic's value. The runtime's errors have only numbers
// and types. Any other value may quote a request.
func describe(p any) string {
	if err, ok := p.(runtime.Error); ok {
		return err.Error()
	}
	return fmt.Sprintf("a value of type %T", p)
}

// stack returns the line that panicked, and the calls that led to it. Unlike debug.Stack it
// leaves out the arguments, which may hold bytes of a session.
func stack() (site, text string) {
	var callers [64]uintptr
	var b strings.Builder
	frames := runtime.CallersFrames(callers[:runtime.Callers(0, callers[:])])
	for more, panicked := true, false; more; {
		var f runtime.Frame
		if f, more = frames.Next(); !panicked {
			panicked = f.Function == "runtime.gopanic"
			continue
		}
		fmt.Fprintf(&b, "%s\n  %s:%d\n", f.Function, f.File, f.Line)
		if site == "" && !strings.HasPrefix(strings.TrimPrefix(f.Function, "internal/"), "runtime") {
			site = b.String()
		}
	}
	return site, b.String()
}
