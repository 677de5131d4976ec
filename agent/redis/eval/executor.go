package eval

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/rondel-project/rondel/agent/redis/command"
	"github.com/rondel-project/rondel/agent/redis/fair"
	"github.com/rondel-project/rondel/agent/redis/script"
)

var errBusy = fmt.Errorf("%w: too many long scripts run at this agent", script.ErrLimit)

// Executor runs commands and scripts in turns, so that they leave an agent CPU time for its other work.
type Executor struct {
	brief   fair.Queue // for the scripts that run within script.Quick and script.Brief
	long    fair.Queue // for those that run within script.Full
	running sync.Map   // the context of each long one: its context.CancelCauseFunc
}

// NewExecutor returns an agent's executor.
func NewExecutor() *Executor { return &Executor{long: fair.Queue{Turns: script.MaxLong()}} }

// stint is a turn for several plain commands of a transaction. The zero value has none.
type stint struct {
	end   func()
	began time.Time
}

// extend makes sure that there is a turn, whose time is not over. It waits whatever ctx says: a transaction
// cannot leave out a command.
func (s *stint) extend(ctx context.Context, q *fair.Queue) {
	if s.end == nil || time.Since(s.began) > script.Quick.Time {
		s.stop()
		s.end = q.Take(context.WithoutCancel(ctx), script.Quick.Time)
		s.began = time.Now()
	}
}

func (s *stint) stop() {
	if s.end != nil {
		s.end()
		s.end = nil
	}
}

// attempt runs a script once. After an error it must have left no effect.
type attempt func(context.Context, *script.Limits) error

// inTurns runs a script with the smallest limits, and again with larger ones if it exceeds them: so short scripts
// pass those that have proved to be long.
func (x *Executor) inTurns(ctx context.Context, e command.Eval, run attempt) error {
	if text, isSum := e.Script(); !isSum && len(text) > maxOwnerText {
		if _, err := x.Compile(ctx, text); err != nil { // here, since it would keep a turn of short scripts for seconds
			return err
		}
	}
	for _, limits := range []*script.Limits{script.Quick, script.Brief} {
		if err := x.runBriefly(ctx, limits, run); !errors.Is(err, script.ErrLimit) || ctx.Err() != nil {
			return err
		}
	}
	return x.runLong(ctx, run)
}

func (x *Executor) runBriefly(ctx context.Context, limits *script.Limits, run attempt) error {
	end := x.brief.Take(ctx, limits.Time)
	if end == nil {
		return errBusy
	}
	defer end()
	return run(ctx, limits)
}

func (x *Executor) runLong(ctx context.Context, run attempt) error {
	end := x.long.Take(ctx, script.Full.Time)
	if end == nil {
		return errBusy
	}
	defer end()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	x.running.Store(ctx, cancel)
	defer x.running.Delete(ctx)
	return run(ctx, script.Full)
}

// Kill stops the long scripts that run at this agent, and reports whether there were any.
func (x *Executor) Kill() (killed bool) {
	for _, cancel := range x.running.Range {
		cancel.(context.CancelCauseFunc)(errors.New("ERR Script killed by user with SCRIPT KILL"))
		killed = true
	}
	return killed
}

// Compile is script.Compile in a turn. A long text can take as long as a long script.
func (x *Executor) Compile(ctx context.Context, text []byte) (*script.Program, error) {
	if p, ok := script.Compiled(text); ok {
		return p, nil
	}
	queue := &x.brief
	if len(text) > maxOwnerText {
		queue = &x.long
	}
	end := queue.Take(ctx, script.Quick.Time)
	if end == nil {
		return nil, errBusy
	}
	defer end()
	return script.Compile(text)
}
