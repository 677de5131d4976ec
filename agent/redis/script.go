package redis

import (
	"bytes"
	"cmp"
	"context"
	"slices"

	"github.com/rondel-project/rondel/agent/internal/contain"
	"github.com/rondel-project/rondel/agent/redis/command"
	"github.com/rondel-project/rondel/agent/redis/eval"
	"github.com/rondel-project/rondel/agent/redis/pubsub"
	"github.com/rondel-project/rondel/agent/redis/resp"
	"github.com/rondel-project/rondel/agent/redis/script"
	"github.com/rondel-project/rondel/agent/store/session"
)

func (s *Server) newRunner() *eval.Runner {
	return eval.New(eval.Options{
		Now:      s.o.Sessions.WallTime,
		Executor: cmp.Or(s.o.Executor, eval.NewExecutor()),
		Together: s.together,
		Admit:    s.admitScript,
		Do:       s.do,
		Library:  cmp.Or(s.o.Scripts, new(script.Library)),
		Publish: func(ctx context.Context, channel, message []byte) {
			s.o.Hub.Publish(ctx, pubsub.Message{Channel: channel, Data: message})
		},
	})
}

// together returns why the keys of one slot cannot change together, or nil. Clients ask before the agent has a table.
func (s *Server) together() error {
	if s.o.ExternalStore {
		return command.ErrExternalStore
	}
	return nil
}

// keyID returns the id of a key.
func (s *Server) keyID(db int, key []byte) session.ID {
	return session.KeyIn(s.o.Sessions.View().Table.Settings.Unsharded, db, key)
}

// asKeyCommand returns a script that declares no key, or several, as a command about the first one. It reports
// whether that key's owner can run it with all of them.
func (s *Server) asKeyCommand(db int, args [][]byte) (e command.Eval, inOneSlot bool) {
	e = command.OnKey(args, nil)
	keys := e.Keys()
	if len(keys) > 0 {
		e[1] = keys[0][:min(len(keys[0]), session.MaxKeyLen)]
	}
	id := s.keyID(db, e[1])
	if s.together() != nil || id.IsUnsharded() {
		return e, id.IsUnsharded()
	}
	slot := session.KeySlot(string(e[1]))
	return e, len(keys) > 0 && !slices.ContainsFunc(keys, func(key []byte) bool { return session.KeySlot(string(key)) != slot })
}

// beginEval starts a part that its owner may not be able to run. It reports false for the others.
func (p *part) beginEval(x *call) bool {
	plain := p.req.Kind == session.Get || len(p.req.Commands) == 1 && !p.cmd.Script
	if plain || !eval.Needed(p.req.Commands) {
		return false
	}
	binding := eval.Declared
	if x.conn.executing != nil {
		binding = eval.Fixed
	} else {
		p.s.scripts.Remember(p.args)
	}
	ctx := x.conn.commandContext()
	p.goEval(x, func() *session.Response { return p.s.scripts.Perform(ctx, p.req, binding) })
	return true
}

// goEval ends a part with the response that a goroutine finds.
func (p *part) goEval(x *call, perform func() *session.Response) {
	go func() {
		defer contain.Panic(contain.Redis, x.abort)
		p.resp = x.keep(perform())
		x.ended()
		x.resume()
	}()
}

// runEval runs a script that declares no key, or several. command.Resolve has made the others
// commands about their key.
func runEval(c *Conn, args [][]byte) {
	e, inOneSlot := c.s.asKeyCommand(c.db, args)
	p, binding := new(part), eval.Unknown
	if p.prepare(&call{conn: c}, command.Lookup(e[0]), e); inOneSlot {
		p.req.Reach, binding = session.SeveralKeys, eval.Declared
	}
	c.s.scripts.Remember(e)
	c.laterCall(func(ctx context.Context, x *call) func([]byte) []byte {
		p.resp = x.keep(c.s.scripts.Perform(ctx, p.req, binding))
		return p.reply
	})
}

// runScript is SCRIPT with its subcommands.
func runScript(c *Conn, args [][]byte) {
	library, rest := c.s.scripts.Library, args[2:]
	switch sub := lower(args[1]); {
	case sub == "load" && len(rest) == 1:
		c.later(func(ctx context.Context) func([]byte) []byte {
			p, err := c.s.scripts.Compile(ctx, rest[0])
			if err != nil {
				return c.s.replyFailure(args, err.Error())
			}
			library.Load(ctx, rest[0])
			return func(out []byte) []byte { return resp.AppendBulk(out, p.Sum) }
		})
	case sub == "exists" && len(rest) > 0:
		c.later(func(ctx context.Context) func([]byte) []byte {
			library.Fetch(ctx, rest...)
			reply := resp.AppendArray(nil, len(rest))
			exists := map[string]int64{} // a text that does not compile is tried once
			for _, sum := range rest {
				sum = bytes.ToLower(sum)
				n, known := exists[string(sum)]
				if text, ok := library.Text(sum); ok && !known {
					if _, err := c.s.scripts.Compile(ctx, text); err == nil {
						n = 1
					}
					exists[string(sum)] = n
				}
				reply = resp.AppendInt(reply, n)
			}
			return func(out []byte) []byte { return append(out, reply...) }
		})
	case sub == "flush" && (len(rest) == 0 || len(rest) == 1 && (lower(rest[0]) == "sync" || lower(rest[0]) == "async")):
		c.later(func(ctx context.Context) func([]byte) []byte {
			library.Flush(ctx)
			return replyOK
		})
	case sub == "flush":
		c.refuse("ERR SCRIPT FLUSH only support SYNC|ASYNC option")
	case sub == "kill" && len(rest) == 0:
		c.later(func(ctx context.Context) func([]byte) []byte {
			if c.s.scripts.KillAll(ctx) {
				return replyOK
			}
			return replyError("NOTBUSY No scripts in execution right now.")
		})
	case sub == "load", sub == "exists", sub == "kill":
		c.refuse(command.WrongNumber("script|" + sub))
	default:
		rejectSub(c, args)
	}
}
