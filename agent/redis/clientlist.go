package redis

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/rondel-project/rondel/agent/redis/command"
	"github.com/rondel-project/rondel/agent/redis/resp"
)

// visible is what other connections may read of one, for CLIENT LIST.
type visible struct {
	to          string // the address that the client has connected to
	shown       atomic.Pointer[shownClient]
	lastCommand atomic.Pointer[string]
	lastActive  atomic.Int64 // a time.Duration since it was opened
}

// shownClient is what only local commands change: the client's names, and a copy of its state. It is immutable.
type shownClient struct {
	name, library, libraryVersion string
	version, db                   int
	channels, patterns            int
	inTransaction                 bool
}

// All connections share these until they have something of their own to show.
var (
	newClient = shownClient{version: 2}
	noCommand = "NULL"
)

// show must be called after each local command.
func (c *Conn) show() {
	now := *c.shown.Load()
	now.version, now.db, now.inTransaction = c.version, c.db, c.transaction != nil
	now.channels, now.patterns = 0, 0
	if c.messages != nil {
		now.channels, now.patterns = len(c.messages.names)-c.messages.patterns, c.messages.patterns
	}
	c.showAs(now)
}

func (c *Conn) showAs(now shownClient) {
	if *c.shown.Load() != now {
		c.shown.Store(new(now))
	}
}

// kind returns the type of the client, as CLIENT LIST selects it.
func (x *shownClient) kind() string {
	if x.channels+x.patterns > 0 {
		return "pubsub"
	}
	return "normal"
}

// appendLine describes the connection. Clients parse all of Redis's fields, so those of its buffers are there too.
func (c *Conn) appendLine(b []byte) []byte {
	x, age := c.shown.Load(), time.Since(c.opened)
	flags, queued := "N", -1
	switch {
	case x.inTransaction:
		flags, queued = "x", 0
	case x.kind() == "pubsub":
		flags = "P"
	}
	return fmt.Appendf(b, "id=%d addr=%s laddr=%s fd=%d name=%s age=%d idle=%d flags=%s db=%d sub=%d psub=%d ssub=0 multi=%d qbuf=0 qbuf-free=0 argv-mem=0 "+
		"multi-mem=0 rbs=0 rbp=0 obl=0 oll=0 omem=0 tot-mem=0 events=r cmd=%s user=default redir=-1 resp=%d lib-name=%s lib-ver=%s\n",
		c.id, c.address(), c.to, c.fd, x.name, age/time.Second, (age-time.Duration(c.lastActive.Load()))/time.Second, flags, x.db, x.channels, x.patterns, queued,
		strings.TrimPrefix(*c.lastCommand.Load(), "script|"), x.version, x.library, x.libraryVersion)
}

// address returns the client's address as Redis writes it.
func (c *Conn) address() string {
	if c.from == "unix:"+c.s.o.Socket {
		return c.to
	}
	return c.from
}

// listClients is CLIENT LIST. It lists the clients of this agent.
func (c *Conn) listClients(options [][]byte) {
	selects := func(*Conn) bool { return true }
	switch {
	case len(options) == 0:
	case len(options) == 2 && command.IsWord(options[0], "TYPE"):
		kind := lower(options[1])
		if !slices.Contains([]string{"normal", "pubsub", "master", "replica", "slave"}, kind) {
			c.refuse(fmt.Sprintf("ERR Unknown client type '%.128s'", options[1]))
			return
		}
		selects = func(o *Conn) bool { return o.shown.Load().kind() == kind }
	case len(options) > 1 && command.IsWord(options[0], "ID"):
		ids := map[int64]bool{}
		for _, text := range options[1:] {
			id, err := strconv.ParseInt(string(text), 10, 64)
			if ids[id] = true; err != nil {
				c.refuse("ERR Invalid client ID")
				return
			}
		}
		selects = func(o *Conn) bool { return ids[o.id] }
	default:
		c.refuse("ERR syntax error")
		return
	}
	c.lastCommand.Store(new("client|list"))
	c.laterCall(func(_ context.Context, x *call) func([]byte) []byte {
		var lines []byte
		for _, o := range c.s.clients() {
			if selects(o) {
				lines = o.appendLine(lines)
			}
		}
		x.hold(len(lines))
		return func(out []byte) []byte { return resp.AppendBulk(out, lines) }
	})
}

// clients returns the connections, the oldest first.
func (s *Server) clients() []*Conn {
	s.mu.Lock()
	all := slices.Collect(maps.Keys(s.conns))
	s.mu.Unlock()
	slices.SortFunc(all, func(a, b *Conn) int { return cmp.Compare(a.id, b.id) })
	return all
}
