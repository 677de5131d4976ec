package replica

import (
	"context"
	"math/rand/v2"
	"time"

	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/store/backend"
	"github.com/rondel-project/rondel/agent/store/replicate/message"
	"github.com/rondel-project/rondel/agent/store/session"
)

// Time is a moment on the clocks of one member.
type Time struct {
	Mono int64 // nanoseconds on a clock that never jumps
	Wall int64 // Unix milliseconds; the machine's where a Node gets it, and the cluster's in a View
}

// Since returns how long ago the moment at was, given as Mono.
func (t Time) Since(at int64) time.Duration { return time.Duration(t.Mono - at) }

// Step takes what the parts of the protocol want done in the present step.
type Step struct {
	out       *Out
	firstSend int // of this step, in Out.Sends
	rand      *rand.Rand
	seq       uint64
	busy      bool
}

// Rand returns the member's random numbers, which follow from its seed.
func (s *Step) Rand() *rand.Rand { return s.rand }

// NextSeq returns the next number for messages, calls and writes.
func (s *Step) NextSeq() uint64 {
	s.seq++
	return s.seq
}

// TickSoon says that work is left for the next tick.
func (s *Step) TickSoon() { s.busy = true }

// IsBusy reports whether TickSoon was called since the last tick began.
func (s *Step) IsBusy() bool { return s.busy }

// ToLeader sends a message to the leader.
func (s *Step) ToLeader(m ring.Message) { s.out.Leader = append(s.out.Leader, m) }

// Respond answers a request of this agent.
func (s *Step) Respond(a Answer) { s.out.Answers = append(s.out.Answers, a) }

// CallBackend calls the store outside of the members.
func (s *Step) CallBackend(c BackendCall) { s.out.Backend = append(s.out.Backend, c) }

// StartJob has work done outside the steps.
func (s *Step) StartJob(j Job) { s.out.Jobs = append(s.out.Jobs, j) }

// ReportEnded tells subscribers of a key that has ended.
func (s *Step) ReportEnded(x Ended) { s.out.Ended = append(s.out.Ended, x) }

// Out collects what a step wants done. The caller resets it after each step.
type Out struct {
	Sends   []Send
	Answers []Answer
	Leader  []ring.Message // to the leader
	Table   *ring.Table    // adopted in this step
	Log     []byte         // records for the disk, if the member has one
	Logged  uint64         // number of the last of these records
	Backend []BackendCall  // to the store that has all sessions, if they are not kept by the members
	Ended   []Ended
	Jobs    []Job
	Redate  bool // the dates in the log do not fit the cluster's time any more, so it needs a dump (C3)
}

// Job is work that takes too long for a step. Run is called outside the steps, and reads the member's state only
// in functions that it passes to read, which runs them between two steps. Then Node.JobDone is called.
type Job struct {
	Run  func(ctx context.Context, read func(func()))
	Then func()
}

// Ended is a key that was deleted, or whose time is over.
type Ended struct {
	ID      session.ID
	Version uint64 // of the tombstone; two owners may report the same one
	Expired bool
}

// BackendCall is one call of a store outside of the members: Load, Save or Extend. Node.BackendDone
// takes its result.
type BackendCall struct {
	Load   session.ID
	Save   []backend.Change
	Extend []backend.Deadline
	Then   func(*backend.Session, error)
}

// Send is a message to be sent. The connection drops it if the member has
// restarted since.
type Send struct {
	To    ring.Incarnation
	Bulk  bool // may wait for other messages
	Msg   message.Message
	After uint64 // the log record that must be on disk first; 0: none
}

// Answer is the response to a request of this agent.
type Answer struct {
	To      session.Waiter // nil: nobody needs the response
	Resp    *session.Response
	After   uint64 // the log record that must be on disk first; 0: none
	Mutates bool   // the request changes something
}

// Reset empties o for the next step and keeps its memory.
func (o *Out) Reset() {
	clear(o.Sends)
	clear(o.Answers)
	clear(o.Leader)
	clear(o.Backend)
	clear(o.Ended)
	clear(o.Jobs)
	o.Sends, o.Answers, o.Leader, o.Table = o.Sends[:0], o.Answers[:0], o.Leader[:0], nil
	o.Log, o.Logged, o.Backend, o.Ended, o.Jobs = o.Log[:0], 0, o.Backend[:0], o.Ended[:0], o.Jobs[:0]
	o.Redate = false
}
