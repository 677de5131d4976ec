package eval

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/rondel-project/rondel/agent/redis/command"
	"github.com/rondel-project/rondel/agent/redis/fair"
	"github.com/rondel-project/rondel/agent/redis/resp"
	"github.com/rondel-project/rondel/agent/redis/script"
	"github.com/rondel-project/rondel/agent/store/session"
)

const (
	maxTime    = 10 * time.Second // for all attempts of one request
	maxLong    = 2                // scripts that run within script.Full at the same time
	maxAtOwner = 8                // scripts in a transaction that its owner runs, and other commands at any cost
	maxMoves   = 3                // how often a script may turn out to touch another key

	maxOwnerText = 8 << 10 // bytes of a script that an owner compiles
)

// Options makes a Runner. All but Admit are needed.
type Options struct {
	Do       func(session.Request) *session.Response // performs a request exactly once
	Upgraded func() bool                             // reports whether all members speak protocol 3
	Publish  func(ctx context.Context, channel, message []byte)
	Library  *script.Library
	Admit    func(context.Context, session.ID) (end func(yielded bool)) // waits until the owner may get a script; nil: ctx has ended
}

// Runner performs the requests that an owner may not be able to run.
type Runner struct {
	Options
	turns   turns
	brief   fair.Queue // for the scripts that run within script.Quick and script.Brief
	long    fair.Queue // for those that run within script.Full
	running sync.Map   // the context of each long one: its context.CancelCauseFunc
}

// New returns a runner.
func New(o Options) *Runner { return &Runner{Options: o, long: fair.Queue{Turns: maxLong}} }

func isScript(args [][]byte) bool {
	cmd := command.Lookup(args[0])
	return cmd != nil && cmd.Script
}

// Needed reports whether commands have to go through Perform. The commands of protocol 2 are cheap.
func (r *Runner) Needed(commands [][][]byte) bool {
	if r.Upgraded() && len(commands) <= maxAtOwner {
		return slices.ContainsFunc(commands, isScript)
	}
	return slices.ContainsFunc(commands, func(args [][]byte) bool { return !command.InProtocol2(args) })
}

// Remember keeps the text of a command if it is EVAL. A connection calls it before it reads on,
// since clients send EVALSHA without waiting for EVAL's reply.
func (r *Runner) Remember(args [][]byte) {
	if !isScript(args) {
		return
	}
	if text, isSum := command.Eval(args).Script(); !isSum && len(text) <= script.MaxText {
		r.Library.Answer(script.Message{Texts: [][]byte{text}})
	}
}

// Kill stops the long scripts of this agent's clients, and reports whether there were any.
func (r *Runner) Kill() (killed bool) {
	for _, cancel := range r.running.Range {
		cancel.(context.CancelCauseFunc)(errors.New("ERR Script killed by user with SCRIPT KILL"))
		killed = true
	}
	return killed
}

// Binding says whether the scripts of a request touch the request's key.
type Binding int

// The bindings.
const (
	Fixed    Binding = iota // They must, as in a transaction.
	Declared                // The request is one script, which may touch another key instead.
	Unknown                 // The same, but the request's key means nothing.
)

// job is one request under way.
type job struct {
	*Runner
	req     session.Request
	binding Binding
	moves   int
	outbox  outbox // of the commands that have run in this attempt
}

// Perform performs a request of the kind session.Run.
func (r *Runner) Perform(ctx context.Context, req session.Request, b Binding) *session.Response {
	ctx, cancel := context.WithTimeout(ctx, maxTime)
	defer cancel()
	j := &job{Runner: r, req: req, binding: b}
	small := j.findTexts(ctx)
	for ctx.Err() == nil {
		if small && j.binding != Unknown && r.Upgraded() {
			if response := j.atOwner(ctx); response == nil {
				break
			} else if response.Code != session.CodeYield {
				return response
			}
		}
		if response := j.onSnapshot(ctx); response != nil {
			return response
		}
	}
	response := &session.Response{Status: session.OK}
	for range req.Commands {
		response.Value = resp.AppendError(response.Value, "TRYAGAIN other clients kept the key busy, or the commands took too long; nothing was written")
	}
	return response
}

// findTexts replaces each known SHA-1 by its script, so that owners need no library. It reports
// whether the scripts are few and short enough for an owner.
func (j *job) findTexts(ctx context.Context) (small bool) {
	j.req.Commands = slices.Clone(j.req.Commands)
	scripts, longest := 0, 0
	for i, args := range j.req.Commands {
		if !isScript(args) {
			continue
		}
		text, isSum := command.Eval(args).Script()
		if isSum {
			j.Library.Fetch(ctx, text)
			if found, ok := j.Library.Text(text); ok {
				j.req.Commands[i], text = command.Eval(args).WithText(found), found
			}
		}
		scripts, longest = scripts+1, max(longest, len(text))
	}
	return scripts <= maxAtOwner && longest <= maxOwnerText
}
