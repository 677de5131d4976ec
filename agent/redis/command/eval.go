package command

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/rondel-project/rondel/agent/redis/rejected"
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

var rewrite = &Command{Name: evalPrefix + "rewrite", Arity: 2, Writes: true, run: func(c *call) {
	c.status("OK")
	c.change.Rewrites = true
}}

// Rewrite returns a command that changes nothing, and that WATCH takes for a write.
func Rewrite(key []byte) [][]byte { return newCommand(rewrite.Name, key) }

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
		if c := protocol2Script(args[1]); c != nil && IsWord(args[0], "EVALSHA") && c.Accepts(len(args)-2) {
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

// WithText turns EVALSHA into EVAL.
func (e Eval) WithText(text []byte) Eval {
	e = slices.Clone(e)
	e[0], e[2] = []byte(strings.Replace(string(e[0]), "sha", "", 1)), text
	return e
}

// Scope is what a script can reach. An error of its functions stops the script.
type Scope struct {
	Open    func(key []byte) (*Draft, error) // called for each command about a key
	Publish func(channel, message []byte) error
	Now     time.Time

	readOnly bool
}

// ErrSeveralKeys stops a script that touches a second key.
var ErrSeveralKeys = errors.New("CROSSSLOT scripts that touch several keys are not supported; nothing was written")

// Run runs the script. If it returns an error, the changes to the scope must be dropped.
func (e Eval) Run(ctx context.Context, limits *script.Limits, s Scope) (reply []byte, err error) {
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

const (
	errScriptArity = "ERR Wrong number of args calling Redis command from script"
	errReadOnly    = "ERR Write commands are not allowed from read-only scripts."
)

// call implements script.Host.
func (s Scope) call(args [][]byte) ([]byte, error) {
	name := strings.ToLower(string(args[0]))
	args = resolveSubcommand(args)
	cmd := cmp.Or(callable[name], callable[string(args[0])])
	switch {
	case cmd == nil:
		return s.callWithoutKey(name, args[1:])
	case len(args) > int(cmd.Arity) && slices.Contains([]string{"del", "unlink", "exists", "touch", "mget", "mset"}, name):
		return nil, ErrSeveralKeys
	case !cmd.Accepts(len(args)):
		return failed(errScriptArity)
	case cmd.Writes && s.readOnly:
		return failed(errReadOnly)
	}
	d, err := s.Open(args[1])
	if err != nil {
		return nil, err
	}
	reply, change := cmd.Run(d.Key, args, s.Now, nil)
	d.Apply(change)
	return reply, nil
}

func (s Scope) callWithoutKey(name string, args [][]byte) ([]byte, error) {
	switch {
	case name == "time" && len(args) == 0:
		now := time.Now()
		reply := resp.AppendBulk(resp.AppendArray(nil, 2), strconv.FormatInt(now.Unix(), 10))
		return resp.AppendBulk(reply, strconv.Itoa(now.Nanosecond()/1000)), nil
	case name == "ping" && len(args) == 0:
		return resp.AppendStatus(nil, "PONG"), nil
	case (name == "ping" || name == "echo") && len(args) == 1:
		return resp.AppendBulk(nil, args[0]), nil
	case name == "publish" && s.readOnly:
		return failed(errReadOnly)
	case name == "publish" && len(args) == 2:
		return resp.AppendInt(nil, 0), s.Publish(args[0], args[1]) // nobody has received it yet
	case name == "time", name == "ping", name == "echo", name == "publish":
		return failed(errScriptArity)
	case rejected.RedisKnows(name): // a script that caught this error would go on as if the command had run
		return nil, fmt.Errorf("ERR This Redis command is not allowed from script: '%s' is not supported there; nothing was written%s", name, rejected.Hint([]byte(name)))
	}
	return failed("ERR Unknown Redis command called from script")
}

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
		Publish: func(_, _ []byte) error { return errors.ErrUnsupported },
		Open: func(key []byte) (*Draft, error) {
			if string(key) != string(c.args[1]) {
				return nil, ErrSeveralKeys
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
