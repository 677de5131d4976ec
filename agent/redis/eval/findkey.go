package eval

import (
	"context"
	"slices"

	"github.com/rondel-project/rondel/agent/store/session"
	"github.com/rondel-project/rondel/agent/store/session/keyvalue"
)

// noKeys is a keyvalue.Space that stops a script at its first key.
type noKeys struct {
	first   *string
	scanErr error
}

func (s *noKeys) Open(name string) (keyvalue.Key, error) {
	s.first = &name
	return keyvalue.Key{}, keyvalue.ErrOtherSlot
}

func (s *noKeys) Scan(uint64) ([]string, uint64, error) { return nil, 0, s.scanErr }

// findKey runs a script here up to its first key, and makes the request one about that key. It returns a response
// if the script has ended without a key.
func (j *job) findKey(ctx context.Context) *session.Response {
	space := &noKeys{scanErr: keyvalue.ErrSharded}
	if err := j.Together(); err != nil {
		space.scanErr = err
	}
	effect := j.RunBatch(ctx, keyvalue.Batch{Commands: j.req.Commands, Space: space, Now: j.Now()})
	switch {
	case space.first != nil:
		args := slices.Clone(j.req.Commands[0])
		args[1] = []byte(*space.first)
		j.req.ID, j.req.Commands = j.req.ID.Sibling(*space.first), [][][]byte{args}
		j.binding = Declared
		j.moves++
		return nil
	case effect.Elsewhere: // it has begun with a scan
		return j.outOfReach()
	}
	return j.deliver(ctx, responseTo(effect))
}

// responseTo returns the response to a batch that has run at this agent.
func responseTo(effect keyvalue.Effect) *session.Response {
	switch {
	case effect.Elsewhere:
		return session.Fail(session.Conflict, session.CodeYield, "the script uses another key")
	case effect.TooLarge != "":
		return session.Fail(session.TooLarge, "session_too_large", effect.TooLarge)
	}
	return &session.Response{Status: session.OK, Value: effect.Replies}
}
