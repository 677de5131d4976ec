package redis

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/rondel-project/rondel/agent/redis/command"
	"github.com/rondel-project/rondel/agent/redis/rejected"
	"github.com/rondel-project/rondel/agent/redis/resp"
	"github.com/rondel-project/rondel/agent/store/replicate/engine"
	"github.com/rondel-project/rondel/agent/store/session"
)

// mode is what clients look for before they ask for the members.
func (s *Server) mode() string {
	if s.o.Cluster {
		return "cluster"
	}
	return "standalone"
}

// counters are the numbers of INFO that CONFIG RESETSTAT resets.
type counters struct{ received, refused, commands, hits, misses, expired, evicted, rejected, overwritten, merged uint64 }

// countLookup counts a command that has read a key.
func (s *Server) countLookup(found bool) {
	if found {
		s.hits.Add(1)
	} else {
		s.misses.Add(1)
	}
}

func (s *Server) counters(f *engine.Figures) counters {
	n := counters{
		received: s.received.Load(), refused: s.refused.Load(), commands: s.commands.Load(), hits: s.hits.Load(), misses: s.misses.Load(),
		expired: f.Expired, evicted: f.Evicted, overwritten: s.overwritten.Load(), merged: s.merged.Load(),
	}
	for _, count := range s.rejected.Counts() {
		n.rejected += count
	}
	return n
}

func policy(f *engine.Figures) string {
	if f.Limits.NoEviction {
		return "noeviction"
	}
	return "allkeys-lru"
}

// runInfo replies with what clients and tools look for. They wait while loading is not 0.
func runInfo(c *Conn, args [][]byte) {
	s, reset := c.s, c.s.reset.Load()
	f, table := s.o.Sessions.Figures(), s.o.Sessions.View().Table
	n := s.counters(&f)
	named := func(name string) bool {
		return slices.ContainsFunc(args[1:], func(a []byte) bool { return command.IsWord(a, name) })
	}
	all := len(args) == 1 || named("all") || named("everything") || named("default")
	var sections []string
	section := func(name, format string, values ...any) {
		if all || named(name) {
			sections = append(sections, fmt.Sprintf("# "+name+"\r\n"+strings.ReplaceAll(format, " ", "\r\n")+"\r\n", values...))
		}
	}
	section("Server", "redis_version:%s redis_mode:%s server_name:rondel run_id:%x uptime_in_seconds:%d rondel_member:%s",
		serverVersion, s.mode(), s.o.Boot[:], int(time.Since(s.started).Seconds()), s.o.Self)
	section("Clients", "connected_clients:%d maxclients:%d blocked_clients:0", s.Connections(), s.limit.Load())
	section("Memory", "used_memory:%d used_memory_human:%.2fM maxmemory:%d maxmemory_policy:%s", f.Memory, float64(f.Memory)/(1<<20), f.Limits.MaxMemory, policy(&f))
	section("Persistence", "loading:0")
	section("Stats", "total_connections_received:%d total_commands_processed:%d rejected_connections:%d expired_keys:%d evicted_keys:%d keyspace_hits:%d keyspace_misses:%d "+
		"rondel_rejected_commands:%d rondel_overwritten_writes:%d rondel_merged_writes:%d",
		n.received-reset.received, n.commands-reset.commands, n.refused-reset.refused, n.expired-reset.expired, n.evicted-reset.evicted, n.hits-reset.hits, n.misses-reset.misses,
		n.rejected-reset.rejected, n.overwritten-reset.overwritten, n.merged-reset.merged)
	// An agent in a partition lacks the other side's writes.
	partial := 0
	if f.Detached && !s.o.ExternalStore || !table.ShowsAll(false) {
		partial = 1
	}
	// Clients would try to connect to slaves, and to read from them.
	section("Replication", "role:master connected_slaves:0 rondel_replicas:%d rondel_lineage:%s rondel_partial:%d", s.replicas(nil), s.lineage.Of(table), partial)
	enabled := 0
	if s.o.Cluster {
		enabled = 1
	}
	section("Cluster", "cluster_enabled:%d", enabled)
	reply := func(out []byte) []byte { return resp.AppendVerbatim(out, strings.Join(sections, "\r\n")) }
	holdsAll := (all || named("keyspace")) && s.holdsAll()
	if holdsAll {
		sections = append(sections, keyspace(&f.Pools))
	}
	// Many clients send a plain INFO when they connect, so other members are asked only for a section that is named.
	countsKeys, asksDrops := named("keyspace") && !holdsAll, named("drops")
	if !countsKeys && !asksDrops {
		c.add(reply)
		return
	}
	c.later(func(ctx context.Context) func([]byte) []byte {
		if countsKeys {
			pools, err := s.countKeys(ctx)
			if err != nil {
				return replyError("LOADING " + err.Error())
			}
			sections = append(sections, keyspace(&pools))
		}
		if asksDrops {
			sections = append(sections, "# Drops\r\nrondel_drops:"+s.o.Sessions.Drops(ctx)+"\r\n")
		}
		return reply
	})
}

// holdsAll reports whether this member has a copy of every key.
func (s *Server) holdsAll() bool {
	v := s.o.Sessions.View()
	for h := range v.Table.Slots {
		if !v.Table.Slots[h].InSyncHas(v.Self) {
			return false
		}
	}
	return !s.o.ExternalStore
}

func (s *Server) countKeys(ctx context.Context) (pools [session.Pools]session.Usage, err error) {
	err = s.eachKey(ctx, session.Filter{Prefix: session.KeyPrefix}, func(x session.Summary) error {
		u := &pools[x.ID.Pool()]
		if u.Count++; x.NoExpiry {
			u.NoExpiry++
		}
		return nil
	})
	return pools, err
}

func keyspace(pools *[session.Pools]session.Usage) string {
	text := "# Keyspace\r\n"
	for db, u := range pools[:session.Databases] {
		if u.Count > 0 {
			text += fmt.Sprintf("db%d:keys=%d,expires=%d,avg_ttl=0\r\n", db, u.Count, u.Count-u.NoExpiry)
		}
	}
	return text
}

// runLog replies to commands that list events, of which there are none.
func runLog(c *Conn, _ [][]byte) {
	c.add(func(out []byte) []byte { return resp.AppendArray(out, 0) })
}

// fixedSettings returns the settings of Redis that follow from the agent's configuration.
func (s *Server) fixedSettings() map[string]string {
	f, appendOnly := s.o.Sessions.Figures(), "no"
	if s.o.Sessions.View().Table.Settings.Disk {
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
		c.refuse(fmt.Sprintf("ERR the patterns of CONFIG GET can have %d bytes", maxPatterns))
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
		c.ok()
	case name == "rewrite":
		c.reject(args, rejected.Setting, "ERR The server is running without a config file")
	default:
		rejectSub(c, args)
	}
}
