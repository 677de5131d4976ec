package script

import (
	"context"
	"errors"
	"fmt"
	"math"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rondel-project/rondel/agent/internal/membudget"
)

// Limits bound one run of a script.
type Limits struct {
	Time   time.Duration
	Steps  int // instructions, and steps of library functions
	Memory int // bytes allocated during the run, garbage included
	Calls  int // depth of the call stack

	machines sync.Pool
}

var (
	// Quick is for places where others wait. The steps take about a millisecond.
	Quick = &Limits{Time: 10 * time.Millisecond, Steps: 20_000, Memory: 8 << 20, Calls: 100}
	// Brief is for scripts that other scripts wait for.
	Brief = &Limits{Time: 200 * time.Millisecond, Steps: 1_000_000, Memory: 8 << 20, Calls: 200}
	// Full is what a script may use at most.
	Full = &Limits{Time: 3 * time.Second, Steps: math.MaxInt, Memory: 128 << 20, Calls: 5000}
)

// MaxLong returns how many scripts may run within Full at the same time.
func MaxLong() int { return membudget.Scripts.Count(int64(Full.Memory)) }

// memory returns l.Memory, or less on a small machine.
func (l *Limits) memory() int { return min(l.Memory, int(membudget.Scripts.Bytes())) }

// ErrLimit is part of the error of a script that has exceeded its limits.
var ErrLimit = errors.New("ERR the script was stopped and has written nothing")

// About how many bytes gopher-lua needs.
const (
	tableSize = 512
	entrySize = 128
	slotSize  = 32       // a place in an array
	codeSize  = 16 << 10 // a compiled function
)

// maxValues bounds the values on the stack, and so the arguments of one call.
const maxValues = 1 << 17

// budget is what a run has left. It is the interpreter's context, whose Done is called before each
// instruction. Once it has ended, every instruction fails, so pcall cannot go on.
type budget struct {
	context.Context
	steps, memory int
	late          atomic.Bool // the time is over, or Context has ended
	timer         *time.Timer // sets late
	unwatch       func() bool // ends the watch on Context; nil: there is none
	err           error
	limits        *Limits
}

// begin begins a run. A timer costs far less than a context with a timeout.
func (b *budget) begin(ctx context.Context) {
	b.Context, b.steps, b.memory = ctx, b.limits.Steps, b.limits.memory()
	b.timer = time.AfterFunc(b.limits.Time, b.setLate)
	if ctx.Done() != nil {
		b.unwatch = context.AfterFunc(ctx, b.setLate)
	}
}

func (b *budget) setLate() { b.late.Store(true) }

// end ends a run. It reports whether another may begin, which it may not if late could still be set.
func (b *budget) end() bool {
	inTime, unwatched := b.timer.Stop(), b.unwatch == nil || b.unwatch()
	b.Context, b.timer, b.unwatch = nil, nil, nil
	return inTime && unwatched
}

var closed = func() chan struct{} {
	c := make(chan struct{})
	close(c)
	return c
}()

// Done implements context.Context.
func (b *budget) Done() <-chan struct{} {
	if b.steps--; b.err == nil && (b.steps < 0 || b.late.Load()) {
		b.err = fmt.Errorf("%w: it exceeds the time limit of %v", ErrLimit, b.limits.Time)
		if errors.Is(b.Context.Err(), context.Canceled) {
			b.err = context.Cause(b.Context)
		}
	}
	if b.err != nil {
		return closed
	}
	return nil
}

// Err implements context.Context.
func (b *budget) Err() error { return b.err }

// stop ends the run with an error that the script cannot catch.
func (m *machine) stop(err error) {
	m.budget.err = err
	m.fail("stopped")
}

// step counts one step of a library function.
func (m *machine) step() {
	if m.budget.Done() != nil {
		m.stop(m.budget.err)
	}
}

// charge counts bytes that are about to be allocated, and a step.
func (m *machine) charge(bytes int) {
	if m.budget.memory -= bytes; m.budget.memory < 0 {
		m.stop(fmt.Errorf("%w: it exceeds the memory limit of %d MiB", ErrLimit, m.budget.limits.memory()>>20))
	}
	m.step()
}

// write charges for a text, and appends it.
func (m *machine) write(b *strings.Builder, text string) {
	m.charge(len(text))
	b.Grow(len(text)) // doubles, and so leaves less garbage than append
	b.WriteString(text)
}
