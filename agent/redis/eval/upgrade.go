package eval

// This file serves clusters with an external store that still speak protocol 4. Their owners may run no batches.

import (
	"context"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/rondel-project/rondel/agent/redis/command"
	"github.com/rondel-project/rondel/agent/store/session"
	"github.com/rondel-project/rondel/agent/store/session/keyvalue"
)

// maxPause bounds the random pause after a conflict, without which the agent nearest to the owner would win each one.
const maxPause = 50 * time.Millisecond

func (r *Runner) hasOldOwners() bool { return r.OldOwners != nil && r.OldOwners() }

// fetched is a keyvalue.Space with a copy of one key.
type fetched struct {
	name []byte
	key  keyvalue.Key
	at   time.Time
}

func (f *fetched) Open(name string) (keyvalue.Key, error) {
	if name != string(f.name) {
		return keyvalue.Key{}, keyvalue.ErrOneKey
	}
	return f.key, nil
}

func (f *fetched) Scan(uint64) ([]string, uint64, error) { return nil, 0, keyvalue.ErrOneKey }

// atOldOwner is atOwner for an owner that hands back what it cannot run at once. That runs here, on a copy of the key.
// The owner gets the new value on the condition that nobody has written the key since.
func (j *job) atOldOwner(ctx context.Context) *session.Response {
	if j.small {
		if r := j.atOwner(ctx, session.OneKey); r == nil || r.Code != session.CodeYield {
			return r
		}
		j.small = false // it would yield again after a conflict
	}
	commit := j.req
	space, failed := j.fetch(&commit)
	if failed != nil {
		return failed
	}
	effect := j.RunBatch(ctx, keyvalue.Batch{Commands: j.req.Commands, Space: space, Now: space.at})
	commit.Reach, commit.Commands = session.OneKey, space.commandsFor(effect.Changes)
	if len(effect.Changes) == 0 && !j.req.Watch { // the owner has nothing to write or to check
		return j.deliver(ctx, responseTo(effect))
	}
	switch r := j.Do(commit); {
	case r.Status == session.VersionMismatch && len(j.req.IfMatch) == 0:
		time.Sleep(rand.N(maxPause))
		return nil
	case r.Status != session.OK:
		return r
	case len(effect.Changes) > 0:
		r = new(*r) // it says who has the write, and which version that is
		r.Value = effect.Replies
		return j.deliver(ctx, r)
	}
	return j.deliver(ctx, responseTo(effect))
}

// fetch returns a copy of the request's key, and makes the commit depend on it.
func (j *job) fetch(commit *session.Request) (space *fetched, failed *session.Response) {
	if !commit.Watch { // a write that only extends the expiry leaves the version
		r := j.Do(session.Request{Kind: session.Head, ID: commit.ID, Watch: true})
		if r.Status != session.OK && r.Status != session.NotFound {
			return nil, r
		}
		commit.Watch, commit.Value = len(r.Value) > 0, r.Value
	}
	var version session.Version
	at := time.Now()
	r := j.Do(session.Request{Kind: session.Get, ID: commit.ID, Timed: true})
	if r.Status == session.OK {
		version = r.Record.Version()
	} else if r.Status != session.NotFound {
		return nil, r
	}
	switch {
	case len(commit.IfMatch) == 0:
		commit.IfMatch = []session.Version{version}
	case !slices.Contains(commit.IfMatch, version):
		return nil, session.Fail(session.VersionMismatch, "version_mismatch", "the key was written since WATCH")
	}
	return &fetched{name: j.req.Commands[0][1], key: session.AsKey(r.Record, r.Left), at: at}, nil
}

// commandsFor returns a transaction that leaves the key as it is after a batch's changes.
func (f *fetched) commandsFor(changes []keyvalue.KeyChange) [][][]byte {
	if len(changes) == 0 {
		return [][][]byte{{[]byte("EXISTS"), f.name}}
	}
	d := command.NewDraft(f.key)
	if d.Left != command.NoEnd {
		d.Left = max(d.Left-time.Since(f.at), 1)
	}
	if d.Apply(changes[0].Change); d.Type == command.None {
		return [][][]byte{{[]byte("DEL"), f.name}, command.Rewrite(f.name)}
	}
	return command.Copy(d.Key, f.name)
}
