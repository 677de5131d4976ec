package eval

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rondel-project/rondel/agent/redis/command"
	"github.com/rondel-project/rondel/agent/redis/script"
	"github.com/rondel-project/rondel/agent/store/session"
	"github.com/rondel-project/rondel/agent/store/session/keyvalue"
)

// owner has the one key "k".
type owner struct {
	rec       *session.Record
	ran       int  // commands for which other keys have waited
	wrote     bool // as WATCH sees it
	published int
}

func (o *owner) Open(string) (keyvalue.Key, error)     { return session.AsKey(o.rec, 0), nil }
func (o *owner) Scan(uint64) ([]string, uint64, error) { return nil, 0, keyvalue.ErrOneKey }

func (o *owner) do(req session.Request) *session.Response {
	env := session.Env{MaxSize: 1 << 20, MayCreate: true,
		Run: func(key command.Key, args [][]byte, now time.Time, out []byte) ([]byte, command.Change) {
			o.ran++
			return command.Execute(key, args, now, out)
		}}
	c, r := session.Apply(o.rec, &req, env)
	if r.Code == session.CodeYield {
		effect := NewExecutor().RunBatch(context.Background(), keyvalue.Batch{Commands: req.Commands, Space: o, Now: time.Now()})
		c, r = nil, &session.Response{Status: session.OK}
		for _, k := range effect.Changes {
			c, r = session.ApplyChange(o.rec, req.ID, k.Change, env)
		}
		r.Value = effect.Replies
	}
	if o.wrote = o.wrote || r.Wrote; c != nil && c.Next != nil {
		o.rec = c.Next
	}
	return r
}

// perform runs a transaction as a connection does. Semicolons separate the arguments of a command.
func (o *owner) perform(t *testing.T, commands ...string) string {
	r := New(Options{
		Now:      time.Now,
		Executor: NewExecutor(), Together: func() error { return errors.ErrUnsupported },
		Do: o.do, Library: new(script.Library),
		Publish: func(context.Context, []byte, []byte) { o.published++ },
	})
	req := session.Request{Kind: session.Run, ID: session.KeyID(0, []byte("k"))}
	for _, line := range commands {
		var args [][]byte
		for arg := range strings.SplitSeq(line, ";") {
			args = append(args, []byte(arg))
		}
		req.Commands = append(req.Commands, command.Resolve(args))
	}
	if !Needed(req.Commands) {
		return string(o.do(req).Value)
	}
	return string(r.Perform(t.Context(), req, Fixed).Value)
}

func TestPerform_takesCostlyTransactionsFromTheOwner(t *testing.T) {
	t.Parallel()
	for _, x := range []struct{ before, each, reply string }{
		{"SET;k;a", "SETRANGE;k;999999;x", ":1000000\r\n"},
		{"RPUSH;k" + strings.Repeat(";a", 8000) + strings.Repeat(";b", 50), "LREM;k;1;b", ":1\r\n"},
	} {
		var o owner
		o.perform(t, x.before)
		if got := o.perform(t, slices.Repeat([]string{x.each}, 50)...); got != strings.Repeat(x.reply, 50) || o.ran > 25 || o.rec.Ver != 2 {
			t.Errorf("%s: the owner has run %d commands, and has version %d: %.100q", x.each, o.ran, o.rec.Ver, got)
		}
	}
}

func TestPerform_tellsWatchersOfAWriteThatChangesNothing(t *testing.T) {
	t.Parallel()
	for call, want := range map[string]bool{`"set", "k", "v", "keepttl"`: true, `"get", "k"`: false} {
		var o owner
		o.perform(t, "SET;k;v")
		o.wrote = false
		if got := o.perform(t, `EVAL;redis.call(`+call+`) return redis.call("publish", "c", "m");1;k`); got != ":0\r\n" || o.wrote != want {
			t.Errorf("%s: %q, written: %v", call, got, o.wrote)
		}
	}
}

func TestPerform_boundsMessages(t *testing.T) {
	t.Parallel()
	for _, body := range []string{`for i = 1, 1001 do redis.call("publish", "c", "") end`, `redis.call("publish", "c", ("x"):rep(3e6))`} {
		var o owner
		if got := o.perform(t, `EVAL;redis.call("set", "k", 1) `+body+`;1;k`); !strings.Contains(got, "can publish") || o.published > 0 || o.rec != nil {
			t.Errorf("%s: %q, %d messages, key %v", body, got, o.published, o.rec)
		}
	}
	var o owner
	half := `EVAL;for i = 1, 600 do redis.call("publish", "c", "") end;1;k`
	if got := o.perform(t, half, half); o.published != 600 {
		t.Errorf("two scripts: %q, %d messages", got, o.published)
	}
}
