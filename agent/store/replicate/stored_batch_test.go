package replicate

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/rondel-project/rondel/agent/store/backend"
	"github.com/rondel-project/rondel/agent/store/replicate/replica"
	"github.com/rondel-project/rondel/agent/store/session"
	"github.com/rondel-project/rondel/agent/store/session/keyvalue"
)

// newKeyStage returns a stage whose session is a key with the value 1, and that key as the store has it.
func newKeyStage(t *testing.T, alwaysLoad bool) (*storeStage, *backend.Session) {
	t.Helper()
	s := newStoreStage(t, alwaysLoad)
	s.useKey()
	s.send(redis("SET " + s.key() + " 1 EX 600"))
	s.answer(nil, nil)
	kept := s.saved()
	s.answer(nil, nil)
	return s, kept
}

func (s *storeStage) key() string {
	_, key, _ := s.id.Key()
	return key
}

func (s *storeStage) send(req *session.Request) []replica.Answer {
	return s.step(func(out *replica.Out) { s.n.Request(s.c.now, nil, req, nil, out) })
}

// beginLong begins a long script on the key, and returns the function that runs it.
func (s *storeStage) beginLong(text string, kept *backend.Session) (run func() []replica.Answer) {
	s.t.Helper()
	if s.send(scriptOn(s.key(), longLoop+text)); len(s.out.Backend) > 0 {
		s.answer(kept, nil)
	}
	return s.takeJob()
}

func (s *storeStage) takeJob() (run func() []replica.Answer) {
	s.t.Helper()
	if len(s.out.Jobs) != 1 {
		s.t.Fatalf("%d jobs, want 1", len(s.out.Jobs))
	}
	j := s.out.Jobs[0]
	return func() []replica.Answer {
		j.Run(s.t.Context(), func(read func()) { read() })
		return s.step(func(out *replica.Out) { s.n.JobDone(s.c.now, j, out) })
	}
}

func (s *storeStage) wantReply(a []replica.Answer, want string) {
	s.t.Helper()
	if len(a) != 1 || !strings.HasPrefix(oneLine(a[0].Resp), want) {
		s.t.Fatalf("the answers are %+v, want %q", a, want)
	}
}

func TestStoredBatch_keepsItsKeyInMemory(t *testing.T) {
	t.Parallel()
	s, kept := newKeyStage(t, false)
	run := s.beginLong("return redis.call('GET', KEYS[1])", kept)
	s.n.Defaults.MaxMemory = 1
	s.step(func(out *replica.Out) { s.n.Tick(s.c.now, out) })
	s.send(redis("INCR " + s.key()))
	s.wantReply(run(), "$1 1")
	s.wantReply(s.answer(nil, nil), ":2")
}

func TestStoredBatch_isNotRepeatedForAReadThatLoadsItsKey(t *testing.T) {
	t.Parallel()
	s, kept := newKeyStage(t, true)
	run := s.beginLong("return redis.call('INCR', KEYS[1])", kept)
	s.request(session.Get)
	later := *kept
	later.Deadline = later.Deadline.Add(time.Second)
	s.answer(&later, nil)
	run()
	s.wantReply(s.answer(nil, nil), ":2")
}

func TestStoredBatch_happensOnceIfItsSaveGetsNoAnswer(t *testing.T) {
	t.Parallel()
	s, kept := newKeyStage(t, true)
	s.beginLong("return redis.call('INCR', KEYS[1])", kept)()
	done := s.saved()
	s.answer(nil, errors.New("no answer"))
	s.wantReply(s.answer(done, nil), ":2")
}

func TestStoredBatch_keepsMessagesAndRepliesIfItsSaveGetsNoAnswer(t *testing.T) {
	t.Parallel()
	for size, kept := range map[int]bool{5 << 10: true, 500 << 10: true, 600 << 10: false} {
		s, before := newKeyStage(t, true)
		s.beginLong(fmt.Sprintf("redis.call('PUBLISH', 'c', string.rep('x', %d)) return redis.call('INCR', KEYS[1])", size), before)()
		done := s.saved()
		s.answer(nil, errors.New("no answer"))
		got := string(s.answer(done, nil)[0].Resp.Value)
		if whole := strings.HasSuffix(got, strings.Repeat("x", size)+"\r\n:2\r\n"); whole != kept || !kept && got != "" {
			t.Errorf("after a message of %d bytes, the repeated response has %d", size, len(got))
		}
	}
}

// The first save may still arrive, after the client was told that the script has changed nothing.
func TestStoredBatch_fencesAnEarlierAttempt(t *testing.T) {
	t.Parallel()
	for _, second := range []keyvalue.Effect{{Replies: []byte(":0\r\n")}, {Elsewhere: true}} {
		s, kept := newKeyStage(t, true)
		s.beginLong("return redis.call('INCR', KEYS[1])", kept)()
		late := s.pending().Save[0]
		s.answer(nil, errors.New("no answer"))
		s.n.RunBatch = func(context.Context, keyvalue.Batch) keyvalue.Effect { return second }
		if a := s.answer(kept, nil); len(a) > 0 || s.pending().Save[0].Base != late.Base {
			t.Fatalf("%+v has the answers %v, and the calls %+v", second, a, s.out.Backend)
		}
		if a := s.answer(nil, nil); len(a) != 1 || (a[0].Resp.Code == session.CodeYield) != second.Elsewhere {
			t.Errorf("%+v, after the save: %v", second, a)
		}
	}
}

func TestStoredBatch_runsAgainAfterAConflict(t *testing.T) {
	t.Parallel()
	s, kept := newKeyStage(t, true)
	s.beginLong("return redis.call('INCR', KEYS[1])", kept)()
	s.answer(nil, backend.ErrConflict)
	s.answer(nil, nil) // another member has deleted it
	s.takeJob()()
	s.wantReply(s.answer(nil, nil), ":1")
}

func TestStoredBatch_checksTheWatchedVersion(t *testing.T) {
	t.Parallel()
	s, kept := newKeyStage(t, true)
	req := together("INCR " + s.key())
	req.IfMatch = []session.Version{{}}
	s.send(req)
	if a := s.answer(kept, nil); len(a) != 1 || a[0].Resp.Status != session.VersionMismatch {
		t.Errorf("the answers are %v, and the calls %+v", a, s.out.Backend)
	}
}

func TestStoredBatch_hasNoSecondKey(t *testing.T) {
	t.Parallel()
	s, kept := newKeyStage(t, false)
	run := s.beginLong("redis.call('INCR', KEYS[1]) redis.call('INCR', '{' .. KEYS[1] .. '}2')", kept)
	if s.wantReply(run(), "-CROSSSLOT scripts that touch several keys"); len(s.out.Backend) > 0 {
		t.Errorf("the store is called for %+v", s.out.Backend)
	}
}
