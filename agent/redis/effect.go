package redis

import (
	"slices"
	"strings"
	"time"

	"github.com/rondel-project/rondel/agent/redis/command"
	"github.com/rondel-project/rondel/agent/redis/merge"
	"github.com/rondel-project/rondel/agent/redis/merge/history"
	"github.com/rondel-project/rondel/agent/store/session"
)

func effectOf(cmd *command.Command, args [][]byte) history.Effect {
	if cmd == nil {
		return history.Edits
	}
	switch cmd.Name {
	case "expire", "pexpire", "expireat", "pexpireat", "persist":
		return history.Touches
	case "del", "unlink":
		return history.Deletes
	case "get", "mget", "getex":
		return history.Fetches
	case "set", "mset", "setex", "psetex", "getset":
		if !hasOption(cmd, args, "NX") {
			return history.Replaces
		}
	}
	return history.Edits
}

// hasOption reports whether the command is SET with an option.
func hasOption(cmd *command.Command, args [][]byte, option string) bool {
	return cmd.Name == "set" && slices.ContainsFunc(args[3:], func(a []byte) bool { return command.IsWord(a, option) })
}

// fetchesValue reports whether a command that only reads returns a whole string, which a merge may need later.
func fetchesValue(cmd *command.Command) bool { return cmd.Name == "get" || cmd.Name == "mget" }

// rememberOtherRead is rememberRead for the other commands.
func (c *Conn) rememberOtherRead(id session.ID, cmd *command.Command, exists bool) {
	c.s.countLookup(exists)
	// The application may write the key anew because it is missing, or has read it in another way.
	if c.s.o.Merge && (!exists || cmd.Name != "exists" && !strings.HasSuffix(cmd.Name, "ttl")) {
		c.s.reads.End(c.id, id, history.Edits)
	}
}

// rememberRead notes what a command that only reads tells the client of a key.
func (c *Conn) rememberRead(id session.ID, cmd *command.Command, rec *session.Record, key command.Key, now time.Time) {
	if !fetchesValue(cmd) {
		c.rememberOtherRead(id, cmd, key.Type != command.None)
		return
	}
	c.s.countLookup(key.Type != command.None)
	var version session.Version
	if key.Type != command.None {
		version = rec.Version()
	}
	c.s.losses.Read(c.id, id, uint32(version.Ver))
	if !c.s.o.Merge {
		return
	}
	x := &history.Read{ID: id, Conn: c.id, Version: version, At: now, NoBase: true, Missing: key.Type == command.None}
	if value, _ := key.Fields.Get(command.StringField); key.Type == command.String && len(value) <= merge.MaxBytes {
		x.Value, x.NoBase = value, false
	}
	if key.Left != command.NoEnd {
		x.Expires = now.Add(key.Left)
	}
	c.s.reads.Add(x)
}

// remember notes what the part has done to its key, and counts the changes of others that it has lost.
func (p *part) remember() {
	if p.req.Kind == session.Get {
		return
	}
	s, conn, id := p.s, p.to.(*call).conn.id, p.req.ID
	if p.req.Reach == session.SeveralKeys { // its response has no versions
		for i := 0; s.o.Merge && i < len(p.req.Commands); i++ {
			s.reads.End(history.AllConns, id.Sibling(string(p.req.Commands[i][1])), history.Edits)
		}
		return
	}
	e := effectOf(p.cmd, p.args)
	if len(p.req.Commands) > 1 {
		for _, args := range p.req.Commands {
			e = max(e, effectOf(command.Lookup(args[0]), args))
		}
	}
	if s.o.Merge {
		if len(p.req.Commands) > 1 || p.newValue() == 0 && e == history.Replaces {
			s.reads.End(conn, id, history.Edits) // its reply may have the value
		}
		s.reads.End(conn, id, e)
	}
	if p.resp.Status != session.OK {
		return
	}
	var lost, earlier bool
	switch version := uint32(p.resp.Version.Ver); {
	case e == history.Fetches:
		s.losses.Read(conn, id, version)
	case e == history.Touches, version == 0:
		earlier = s.losses.Touch(conn, id)
	default:
		lost, earlier = s.losses.Write(conn, id, version, p.verdict.merged, p.verdict.lost)
	}
	if p.verdict.lost || lost && e == history.Replaces && !p.verdict.certain && len(p.req.IfMatch) == 0 {
		s.overwritten.Add(1)
	}
	if earlier && (e == history.Touches || e == history.Replaces) {
		s.overwritten.Add(1)
	}
	if p.verdict.merged {
		s.merged.Add(1)
	}
}
