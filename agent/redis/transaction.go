package redis

import (
	"fmt"
	"strconv"

	"github.com/rondel-project/rondel/agent/redis/command"
	"github.com/rondel-project/rondel/agent/redis/rejected"
	"github.com/rondel-project/rondel/agent/store/session"
)

// Limits of a transaction.
const (
	maxQueued      = 1000    // commands for one key, which keep its owner busy
	maxQueuedAll   = 100_000 // commands; one with several keys counts for each
	maxQueuedBytes = 64 << 20
)

const (
	severalKeys   = "CROSSSLOT a transaction can concern one key only (redis.transactions), and hash tags do not change that"
	watchesOthers = "CROSSSLOT a transaction can watch only the key that it concerns"
)

// transaction has the commands between MULTI and EXEC.
//
// The commands for one key form a batch, which its owner runs as a whole. Commands without a key run here
// afterwards, so that a PUBLISH follows the writes. One that may concern any key, such as FLUSHDB, is a
// barrier: the commands behind it form new batches.
type transaction struct {
	steps   []step
	db      int                   // as the queued commands leave it
	open    map[session.ID]*batch // since the last barrier
	first   int                   // the first step since the last barrier
	count   int
	bytes   int
	memory  int  // beside the buffers in which the commands have arrived
	refused bool // a command was refused, so EXEC refuses all
}

// step is a queued command.
type step struct {
	args    [][]byte
	needs   []*batch // to run before this step replies
	batches []*batch // one for each of its keys
	join    combiner // nil: the command cannot have several keys
}

// batch is a transaction's part for one key.
type batch struct {
	id       session.ID
	commands [][][]byte
	bytes    int
	replies  []byte // that no step has taken yet
	failed   bool   // replies is one error, which all commands get
}

func (t *transaction) refuse() { *t = transaction{refused: true} }

// isBarrier reports whether the order of a local command and of those about keys may matter.
func isBarrier(name string) bool {
	switch name {
	case "dbsize", "eval", "eval_ro", "evalsha", "evalsha_ro", "flushall", "flushdb", "keys", "rename", "scan", "script":
		return true
	}
	return false
}

// queue adds a valid command to the transaction.
func (c *Conn) queue(args [][]byte, isLocal bool) {
	t, name := c.transaction, lower(args[0])
	if t.refused {
		c.status("QUEUED")
		return
	}
	t.steps = append(t.steps, step{args: args})
	t.bytes += size(args) + argumentMemory*len(args)
	t.memory += keyMemory + argumentMemory*cap(args)
	fits := true
	if m, several := multiKeys[name]; several {
		t.steps[len(t.steps)-1].join = m.join
		for i := 0; fits && i < m.keys(args); i++ {
			fits = t.add(m.single(args, i), c.s.maxCommand())
			t.memory += keyMemory / 4
		}
	} else if !isLocal {
		c.s.scripts.Remember(args)
		fits = t.add(args, c.s.maxCommand())
	} else {
		t.addLocal(name, args)
	}
	switch several := len(t.open) > 1 || t.first > 0; {
	case !fits || t.count > maxQueuedAll || t.bytes > maxQueuedBytes:
		c.reject(args, rejected.TooLarge, fmt.Sprintf("ERR a transaction can have %d commands and %d MiB, and for one key %d commands and %d bytes",
			maxQueuedAll, maxQueuedBytes>>20, maxQueued, c.s.maxCommand()))
	case several && c.s.o.SingleKey:
		c.reject(args, rejected.SeveralKeys, severalKeys)
	case len(c.watched) > 0 && (several || len(t.open) == 1 && !t.concernsAll(c.watched)):
		c.reject(args, rejected.SeveralKeys, watchesOthers) // no owner could check and write at once
	default:
		c.status("QUEUED")
	}
}

// add adds a command of the last step to its key's batch, and reports whether it fits.
func (t *transaction) add(args [][]byte, maxBytes int) bool {
	id := session.KeyID(t.db, args[1])
	b := t.open[id]
	if b == nil {
		b = &batch{id: id}
		t.open[id] = b
		t.memory += keyMemory*3/4 + len(id)
		t.steps[t.first].needs = append(t.steps[t.first].needs, b)
	}
	last := &t.steps[len(t.steps)-1]
	last.batches, b.commands = append(last.batches, b), append(b.commands, args)
	b.bytes += size(args)
	t.count++
	return len(b.commands) <= maxQueued && b.bytes <= maxBytes
}

func (t *transaction) addLocal(name string, args [][]byte) {
	t.count++
	if isBarrier(name) {
		t.open, t.first = map[session.ID]*batch{}, len(t.steps)
	}
	if name == "select" {
		if db, err := strconv.Atoi(string(args[1])); err == nil && db >= 0 && db < session.Databases {
			t.db = db
		}
	}
}

func (t *transaction) concernsAll(watched map[session.ID]watch) bool {
	for id := range watched {
		if t.open[id] == nil {
			return false
		}
	}
	return true
}

// prepare makes the batch a part of a call.
func (b *batch) prepare(x *call, p *part) {
	last := b.commands[len(b.commands)-1]
	p.prepare(x, command.Lookup(last[0]), last)
	p.req.Kind, p.req.ID, p.req.Commands = session.Run, b.id, b.commands
}

// valuesOf returns how many times the replies to commands may be as large as their key.
func valuesOf(commands [][][]byte) (n int) {
	for _, args := range commands {
		n += command.Lookup(args[0]).Values(args)
	}
	return n
}

func writes(args [][]byte) bool { return command.Lookup(args[0]).Writes }
