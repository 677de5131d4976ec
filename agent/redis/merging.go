package redis

import (
	"bytes"
	"slices"
	"strings"
	"time"

	"github.com/rondel-project/rondel/agent/internal/contain"
	"github.com/rondel-project/rondel/agent/redis/command"
	"github.com/rondel-project/rondel/agent/redis/merge"
	"github.com/rondel-project/rondel/agent/session"
)

// setters are the commands that replace a value, with the place of the new one.
var setters = map[string]int{"set": 2, "mset": 2, "setex": 3, "psetex": 3}

// mergedSet is a command that writes a value of which the client has read an earlier version. If
// others have changed the key since, their changes are merged into the value.
type mergedSet struct {
	*operation // of the present step
	part       *part
	value      int // its place in the arguments
	base       version
	tries      int
	merges     bool // changes of others
}

// begin starts the part of a call if its value may have to be merged. It reports false for the others,
// which startCalls starts.
func (p *part) begin() bool {
	x := p.to.(*call)
	at := p.newValue()
	if at == 0 {
		return false
	}
	p.read = p.s.lastReads.find(x.conn.id, p.req.ID)
	if !p.s.o.Merge {
		return false
	}
	known := p.s.reads.find(p.req.ID)
	if len(known) == 0 {
		return false
	}
	m := &mergedSet{part: p, value: at}
	isFirst := x.conn.gets == 1 // as in PHP, which connects for each request
	write := func() {
		m.base = baseOf(known, p.read, isFirst, p.args[at])
		p.s.reads.end(p.req.ID, m.base.Version)
		m.set(p.args, m.base.Version)
	}
	if known[0].Version == known[len(known)-1].Version {
		write()
	} else {
		m.compare(write)
	}
	return true
}

// baseOf returns the version that a value was made from. That is the one that the connection has read,
// if it has read nothing else. Others may have the requests of many users, or be any of a pool: then it
// is the latest one, unless the value shows that it was made from an earlier one.
func baseOf(known []version, last uint64, isFirst bool, value []byte) version {
	latest := known[len(known)-1]
	for _, v := range slices.Backward(known) {
		if isFirst && v.Ver&^hashBits == last || v.Version != latest.Version && merge.IsMadeFrom(v.value, latest.value, value) && !bytes.Equal(v.value, value) {
			return v
		}
	}
	return latest
}

// remember notes what the client knows of the key after a write.
func (p *part) remember() {
	v := version{Version: p.resp.Version}
	switch at := 0; {
	case p.resp.Status != session.OK, p.req.Kind == session.Get:
		return
	case p.s.o.Merge:
		if at = p.newValue(); at == 0 {
			if strings.Contains(p.cmd.Name, "expire") && len(p.req.Commands) == 1 {
				p.s.reads.end(p.req.ID, session.Version{}) // the application has changed nothing
			}
			return
		}
		if v.value = bytes.Clone(p.args[at]); p.merged {
			v.Ver-- // no write may replace the others' changes
		}
	case p.read == 0:
		return
	}
	p.to.(*call).conn.knows(p.req.ID, v, true)
}

// knows notes which version of a key the client has read or written last.
func (c *Conn) knows(id session.ID, v version, isWrite bool) {
	c.s.lastReads.add(c.id, id, v.Ver)
	if c.s.o.Merge {
		v.at = time.Now()
		c.s.reads.add(id, v, isWrite)
	}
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

// newValue returns the place of the value that replaces the key's in any case, or 0.
func (p *part) newValue() int {
	if len(p.req.Commands) != 1 || len(p.req.IfMatch) > 0 {
		return 0
	}
	for _, option := range p.args[min(3, len(p.args)):] {
		if command.IsWord(option, "NX") || command.IsWord(option, "XX") || command.IsWord(option, "GET") {
			return 0
		}
	}
	return setters[p.cmd.Name]
}

// set writes the value if the key has a version, or in any case if that is zero.
func (m *mergedSet) set(args [][]byte, v session.Version) {
	req := session.Request{Kind: session.Run, ID: m.part.req.ID, Commands: [][][]byte{args}}
	if v != (session.Version{}) {
		req.IfMatch = []session.Version{v}
	}
	m.do(req)
}

func (m *mergedSet) do(req session.Request) {
	m.operation = &operation{s: m.part.s, req: req, to: m}
	m.start()
}

// maxMerges is how often a value is merged when others change the key all the time.
const maxMerges = 20

// ended takes the answer to a step.
func (m *mergedSet) ended() {
	r, s := m.resp, m.part.s
	switch {
	case m.req.Kind == session.Get && r.Status == session.OK:
		m.compare(func() { m.merge(r) })
		return
	case m.req.Kind == session.Get && r.Status == session.NotFound:
		m.set(m.part.args, session.Version{}) // it was deleted since; Redis sets it, too
		return
	case r.Status == session.VersionMismatch:
		m.do(session.Request{Kind: session.Get, ID: m.part.req.ID})
		return
	}
	if m.merges {
		s.merged.Add(1)
	}
	m.part.resp, m.part.merged = r, m.merges
	m.part.to.ended()
}

// merge writes the value again, with what others have changed.
func (m *mergedSet) merge(r *session.Response) {
	current, value := r.Record.Attr(command.StringField), m.part.args[m.value]
	if current != nil {
		if merged, ok := merge.Values(m.base.value, current.Value, value); ok && m.tries < maxMerges {
			m.tries++
			m.merges = m.merges || !bytes.Equal(merged, value)
			args := slices.Clone(m.part.args)
			args[m.value] = merged
			m.set(args, r.Version)
			return
		}
	}
	m.part.s.overwritten.Add(1)
	m.set(m.part.args, session.Version{})
}

// resume has the connection reply if that was the last step.
func (m *mergedSet) resume() { m.part.to.(*call).resume() }

func (m *mergedSet) abort() { m.part.abort() }

// countOverwritten counts a write that has replaced a newer version than the client has read.
func (p *part) countOverwritten() {
	if p.read != 0 && !p.s.o.Merge && p.resp.Status == session.OK && p.resp.Version.Ver > p.read+1 {
		p.s.overwritten.Add(1)
	}
}
