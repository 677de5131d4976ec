package eval

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/rondel-project/rondel/agent/redis/command"
	"github.com/rondel-project/rondel/agent/redis/resp"
	"github.com/rondel-project/rondel/agent/redis/script"
	"github.com/rondel-project/rondel/agent/store/session"
)

// maxBytes bounds the replies to a request, and its effect, which has to fit into a message.
const maxBytes = 8 << 20

var errMoved = errors.New("the script touches another key")

// outcome is what one command has done on a snapshot.
type outcome struct {
	reply  []byte
	change command.Change
}

// onSnapshot runs the request here. It returns nil if nothing was written and the request has to be repeated.
func (j *job) onSnapshot(ctx context.Context) *session.Response {
	key, commit := session.AsKey(nil, 0), j.req
	commit.Reach = session.OneKey
	var commitTime time.Duration
	if j.binding != Unknown {
		release := j.turns.take(ctx, j.req.ID)
		if release == nil {
			return nil
		}
		defer func() { release(commitTime) }()
		var failed *session.Response
		if key, failed = j.read(&commit); failed != nil {
			return failed
		}
	}
	d := command.NewDraft(key)
	var replies []byte
	var plain stint
	defer plain.stop()
	j.outbox = outbox{}
	for _, args := range j.req.Commands {
		if ctx.Err() != nil {
			return nil
		}
		before := j.outbox
		o, err := j.run(ctx, &plain, d.Key, args)
		if errors.Is(err, errMoved) {
			return nil
		} else if err != nil {
			o, j.outbox = outcome{reply: resp.AppendError(nil, withHint(err, j.req.Commands[0][1]))}, before
		}
		d.Apply(o.change)
		replies = append(replies, o.reply...)
		if len(replies) > maxBytes || d.Fields.Size() > maxBytes {
			return session.Fail(session.TooLarge, "session_too_large", "the key or the replies would be larger than 8 MiB; see session.max_size")
		}
	}
	plain.stop()
	response, name := session.Response{Status: session.OK}, j.req.Commands[0][1]
	if commit.Commands = d.Commands(name); len(commit.Commands) == 0 && d.Change().Rewrites {
		commit.Commands = [][][]byte{command.Rewrite(name)}
	} else if len(commit.Commands) == 0 && j.req.Watch {
		commit.Commands = [][][]byte{{[]byte("EXISTS"), name}} // the owner checks the client's WATCH
	}
	if len(commit.Commands) > 0 {
		start := time.Now()
		if response = *j.Do(commit); response.Status == session.VersionMismatch && len(j.req.IfMatch) == 0 {
			return nil
		} else if response.Status != session.OK {
			return &response
		}
		commitTime = time.Since(start)
	}
	j.publish(ctx, j.outbox)
	response.Value = replies
	return &response
}

// read returns a snapshot of the key, and makes the commit depend on it.
func (j *job) read(commit *session.Request) (key command.Key, failed *session.Response) {
	if !commit.Watch { // a write that only extends the expiry leaves the version
		r := j.Do(session.Request{Kind: session.Head, ID: commit.ID, Watch: true})
		if r.Status != session.OK && r.Status != session.NotFound {
			return key, r
		}
		commit.Watch, commit.Value = len(r.Value) > 0, r.Value
	}
	var version session.Version
	r := j.Do(session.Request{Kind: session.Get, ID: commit.ID, Timed: true})
	if r.Status == session.OK {
		version = r.Record.Version()
	} else if r.Status != session.NotFound {
		return key, r
	}
	switch {
	case len(commit.IfMatch) == 0:
		commit.IfMatch = []session.Version{version}
	case !j.req.Watch && !slices.Contains(commit.IfMatch, version): // with a ticket the owner decides
		return key, session.Fail(session.VersionMismatch, "version_mismatch", "the key was written since WATCH")
	}
	key = session.AsKey(r.Record, r.Left)
	key.Restamp = true // the owner leaves out what it does not need
	return key, nil
}

// run runs one command in a turn.
func (j *job) run(ctx context.Context, s *stint, key command.Key, args [][]byte) (o outcome, err error) {
	if !isScript(args) {
		s.extend(ctx, &j.brief)
		o.reply, o.change = command.Execute(key, args, time.Now(), nil)
		return o, nil
	}
	s.stop()
	err = j.inTurns(ctx, args, func(ctx context.Context, limits *script.Limits) (err error) {
		o, err = j.runScript(ctx, limits, key, args)
		return err
	})
	return o, err
}

func (j *job) runScript(ctx context.Context, limits *script.Limits, key command.Key, e command.Eval) (o outcome, err error) {
	d, touched, out := command.NewDraft(key), false, j.outbox
	o.reply, err = e.Run(ctx, limits, command.Scope{
		Now:     time.Now(),
		Publish: out.add,
		Scan:    func(uint64) ([]string, uint64, error) { return nil, 0, cmp.Or(j.Together(), command.ErrSharded) },
		Open: func(name []byte) (*command.Draft, error) {
			switch {
			case j.binding != Unknown && string(name) == string(e[1]):
				touched = true
				return d, nil
			case touched, j.binding == Fixed, j.moves == maxMoves:
				return nil, cmp.Or(j.Together(), command.ErrOtherSlot)
			case len(name) > session.MaxKeyLen:
				return nil, command.ErrLongKey
			}
			j.moveTo(name)
			return nil, errMoved
		},
	})
	if err == nil {
		o.change, j.outbox = d.Change(), out
	}
	return o, err
}

// moveTo makes the request one about the key that its script touches.
func (j *job) moveTo(key []byte) {
	args := slices.Clone(j.req.Commands[0])
	args[1] = key
	j.req.ID, j.req.Commands = j.req.ID.Sibling(string(key)), [][][]byte{args}
	j.binding = Declared
	j.moves++
}
