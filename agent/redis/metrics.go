package redis

import (
	"maps"
	"strconv"

	"github.com/rondel-project/rondel/agent/internal/membudget"
	"github.com/rondel-project/rondel/agent/telemetry"
)

// AddStats adds what `rondel info` shows of Redis clients, unless the agent has no port for them.
func (s *Server) AddStats(stats map[string]map[string]string) {
	if s == nil {
		return
	}
	stats["redis"] = map[string]string{
		"address": s.o.Address, "connections": strconv.Itoa(s.Connections()), "commands": strconv.FormatUint(s.commands.Load(), 10),
		"repeated": strconv.FormatUint(s.repeated.Load(), 10), "merged": strconv.FormatUint(s.merged.Load(), 10),
		"overwritten": strconv.FormatUint(s.overwritten.Load(), 10),
	}
}

// AddMetrics adds what the server counts.
func (s *Server) AddMetrics(to *telemetry.Sources) {
	if s == nil {
		return
	}
	to.RedisConnections = s.Connections
	to.RedisRejected = func() map[[2]string]uint64 {
		out := map[[2]string]uint64{}
		for k, n := range s.rejected.Counts() {
			out[[2]string{k.Command, k.Prefix}] += n
		}
		return out
	}
	to.RedisCommands, to.RedisRepeated = s.commands.Load, s.repeated.Load
	to.RedisMerged, to.RedisOverwritten = s.merged.Load, s.overwritten.Load
}

// AddLimits adds how many clients were turned away or closed.
func (s *Server) AddLimits(to membudget.Reached) {
	if s != nil {
		to[membudget.RedisConnectionsLimit], to[membudget.RedisMemoryLimit] = s.refused.Load(), s.hoarders.Load()
	}
}

// AddWarnings adds how often commands and logins were rejected, by a description of their kind.
func (s *Server) AddWarnings(counts map[string]uint64) {
	if s == nil {
		return
	}
	for k, n := range s.rejected.Summary() {
		counts[k.String()] = n
	}
	maps.Copy(counts, s.rejected.Logins())
}
