package redis

import (
	"fmt"
	"maps"
	"slices"

	"github.com/rondel-project/rondel/agent/redis/command"
	"github.com/rondel-project/rondel/agent/redis/rejected"
	"github.com/rondel-project/rondel/agent/redis/resp"
	"github.com/rondel-project/rondel/agent/store/session"
)

// fixedSettings returns the settings of Redis that follow from the agent's configuration.
func (s *Server) fixedSettings() map[string]string {
	f, appendOnly := s.o.Sessions.Figures(), "no"
	if s.o.Sessions.View().Table.Settings.HasLogs() {
		appendOnly = "yes"
	}
	return map[string]string{
		"appendonly": appendOnly, "databases": fmt.Sprint(session.Databases), "maxclients": fmt.Sprint(s.limit.Load()),
		"maxmemory": fmt.Sprint(f.Limits.MaxMemory), "maxmemory-policy": policy(&f),
		"replica-read-only": "yes", "save": "", "slave-read-only": "yes", "timeout": "0",
	}
}

// maxPatterns is more than the names of all of Redis's settings have.
const maxPatterns = 8 << 10

func runConfig(c *Conn, args [][]byte) {
	switch name := lower(args[1]); {
	case name == "get" && size(args[2:])+len(args) > maxPatterns:
		c.reject(args, rejected.TooLong, fmt.Sprintf("ERR the patterns of CONFIG GET can have %d bytes", maxPatterns))
	case name == "get" && len(args) > 2:
		found := c.s.settings.Get(args[2:])
		c.add(func(out []byte) []byte {
			out = resp.AppendMap(out, len(found))
			for _, name := range slices.Sorted(maps.Keys(found)) {
				out = resp.AppendBulk(resp.AppendBulk(out, name), found[name])
			}
			return out
		})
	case name == "set" && len(args) > 2 && len(args)%2 == 0:
		if err := c.s.settings.Set(args[2:]); err != nil {
			c.reject(args, rejected.Setting, "ERR "+err.Error())
		} else {
			c.ok()
		}
	case name == "get", name == "set":
		c.refuse(command.WrongNumber("config|" + name))
	case name == "resetstat":
		f := c.s.o.Sessions.Figures()
		n := c.s.counters(&f)
		c.s.reset.Store(&n)
		c.s.errors.reset()
		c.ok()
	}
}
