package redis

import (
	"bytes"
	"slices"
	"time"

	"github.com/rondel-project/rondel/agent/internal/contain"
	"github.com/rondel-project/rondel/agent/redis/command"
	"github.com/rondel-project/rondel/agent/redis/merge"
	"github.com/rondel-project/rondel/agent/redis/merge/history"
	"github.com/rondel-project/rondel/agent/store/session"
)

// setters are the commands that replace a value, with the place of the new one.
var setters = map[string]int{"set": 2, "mset": 2, "setex": 3, "psetex": 3}

// maxMerges is how often a value is merged when others change the key all the time.
const maxMerges = 64

// expiryMargin allows for the time between an owner's read and its arrival here.
const expiryMargin = time.Second

// verdict is what has become of the changes that others have made before a write.
type verdict struct {
	certain bool // The base of the write was known, so lost is exact.
	merged  bool // The key has changes of others that the written value lacks.
	lost    bool // A change was lost.
}

// mergedSet is a command that writes a value of which the client has read an earlier version. If
// others have changed the key since, their changes are merged into the value.
type mergedSet struct {
	*operation // of the present step
	part       *part
	value      int // its place in the arguments
	base       history.Origin
	tries      int
}

// begin starts the part of a call if its value may have to be merged. It reports false for the others,
// which startCalls starts.
func (p *part) begin() bool {
	if !p.s.o.Merge || p.newValue() == 0 || p.isPipelined() {
		return false
	}
	m := &mergedSet{part: p, value: p.newValue(), base: p.s.reads.Find(p.to.(*call).conn.id, p.req.ID, time.Now())}
	if len(m.base.Older) > 0 {
		m.compare(m.write)
	} else {
		m.write()
	}
	return true
}

// isPipelined reports whether an earlier command of the connection about the key has not replied yet.
// The reads do not reflect such a command.
func (p *part) isPipelined() bool {
	for _, x := range p.to.(*call).conn.calls {
		if x == p.to {
			break
		}
		for i := range x.parts {
			if x.parts[i].req.ID == p.req.ID {
				return true
			}
		}
	}
	return false
}

// compare runs f, which compares values and then starts an operation. That may take long, and here
// other connections wait.
func (m *mergedSet) compare(f func()) {
	go func() {
		defer contain.Panic(contain.Redis, m.abort)
		f()
		m.part.s.o.Sessions.Flush()
	}()
}

// newValue returns the place of the value that replaces the key's in any case, or 0. An MSET of several
// keys has none: it may name one key twice.
func (p *part) newValue() int {
	if len(p.req.Commands) != 1 || len(p.req.IfMatch) > 0 || p.to.(*call).hasSeveralKeys() ||
		hasOption(p.cmd, p.args, "NX") || hasOption(p.cmd, p.args, "XX") || hasOption(p.cmd, p.args, "GET") {
		return 0
	}
	return setters[p.cmd.Name]
}

// write is the first step. As a rule the key is as the client has read it, and this is the only one.
func (m *mergedSet) write() {
	value := m.part.args[m.value]
	lost := m.base.Check(value)
	m.part.verdict = verdict{certain: !m.base.NoBase, lost: lost}
	if m.base.NoBase && !m.base.Missing {
		m.set(value)
	} else {
		m.set(value, m.base.Version)
	}
}

// set writes a value, if the key has the version that is given.
func (m *mergedSet) set(value []byte, ifMatch ...session.Version) {
	args := slices.Clone(m.part.args)
	args[m.value] = value
	m.do(session.Request{Kind: session.Run, ID: m.part.req.ID, Commands: [][][]byte{args}, IfMatch: ifMatch})
}

// overwrite gives up on merging: the later write wins.
func (m *mergedSet) overwrite() {
	m.part.verdict = verdict{lost: true}
	m.set(m.part.args[m.value])
}

func (m *mergedSet) do(req session.Request) {
	m.operation = &operation{s: m.part.s, req: req, to: m}
	m.start()
}

// ended takes the answer to a step.
func (m *mergedSet) ended() {
	switch r := m.resp; {
	case m.req.Kind == session.Get && (r.Status == session.OK || r.Status == session.NotFound):
		m.compare(func() { m.merge(r) })
	case r.Status == session.VersionMismatch && !m.base.NoBase && m.tries < maxMerges:
		m.tries++
		m.do(session.Request{Kind: session.Get, ID: m.part.req.ID})
	case r.Status == session.VersionMismatch, r.Status == session.TooLarge && m.part.verdict.merged:
		m.overwrite()
	default:
		m.part.resp = r
		m.part.to.ended()
	}
}

// merge writes the value again, with what others have changed.
func (m *mergedSet) merge(r *session.Response) {
	p, key := m.part, session.AsKey(r.Record, r.Left)
	value := p.args[m.value]
	merged, lost, version := value, false, session.Version{}
	switch {
	case key.Type == command.String:
		current, _ := key.Fields.Get(command.StringField)
		merged, lost = merge.Values(m.base.Value, current, value)
		version = r.Record.Version()
	case key.Type != command.None:
		m.overwrite()
		return
	case m.base.Expires.IsZero() || time.Until(m.base.Expires) > expiryMargin: // else it may just have expired
		if merged, lost = merge.Deleted(m.base.Value, value); merged == nil {
			p.verdict = verdict{certain: true, merged: true, lost: lost}
			reply, _ := p.cmd.Run(key, p.args, p.s.o.Sessions.WallTime(), nil)
			p.Answered(&session.Response{Status: session.OK, Value: reply})
			return
		}
	default:
		lost = time.Now().Before(m.base.Expires)
	}
	p.verdict = verdict{certain: true, merged: !bytes.Equal(merged, value), lost: lost}
	m.set(merged, version)
}

// resume has the connection reply if that was the last step.
func (m *mergedSet) resume() { m.part.to.(*call).resume() }

func (m *mergedSet) abort() { m.part.abort() }
