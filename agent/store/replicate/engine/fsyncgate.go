package engine

import (
	"bytes"
	"time"

	"github.com/rondel-project/rondel/agent/internal/membudget"
	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/store/replicate"
	"github.com/rondel-project/rondel/agent/store/replicate/message"
	"github.com/rondel-project/rondel/agent/store/replicate/replica"
)

// Disk keeps the log of a Node. Package wal has one.
type Disk interface {
	// Append takes the log records of one step, of which upto is the last. It copies them,
	// and never blocks. When they are on disk, Engine.Synced is called.
	Append(upto uint64, records []byte)
	// Rewrite has the log replaced by a dump soon. It never blocks.
	Rewrite()
}

// gatedExtra is what a message or an answer takes besides its contents.
const gatedExtra = 256

// fsyncGate holds messages and answers until the log records that they depend on are on
// disk. Its size is bounded. Without room, a message is dropped, as the network might
// drop it, and a request is answered with an error.
type fsyncGate struct {
	closed bool   // messages and answers have to wait
	doubt  bool   // closed depends on whether the table names a store of this member
	synced uint64 // the last log record on disk
	first  firstLog
	queue  []gated
	size   int
	limit  int
}

// gated is a message or an answer that waits.
type gated struct {
	after   uint64
	to      ring.Incarnation
	bulk    bool
	payload []byte  // or
	parcel  *parcel // or
	answer  replica.Answer
}

func (g *fsyncGate) blocks(after uint64) bool {
	return g.first.isAwaited() || g.closed && after > g.synced
}

// blocksSend is blocks for a message. Only replies wait for the first log: a replica that writes a large one
// would stall owners whose own logs are complete.
func (g *fsyncGate) blocksSend(s *replica.Send) bool {
	if g.first.isAwaited() {
		_, isReply := s.Msg.(*message.Reply)
		return isReply
	}
	return g.blocks(s.After)
}

func (x *gated) size() int {
	n := gatedExtra + len(x.payload)
	if r := x.answer.Resp; r != nil && r.Record != nil {
		n += min(r.Record.Size(), int(membudget.DiskWaiters.Bytes()/8)) // a large key shares its memory with the present version
	}
	return n
}

// hasRoom admits a first item of any size, since it could never pass otherwise.
func (g *fsyncGate) hasRoom(bytes int) bool { return g.size == 0 || g.size+bytes <= g.limit }

// add reports whether there was room.
func (g *fsyncGate) add(x gated) bool {
	n := x.size()
	if !g.hasRoom(n) {
		return false
	}
	g.queue, g.size = append(g.queue, x), g.size+n
	return true
}

func (g *fsyncGate) addSend(s *replica.Send, payload []byte) {
	if g.hasRoom(gatedExtra + len(payload)) {
		g.add(gated{after: s.After, to: s.To, bulk: s.Bulk, payload: bytes.Clone(payload)})
	}
}

func (e *Engine) gateAnswer(a replica.Answer) {
	if e.gate.add(gated{after: a.After, answer: a}) {
		return
	}
	a.Resp = message.Unavailable("overloaded", "too much waits for this agent's disk; try again")
	if a.Mutates {
		a.Resp = message.UnknownOutcome()
	}
	e.answer(a)
}

// writeLog gives the step's log records to the disk. If a store is in doubt, it opens the
// gate as soon as the table names no store of this member.
func (e *Engine) writeLog() {
	if len(e.out.Log) > 0 {
		e.disk.Append(e.out.Logged, e.out.Log)
	}
	if e.out.Redate {
		e.disk.Rewrite()
	}
	if e.gate.doubt {
		m := e.node.Table().Member(e.node.Self().Num)
		if e.gate.closed = m == nil || m.Store != (ring.Store{}); !e.gate.closed {
			e.release()
		}
	}
}

// release sends what does not have to wait any more.
func (e *Engine) release() {
	g := &e.gate
	keep := g.queue[:0]
	g.size = 0
	for _, x := range g.queue {
		switch {
		case g.blocks(x.after):
			keep = append(keep, x)
			g.size += x.size()
		case x.answer.Resp != nil:
			e.answer(x.answer)
		case e.process(x.to) == nil:
		case x.parcel != nil:
			e.parcels.send(e.process(x.to), x.bulk, x.parcel)
		default:
			e.link.Send(e.process(x.to), x.bulk, x.payload)
		}
	}
	clear(g.queue[len(keep):])
	g.queue = keep
}

// Synced takes the number of the last log record that is as safe as session.fsync
// promises.
func (e *Engine) Synced(upto uint64) {
	e.mu.Lock()
	e.setSynced(upto)
	e.unlockAndAnswer()
}

func (e *Engine) setSynced(upto uint64) {
	defer e.exitOnPanic()
	if upto > e.gate.synced {
		e.gate.synced = upto
		e.release()
		e.link.Flush()
	}
}

// SetStore takes the id of the disk that holds everything this member holds. From now on
// messages and answers wait for it. The zero id says that there is no such disk: sessions
// go on from memory. With doubt, an earlier id may still be found on the disk after a
// restart. Then messages and answers wait until the table does not name it any more.
func (e *Engine) SetStore(id ring.Store, doubt bool) {
	e.step(func(replica.Time, *replica.Out) {
		e.gate.doubt = doubt && id == (ring.Store{})
		e.node.SetStore(id, e.gate.doubt)
		e.gate.closed = id != (ring.Store{}) || e.gate.doubt
		e.endFirstLog()
	})
}

// SetAsync is SetStore for a log that nothing waits for.
func (e *Engine) SetAsync() {
	e.step(func(replica.Time, *replica.Out) {
		e.node.SetAsync()
		e.gate.closed, e.gate.doubt = false, false
		e.endFirstLog()
	})
}

// AwaitAsync has messages and answers wait for an async log too, until the next SetStore or SetAsync. It reports
// false if there is no such log.
func (e *Engine) AwaitAsync() (ok bool) {
	e.read(func(n *replicate.Node) {
		ok = n.Store.Journal.IsAsync()
		e.gate.closed = e.gate.closed || ok
	})
	return ok
}

// Load takes the log of an earlier process, in its order, before Run. written is the date of these records, and newest
// that of the log's last ones. It returns replica.ErrJournal if the log is damaged.
func (e *Engine) Load(records []byte, written, newest time.Time) (err error) {
	e.read(func(n *replicate.Node) {
		now := e.clock()
		err = n.Load(now, records, n.Store.AgeOf(now, written, newest))
	})
	return err
}

// BeginDump begins to log everything again. When Dump has been called for each slot, the
// log before this point can be deleted.
func (e *Engine) BeginDump() { e.read(func(n *replicate.Node) { n.BeginDump() }) }

// Dump logs the next records of a slot again, and reports whether it has more.
func (e *Engine) Dump(h ring.Slot) (more bool) {
	e.step(func(now replica.Time, out *replica.Out) { more = e.node.Dump(now, h, out) })
	return more
}
