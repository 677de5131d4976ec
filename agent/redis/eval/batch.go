package eval

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/rondel-project/rondel/agent/redis/command"
	"github.com/rondel-project/rondel/agent/redis/resp"
	"github.com/rondel-project/rondel/agent/redis/script"
	"github.com/rondel-project/rondel/agent/store/session/keyvalue"
)

// bounds are those of a batch's replies and changes.
type bounds struct{ bytes, fields int }

var (
	briefBounds = bounds{bytes: 1 << 20, fields: 4096}
	fullBounds  = bounds{bytes: 64 << 20, fields: command.MaxChanged}
)

// maxBriefKeys bounds the commands of a brief batch, and the keys of each script in it.
const maxBriefKeys = 128

// maxWait is how long a batch may wait for turns and run. Other writes of its slot wait as long.
const maxWait = 5 * time.Second

// batchRun is one run of a batch at the owner of its keys.
type batchRun struct {
	*Executor
	keyvalue.Batch
	keys    *command.Drafts
	outbox  outbox
	scripts int
}

// RunBatch implements keyvalue.BatchRunner. The messages that scripts publish stand before the replies.
func (x *Executor) RunBatch(ctx context.Context, b keyvalue.Batch) keyvalue.Effect {
	r, limit := &batchRun{Executor: x, Batch: b, keys: command.NewDrafts(b.Space)}, briefBounds
	if !b.Brief {
		var cancel func()
		ctx, cancel = context.WithTimeout(ctx, maxWait)
		defer cancel()
		limit = fullBounds
	} else if len(b.Commands) > maxBriefKeys {
		return keyvalue.Effect{Yield: true}
	}
	var replies []byte
	var plain stint
	defer plain.stop()
	for _, args := range b.Commands {
		reply, err := r.run(ctx, &plain, args)
		switch {
		case err == nil:
		case b.Brief && errors.Is(err, script.ErrLimit):
			return keyvalue.Effect{Yield: true}
		case isOutOfReach(err) && len(b.Commands) == 1 && r.keys.Len() == 0:
			return keyvalue.Effect{Elsewhere: true}
		default:
			reply = resp.AppendError(nil, withHint(err, args[1]))
		}
		if replies = append(replies, reply...); len(replies) > limit.bytes {
			return keyvalue.Effect{Yield: b.Brief, TooLarge: fmt.Sprintf("the replies would be larger than %d MiB; read less at once", limit.bytes>>20)}
		}
	}
	changes := r.keys.Changes()
	if !limit.allow(changes) {
		return keyvalue.Effect{Yield: b.Brief, TooLarge: fmt.Sprintf("a script or transaction can change %d elements and %d MiB; nothing was changed, so send it in smaller parts", limit.fields, limit.bytes>>20)}
	}
	return keyvalue.Effect{Replies: r.outbox.before(replies), Changes: changes}
}

// isOutOfReach reports whether a script has stopped at a key that its space does not have.
func isOutOfReach(err error) bool {
	return errors.Is(err, command.ErrOtherSlot) || errors.Is(err, command.ErrExternalStore)
}

func (b bounds) allow(changes []keyvalue.KeyChange) bool {
	for _, ch := range changes {
		b.bytes, b.fields = b.bytes-len(ch.Value), b.fields-len(ch.Set)-len(ch.Remove)
		for _, f := range ch.Set {
			b.bytes -= len(f.Name) + len(f.Value)
		}
	}
	return b.bytes >= 0 && b.fields >= 0
}

// run runs one command. After an error it has changed nothing.
func (r *batchRun) run(ctx context.Context, plain *stint, args [][]byte) (reply []byte, err error) {
	if !isScript(args) || !command.Lookup(args[0]).Accepts(len(args)) {
		return r.runPlain(ctx, plain, args)
	}
	e := command.Eval(args)
	once := func(ctx context.Context, limits *script.Limits) (err error) {
		reply, err = r.runScript(ctx, limits, e)
		return err
	}
	text, _ := e.Script()
	switch r.scripts++; {
	case !r.Brief:
		plain.stop()
		err = r.inTurns(ctx, e, once)
	case r.scripts > maxAtOwner || len(text) > maxOwnerText:
		err = command.ErrNotBrief
	default:
		err = once(ctx, script.Quick)
	}
	return reply, err
}

func (r *batchRun) runPlain(ctx context.Context, plain *stint, args [][]byte) ([]byte, error) {
	if !r.Brief {
		plain.extend(ctx, &r.brief)
	}
	d, err := r.keys.Draft(args[1])
	if err != nil {
		return nil, err
	}
	key := d.Key
	key.Brief = r.Brief
	reply, change := command.Execute(key, args, r.Now, nil)
	if r.Brief && (change.Yield || change.Searched > briefBounds.bytes || !briefBounds.allow([]keyvalue.KeyChange{{Change: change}})) {
		return nil, command.ErrNotBrief
	}
	d.Apply(change)
	return reply, nil
}

func (r *batchRun) runScript(ctx context.Context, limits *script.Limits, e command.Eval) ([]byte, error) {
	keys, out := command.NewDrafts(r.keys), r.outbox
	scope := command.Scope{Open: keys.Draft, Scan: keys.Scan, Publish: out.add, Now: r.Now, Brief: r.Brief}
	if r.Brief {
		scope.Scan = func(uint64) ([]string, uint64, error) { return nil, 0, command.ErrNotBrief }
		scope.Open = func(name []byte) (*command.Draft, error) {
			if keys.Len() > maxBriefKeys {
				return nil, command.ErrNotBrief
			}
			return keys.Draft(name)
		}
	}
	reply, err := e.Run(ctx, limits, scope)
	if err == nil {
		r.keys.Adopt(keys)
		r.outbox = out
	}
	return reply, err
}
