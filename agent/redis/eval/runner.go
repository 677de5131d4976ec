package eval

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/rondel-project/rondel/agent/redis/command"
	"github.com/rondel-project/rondel/agent/redis/rejected"
	"github.com/rondel-project/rondel/agent/redis/resp"
	"github.com/rondel-project/rondel/agent/redis/script"
	"github.com/rondel-project/rondel/agent/store/session"
)

const (
	maxTime    = 10 * time.Second // for all attempts of one request
	maxAtOwner = 8                // scripts in a transaction that its owner runs, and other commands at any cost
	maxMoves   = 3                // how often a script may turn out to touch another key

	maxOwnerText = 8 << 10 // bytes of a script that an owner compiles
)

// Options makes a Runner. All but Admit are needed.
type Options struct {
	*Executor
	Together func() error                            // says why owners cannot run a script over several keys; nil: they can
	Do       func(session.Request) *session.Response // performs a request exactly once
	Publish  func(ctx context.Context, channel, message []byte)
	Library  *script.Library
	Now      func() time.Time                                           // the cluster's time
	Admit    func(context.Context, session.ID) (end func(yielded bool)) // waits until the owner may get a script; nil: ctx has ended
}

// Runner performs the requests that an owner may not be able to run.
type Runner struct{ Options }

// New returns a runner.
func New(o Options) *Runner { return &Runner{Options: o} }

func isScript(args [][]byte) bool {
	cmd := command.Lookup(args[0])
	return cmd != nil && cmd.Script
}

func isCheap(args [][]byte) bool {
	cmd := command.Lookup(args[0])
	return cmd != nil && cmd.Cheap
}

// Needed reports whether commands have to go through Perform.
func Needed(commands [][][]byte) bool {
	if len(commands) <= maxAtOwner {
		return slices.ContainsFunc(commands, isScript)
	}
	return slices.ContainsFunc(commands, func(args [][]byte) bool { return !isCheap(args) })
}

// Remember keeps the text of a command if it is EVAL. A connection calls it before it reads on,
// since clients send EVALSHA without waiting for EVAL's reply.
func (r *Runner) Remember(args [][]byte) {
	if !isScript(args) || command.Eval(args).Compound() != nil {
		return
	}
	if text, isSum := command.Eval(args).Script(); !isSum && len(text) <= script.MaxText {
		r.Library.Answer(script.Message{Texts: [][]byte{text}})
	}
}

// KillAll stops the long scripts at all members, and reports whether there were any.
func (r *Runner) KillAll(ctx context.Context) bool {
	killed := r.Kill()
	return r.Library.Ask != nil && slices.ContainsFunc(r.Library.Ask(ctx, script.Message{Kill: true}), func(m script.Message) bool { return m.Kill }) || killed
}

// Binding says whether the scripts of a request touch the request's key.
type Binding int

// The bindings.
const (
	Fixed    Binding = iota // They must use its slot, as in a transaction.
	Declared                // The request is one script, which may touch another key instead.
	Unknown                 // The same, but the request's key means nothing.
)

// job is one request under way.
type job struct {
	*Runner
	req     session.Request
	binding Binding
	moves   int
	small   bool // an owner may run the scripts in the step in which they arrive
}

// Perform performs a request of the kind session.Run.
func (r *Runner) Perform(ctx context.Context, req session.Request, b Binding) *session.Response {
	return r.perform(ctx, &job{Runner: r, req: req, binding: b})
}

// FirstAttempt returns what Perform would send to the owner first, for a request with the binding Declared. It reports
// false unless that is one short script whose text is at hand.
func (r *Runner) FirstAttempt(req session.Request) (session.Request, bool) {
	if len(req.Commands) != 1 {
		return req, false
	}
	e := command.Eval(req.Commands[0])
	text, isSum := e.Script()
	known := true
	if isSum {
		text, known = r.Library.Text(text)
		req.Commands = [][][]byte{e.WithText(text)}
	}
	req.MayYield, req.Reach = true, max(req.Reach, session.AnyKey)
	return req, known && len(text) <= maxOwnerText
}

// IsFinal reports whether the response to FirstAttempt is that to the request. Otherwise Continue finds it.
func IsFinal(first *session.Response) bool {
	_, replies := cutOutbox(first.Value)
	return first.Code != session.CodeYield && len(replies) == len(first.Value)
}

// Continue is Perform after the response to FirstAttempt.
func (r *Runner) Continue(ctx context.Context, req session.Request, first *session.Response) *session.Response {
	j := &job{Runner: r, req: req, binding: Unknown} // after a yield, it remains to find the key that the script uses
	if first.Code != session.CodeYield {
		return j.deliver(ctx, first)
	}
	return r.perform(ctx, j)
}

func (r *Runner) perform(ctx context.Context, j *job) *session.Response {
	ctx, cancel := context.WithTimeout(ctx, maxTime)
	defer cancel()
	j.small = j.findTexts(ctx)
	for ctx.Err() == nil {
		if response := j.attempt(ctx); response != nil {
			return response
		}
	}
	response := &session.Response{Status: session.OK}
	for range j.req.Commands {
		response.Value = resp.AppendError(response.Value, "TRYAGAIN other clients kept the key busy, or the commands took too long; nothing was written")
	}
	return response
}

// attempt returns the response, or nil if nothing was written and another attempt has to follow.
func (j *job) attempt(ctx context.Context) (r *session.Response) {
	switch {
	case j.binding == Unknown:
		return j.findKey(ctx)
	case j.small:
		r = j.atOwner(ctx, max(j.req.Reach, session.AnyKey))
	default:
		r = j.atOwner(ctx, session.SeveralKeys)
	}
	switch {
	case r == nil || r.Code != session.CodeYield:
		return r
	case j.binding == Fixed, j.moves == maxMoves:
		return j.outOfReach()
	}
	j.binding = Unknown // the script begins with a key that this owner does not have
	return nil
}

// outOfReach returns the response to one script that needs keys which no owner can give it.
func (j *job) outOfReach() *session.Response {
	text := withHint(cmp.Or(j.Together(), command.ErrOtherSlot), j.req.Commands[0][1])
	return &session.Response{Status: session.OK, Value: resp.AppendError(nil, text)}
}

// atOwner has the key's owner run the request, which may yield. It returns nil if there was no turn for that.
func (j *job) atOwner(ctx context.Context, reach session.Reach) (r *session.Response) {
	if j.Admit != nil {
		end := j.Admit(ctx, j.req.ID)
		if end == nil {
			return nil
		}
		defer func() { end(r != nil && r.Code == session.CodeYield) }()
	}
	attempt := j.req
	attempt.MayYield, attempt.Reach = true, reach
	return j.deliver(ctx, j.Do(attempt))
}

// deliver publishes the messages in an owner's response, and returns it without them.
func (j *job) deliver(ctx context.Context, r *session.Response) *session.Response {
	if messages, replies := cutOutbox(r.Value); len(replies) < len(r.Value) {
		for _, m := range messages.messages {
			j.Publish(context.WithoutCancel(ctx), m[0], m[1])
		}
		r = new(*r) // the owner may keep it
		r.Value = replies
	}
	return r
}

// withHint returns the text of the error that has stopped a script.
func withHint(err error, key []byte) string { return rejected.WithKeyHint(err.Error(), key) }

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
