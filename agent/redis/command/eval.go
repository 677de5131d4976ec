package command

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/rondel-project/rondel/agent/redis/resp"
	"github.com/rondel-project/rondel/agent/redis/script"
)

const evalPrefix = "script|"

// evalCommands are EVAL and its like as commands about a key: see OnKey. All of them go to the
// owner, also those that only read, since an event loop must not run a script.
var evalCommands = []*Command{
	{Name: evalPrefix + "eval", Arity: -4, Writes: true, Script: true, run: evalQuickly},
	{Name: evalPrefix + "eval_ro", Arity: -4, Writes: true, Script: true, run: evalQuickly},
	{Name: evalPrefix + "evalsha", Arity: -4, Writes: true, Script: true, run: evalQuickly},
	{Name: evalPrefix + "evalsha_ro", Arity: -4, Writes: true, Script: true, run: evalQuickly},
}

// Eval is a call of a script as a command about a key. The name and the key are followed by the
// client's arguments: the text or its SHA-1, the number of keys, the keys, and others.
type Eval [][]byte

// OnKey returns a client's EVAL, or one of its other forms, as a command about a key.
func OnKey(args [][]byte, key []byte) Eval {
	return append(newCommand(evalPrefix+strings.ToLower(string(args[0])), key), args[1:]...)
}

// resolveEval is Resolve for a script that declares one key.
func resolveEval(args [][]byte) [][]byte {
	if len(args) >= 4 && string(args[2]) == "1" {
		if c := builtinScript(args[1]); c != nil && IsWord(args[0], "EVALSHA") && c.Accepts(len(args)-2) {
			return append(newCommand(c.Name, args[3]), args[4:]...)
		}
		if e := OnKey(args, args[3]); Lookup(e[0]) != nil {
			return e
		}
	}
	return args
}

// Script returns the script's text, or its SHA-1.
func (e Eval) Script() (textOrSum []byte, isSum bool) {
	return e[2], strings.Contains(string(e[0]), "sha")
}

// Keys returns the keys that the script declares, or nil if their number is wrong.
func (e Eval) Keys() [][]byte {
	if n, ok := parseInt(e[3]); ok && n >= 0 && n <= int64(len(e[4:])) {
		return e[4 : 4+n]
	}
	return nil
}

// WithText turns EVALSHA into EVAL.
func (e Eval) WithText(text []byte) Eval {
	e = slices.Clone(e)
	e[0], e[2] = []byte(strings.Replace(string(e[0]), "sha", "", 1)), text
	return e
}

// Run runs the script. If it returns an error, the changes to the scope must be dropped.
func (e Eval) Run(ctx context.Context, limits *script.Limits, s Scope) (reply []byte, err error) {
	if d := time.Until(s.Now); d.Abs() > time.Second {
		s.correction = d
	}
	if s.time = limits.Time; string(e[0]) == oneCallName {
		return s.call(e.Compound())
	}
	text, isSum := e.Script()
	keys, ok := parseInt(e[3])
	switch {
	case !ok:
		return failed(errInteger)
	case keys > int64(len(e[4:])):
		return failed("ERR Number of keys can't be greater than number of args")
	case keys < 0:
		return failed("ERR Number of keys can't be negative")
	case isSum:
		return failed("NOSCRIPT No matching script. Please use EVAL.")
	}
	p, err := script.Compile(text)
	if err != nil {
		return failed(err.Error())
	}
	if s.readOnly = p.NoWrites || strings.HasSuffix(string(e[0]), "_ro"); s.readOnly && p.HasFlags && !p.NoWrites {
		return failed("ERR Can not execute a script with write flag using *_ro command.")
	}
	return p.Run(ctx, limits, s.call, e[4:4+keys], e[4+keys:])
}

func failed(text string) ([]byte, error) { return resp.AppendError(nil, text), nil }

// maxQuickReply is by how much the reply of a script at the owner may be larger than its key. The replies of all
// clients share the queue to their agent.
const maxQuickReply = 256 << 10

var errLongReply = fmt.Errorf("%w: its reply is too large for the key's owner", script.ErrLimit)

// evalQuickly runs a script at the owner, where other keys wait. It yields if the script needs more
// than a moment, or more than this key.
func evalQuickly(c *call) {
	d := NewDraft(c.key)
	reply, err := Eval(c.args).Run(context.Background(), script.Quick, Scope{
		Now:     c.now,
		Brief:   true,
		Publish: func(_, _ []byte) error { return errors.ErrUnsupported },
		Open: func(key []byte) (*Draft, error) {
			if string(key) != string(c.args[1]) {
				return nil, ErrOtherSlot
			}
			return d, nil
		},
	})
	if err == nil && len(reply) > maxQuickReply && len(reply) > maxQuickReply+c.key.Fields.Size() {
		err = errLongReply
	}
	if err != nil {
		c.fail(err.Error())
		c.change.Yield = true
		return
	}
	c.reply, c.change = append(c.reply, reply...), d.Change()
}
