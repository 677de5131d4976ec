package redis

import (
	"slices"
	"strings"
	"time"

	"github.com/rondel-project/rondel/agent/redis/command"
	"github.com/rondel-project/rondel/agent/redis/merge"
	"github.com/rondel-project/rondel/agent/session"
)

// effect is what a command at a key's owner means for requests that read the value and write it back.
// A transaction has the greatest effect of its commands.
type effect int

const (
	touches  effect = iota // It changes only the expiry, as a request does that has changed nothing.
	deletes                // It deletes the key.
	edits                  // It may change or reveal the value in some other way.
	fetches                // It returns the value.
	replaces               // It replaces the value.
)

func effectOf(cmd *command.Command, args [][]byte) effect {
	if cmd == nil {
		return edits
	}
	switch cmd.Name {
	case "expire", "pexpire", "expireat", "pexpireat", "persist":
		return touches
	case "del", "unlink":
		return deletes
	case "get", "mget", "getex":
		return fetches
	case "set", "mset", "setex", "psetex", "getset":
		if !hasOption(cmd, args, "NX") {
			return replaces
		}
	}
	return edits
}

// hasOption reports whether the command is SET with an option.
func hasOption(cmd *command.Command, args [][]byte, option string) bool {
	return cmd.Name == "set" && slices.ContainsFunc(args[3:], func(a []byte) bool { return command.IsWord(a, option) })
}

// isPHPSession reports whether the key has the default prefix of phpredis's session handler, which keeps
// one connection from a request's read to its write.
func isPHPSession(id session.ID) bool { return strings.Contains(string(id), ":PHPREDIS_SESSION:") }

// isDjangoSession reports whether the key belongs to Django's session engine "cache", which reads a
// session a second time before it writes, and ignores that value.
func isDjangoSession(id session.ID) bool {
	_, rest, ok := strings.Cut(string(id), "django.contrib.sessions.cache")
	return ok && !strings.HasPrefix(rest, "d_db")
}

// rememberRead notes what a command that only reads tells the client of a key.
func (c *Conn) rememberRead(id session.ID, cmd *command.Command, rec *session.Record, key command.Key, now time.Time) {
	if cmd.Name != "get" && cmd.Name != "mget" {
		// The application may write the key anew because it is missing, or has read it in another way.
		if c.s.o.Merge && (key.Type == command.None || cmd.Name != "exists" && !strings.HasSuffix(cmd.Name, "ttl")) {
			c.s.reads.end(c.id, id, edits)
		}
		return
	}
	var version session.Version
	if key.Type != command.None {
		version = rec.Version()
	}
	c.s.losses.read(c.id, id, uint32(version.Ver))
	if !c.s.o.Merge {
		return
	}
	x := &read{id: id, conn: c.id, version: version, at: now, noBase: true, missing: key.Type == command.None}
	if value, _ := key.Fields.Get(command.StringField); key.Type == command.String && len(value) <= merge.MaxBytes {
		x.value, x.noBase = value, false
	}
	if key.Left != command.NoEnd {
		x.expires = now.Add(key.Left)
	}
	c.s.reads.add(x)
}

// remember notes what the part has done to its key, and counts the changes of others that it has lost.
func (p *part) remember() {
	if p.req.Kind == session.Get {
		return
	}
	s, conn, id := p.s, p.to.(*call).conn.id, p.req.ID
	e := effectOf(p.cmd, p.args)
	if len(p.req.Commands) > 1 {
		for _, args := range p.req.Commands {
			e = max(e, effectOf(command.Lookup(args[0]), args))
		}
	}
	if s.o.Merge {
		if len(p.req.Commands) > 1 || p.newValue() == 0 && e == replaces {
			s.reads.end(conn, id, edits) // its reply may have the value
		}
		s.reads.end(conn, id, e)
	}
	if p.resp.Status != session.OK {
		return
	}
	var lost, earlier bool
	switch version := uint32(p.resp.Version.Ver); {
	case e == fetches:
		s.losses.read(conn, id, version)
	case e == touches, version == 0:
		earlier = s.losses.touch(conn, id)
	default:
		lost, earlier = s.losses.write(conn, id, version, p.verdict)
	}
	if p.verdict.lost || lost && e == replaces && !p.verdict.certain && len(p.req.IfMatch) == 0 {
		s.overwritten.Add(1)
	}
	if earlier && (e == touches || e == replaces) {
		s.overwritten.Add(1)
	}
	if p.verdict.merged {
		s.merged.Add(1)
	}
}
