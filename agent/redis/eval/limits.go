package eval

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/rondel-project/rondel/agent/redis/command"
	"github.com/rondel-project/rondel/agent/redis/fair"
	"github.com/rondel-project/rondel/agent/redis/script"
	"github.com/rondel-project/rondel/agent/store/session"
)

var errBusy = fmt.Errorf("%w: too many long scripts run at this agent", script.ErrLimit)

// atOwner has the key's owner run the request, which may yield. It returns nil if there was no turn for that.
func (j *job) atOwner(ctx context.Context) (r *session.Response) {
	if j.Admit != nil {
		end := j.Admit(ctx, j.req.ID)
		if end == nil {
			return nil
		}
		defer func() { end(r != nil && r.Code == session.CodeYield) }()
	}
	attempt := j.req
	attempt.MayYield = true
	return j.Do(attempt)
}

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

// run runs one command in a turn. A script starts with the smallest limits, and again with larger ones if it
// exceeds them: so short scripts pass those that have proved to be long.
func (j *job) run(ctx context.Context, s *stint, key command.Key, args [][]byte) (o outcome, err error) {
	if !isScript(args) {
		s.extend(ctx, &j.brief)
		o.reply, o.change = command.Execute(key, args, time.Now(), nil)
		return o, nil
	}
	s.stop()
	if text, isSum := command.Eval(args).Script(); !isSum && len(text) > maxOwnerText {
		if _, err := j.Compile(ctx, text); err != nil { // here, since it would keep a turn of short scripts for seconds
			return o, err
		}
	}
	for _, limits := range []*script.Limits{script.Quick, script.Brief} {
		if o, err = j.runBriefly(ctx, limits, key, args); !errors.Is(err, script.ErrLimit) || ctx.Err() != nil {
			return o, err
		}
	}
	return j.runLong(ctx, key, args)
}

func (j *job) runBriefly(ctx context.Context, limits *script.Limits, key command.Key, e command.Eval) (outcome, error) {
	end := j.brief.Take(ctx, limits.Time)
	if end == nil {
		return outcome{}, errBusy
	}
	defer end()
	return j.runScript(ctx, limits, key, e)
}

func (j *job) runLong(ctx context.Context, key command.Key, e command.Eval) (outcome, error) {
	end := j.long.Take(ctx, script.Full.Time)
	if end == nil {
		return outcome{}, errBusy
	}
	defer end()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	j.running.Store(ctx, cancel)
	defer j.running.Delete(ctx)
	return j.runScript(ctx, script.Full, key, e)
}

// Compile is script.Compile in a turn. A long text can take as long as a long script.
func (r *Runner) Compile(ctx context.Context, text []byte) (*script.Program, error) {
	if p, ok := script.Compiled(text); ok {
		return p, nil
	}
	queue := &r.brief
	if len(text) > maxOwnerText {
		queue = &r.long
	}
	end := queue.Take(ctx, script.Quick.Time)
	if end == nil {
		return nil, errBusy
	}
	defer end()
	return script.Compile(text)
}
