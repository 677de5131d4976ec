package redis

import (
	"cmp"
	"context"
	"errors"
	"math"
	"runtime"
	"slices"
	"sync/atomic"
	"time"

	"github.com/rondel-project/rondel/agent/internal/membudget"
	"github.com/rondel-project/rondel/agent/redis/resp"
	"github.com/rondel-project/rondel/agent/store/session"
	"github.com/rondel-project/rondel/agent/store/session/keyvalue"
)

// maxLarge bounds the memory that all connections hold for their clients: commands that arrive, wait or run,
// transactions, watched keys, subscriptions, and replies and messages that are not sent yet.
func maxLarge() int64 { return membudget.RedisClients.Bytes() }

// About the bytes that things take beside their text.
const (
	argumentMemory = 24
	keyMemory      = 400 // a command or a key of a transaction, a subscription
	watchMemory    = 160
)

// Less than these bytes does not count, so that ordinary commands do not pay for the counting.
const (
	negligibleResponse = 1 << 10
	negligibleHolding  = 4 << 10
)

// A connection's memory weighs by how long it has been held, within these bounds: a client that sends or reads
// a large value is done in a moment, and one that has a few subscriptions keeps them for days.
const (
	minAge = 50 * time.Millisecond
	maxAge = 10 * time.Second
)

// stalledWeight is how much more the memory of a client weighs that does not read.
const stalledWeight = 16

// farewellTime is how long a write to an evicted client may wait.
const farewellTime = 100 * time.Millisecond

var (
	errNoMemory = errors.New("too many large commands are arriving at the same time; try again")
	errHoarding = errors.New("the Redis clients of this agent hold more than their share of its memory, and this connection has held the most: " +
		"read replies, and keep transactions small")
)

// holding is a connection's share of maxLarge.
type holding struct {
	held    atomic.Int64                       // negative once the connection is evicted for memory, or removed
	since   atomic.Int64                       // the server's uptime when it began to hold about that much
	stalled atomic.Bool                        // replies wait for the client to read
	evicted atomic.Pointer[error]              // why the connection has to end
	cancel  atomic.Pointer[context.CancelFunc] // of life

	// The following is for the one that works.
	counted int64 // the part of held that account has added
	outSize int   // of the buffer that out is a part of
	isShed  bool
	life    context.Context // nil: untilEvicted has not been called
}

// hold adds to the memory of the connection, or takes from it. Any goroutine may call it.
func (c *Conn) hold(bytes int64) {
	held := c.held.Add(bytes)
	if held < 0 {
		return
	}
	if before := held - bytes; before == 0 || held > 0 && held <= before/2 {
		c.renew()
	}
	if c.s.large.Add(bytes) > maxLarge() && bytes > 0 {
		c.s.makeRoom()
	}
}

// renew notes that the client has made progress with what it holds.
func (c *Conn) renew() { c.since.Store(int64(time.Since(c.s.started))) }

// account brings the count of what the worker has up to date. Calls and subscribers count what arrives for them.
func (c *Conn) account() {
	n := int64(c.parser.Memory()+argumentMemory*cap(c.next.args)) + int64(c.unsent.memory)
	if c.executing == nil && (c.in != nil || len(c.calls) > 0) {
		n += max(c.large, int64(c.arguments))
	}
	if c.transaction != nil {
		n += int64(c.transaction.memory)
	}
	if c.executing != nil {
		n += int64(c.executing.memory + c.executing.received)
	}
	if len(c.watched) > 0 {
		n += int64(c.watchedMemory)
	}
	if c.messages != nil {
		n += int64(c.messages.size + keyMemory*len(c.messages.names))
	}
	c.outSize = max(c.outSize, cap(c.out))
	// The ordinary buffers count only while the client keeps them. Otherwise a failover would evict thousands.
	if c.full || len(c.out) >= maxReplies || c.outSize > bufferSize || len(c.calls) == 0 && (c.r < c.w || c.isCollecting()) {
		n += int64(c.outSize + min(len(c.in), bufferSize))
	} else if n <= negligibleHolding {
		n = 0
	}
	if stalled := c.full || c.nc != nil && c.isBackedUp(); stalled != c.stalled.Load() {
		c.stalled.Store(stalled)
	}
	if n != c.counted {
		change := n - c.counted
		c.counted = n
		c.hold(change)
	}
}

// keep counts a response until the call has replied, and returns it. For an evicted client it drops it instead.
func (x *call) keep(r *session.Response) *session.Response {
	n := responseSize(r)
	if n <= negligibleResponse {
		return r
	}
	if x.conn.isEvicted() && x.mayDrop(r) {
		return dropped()
	}
	x.hold(n + cap(r.Value)) // a reply is copied on its way, and Go frees the copies late
	return r
}

func (x *call) hold(bytes int) {
	x.held.Add(int32(bytes))
	x.conn.hold(int64(bytes))
}

// release ends the count of what the call has kept.
func (x *call) release() {
	if x.held.Load() > 0 {
		x.conn.hold(-int64(x.held.Swap(0)))
	}
}

func responseSize(r *session.Response) int {
	if r.Record != nil {
		return cap(r.Value) + r.Record.Size()
	}
	return cap(r.Value)
}

// mayDrop reports whether an evicted client does not get a response. That to several joined commands is small, and
// says how many of them have run.
func (x *call) mayDrop(r *session.Response) bool {
	return responseSize(r) > negligibleResponse && (x.joined == nil || len(r.Value) > keyvalue.SmallReply)
}

// codeDropped is the code of a response that replaces the owner's.
const codeDropped = "dropped"

func dropped() *session.Response {
	return session.Fail(session.Invalid, codeDropped, "the command was done, but "+errHoarding.Error())
}

// makeRoom evicts the connections whose memory weighs most. So the client that asks for more is not the one
// that pays, unless it is the cause.
func (s *Server) makeRoom() {
	s.mu.Lock()
	defer s.mu.Unlock()
	excess := s.large.Load() - maxLarge()
	if excess <= 0 {
		return
	}
	type holder struct {
		*Conn
		bytes, weight int64
	}
	var holders []holder
	now := time.Since(s.started)
	for c := range s.conns {
		if held := c.held.Load(); held > 0 {
			age := min(now-time.Duration(c.since.Load()), maxAge) + minAge
			if c.stalled.Load() {
				age *= stalledWeight
			}
			holders = append(holders, holder{c, held, held * age.Milliseconds()})
		}
	}
	slices.SortFunc(holders, func(a, b holder) int { return cmp.Compare(b.weight, a.weight) })
	excess += int64(len(holders)) << 10 // so that a search among many is good for many allocations
	for ; excess > 0 && len(holders) > 0; holders = holders[1:] {
		h := holders[0]
		excess, s.garbage = excess-h.bytes, s.garbage+h.bytes
		s.hoarders.Add(1)
		h.evict(errHoarding)
		h.releaseAll()
	}
	// Go would let the garbage grow as large as all that is held, and more while the CPUs are busy.
	if s.garbage > maxLarge()/8 && s.collecting.CompareAndSwap(false, true) {
		s.garbage = 0
		go func() {
			defer s.collecting.Store(false)
			runtime.GC()
		}()
	}
}

func (c *Conn) isEvicted() bool { return c.evicted.Load() != nil }

// evict ends a connection that is beyond a limit, whatever it waits for. Any goroutine may call it.
func (c *Conn) evict(why error) {
	if !c.evicted.CompareAndSwap(nil, &why) {
		return
	}
	c.s.dropped.Add(1)
	if c.s.evictions.Allow() {
		c.s.log.Warn("closing the connection of a Redis client", "from", c.from, "reason", why)
	}
	if c.nc != nil {
		_ = c.nc.SetWriteDeadline(time.Unix(1, 0)) // ends a write that waits; the connection may be closed already
	}
	c.endLife()
	go c.wake() // the caller may have locks that the work needs
}

// untilEvicted is context for work that may be left undone, so that an evicted client's memory is free at once.
// Only the one that works may call it.
func (c *Conn) untilEvicted() context.Context {
	if c.life == nil {
		life, cancel := context.WithCancel(c.context())
		c.life = life
		if c.cancel.Store(&cancel); c.isEvicted() {
			cancel()
		}
	}
	return c.life
}

func (c *Conn) endLife() {
	if cancel := c.cancel.Load(); cancel != nil {
		(*cancel)()
	}
}

// shed frees the memory of an evicted connection. A client that reads gets the replies to the commands under way,
// and then the reason. A transaction that runs is completed.
func (c *Conn) shed() {
	c.isShed = true
	why := *c.evicted.Load()
	if why == errHoarding && c.transaction == nil && (c.r < c.w || c.parser.Partial()) {
		why = errNoMemory
	}
	for _, x := range c.calls {
		if x.isDone() && x.held.Load() > 0 {
			for i := range x.parts {
				if p := &x.parts[i]; x.mayDrop(p.resp) {
					p.resp = dropped()
				}
			}
			x.release()
		}
	}
	if c.isBackedUp() || c.full || c.executing != nil {
		c.close()
	} else if !c.closed {
		c.forget()
		c.dropInput()
		c.next.err, c.draining = why, true
	}
}

// dropInput forgets what the client has sent for commands that have not begun.
func (c *Conn) dropInput() {
	c.in, c.outgrown, c.r, c.w, c.next, c.parser = nil, nil, 0, 0, request{}, resp.Parser{}
	c.transaction, c.watched = nil, nil
}

// releaseAll ends the count of a connection, also of what still arrives for it.
func (c *Conn) releaseAll() { c.s.large.Add(-max(c.held.Swap(math.MinInt64/2), 0)) }
