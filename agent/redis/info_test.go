package redis

import (
	"fmt"
	"os"
	"path"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/rondel-project/rondel/agent/store/replicate/engine"
)

// leftOut has patterns for the sections and fields of Redis 7.0's INFO that have no true value here, by the reason.
var leftOut = map[string]string{
	"they describe how Redis was built and started": `redis_git_* redis_build_id monotonic_clock multiplexing_api atomicvar_api gcc_version
		process_supervised executable config_file`,
	"they describe Redis's main loop": `hz configured_hz lru_clock io_thread* expired_stale_perc expired_time_cap_reached_count expire_cycle_cpu_milliseconds
		*_eviction_exceeded_time lazyfree* used_cpu_*_main_thread clients_in_timeout_table unexpected_error_replies`,
	"they describe Redis's allocator and buffers": `allocator_* *active_defrag* mem_allocator mem_not_counted_for_evict mem_clients_* client_recent_max_*
		reply_buffer_* used_memory_overhead used_memory_startup used_memory_dataset* used_memory_peak_perc`,
	"the process also holds the proxy, so they would cause false alarms": `mem_fragmentation_* rss_overhead_*`,
	"Go's heap has no separate part for scripts":                         `used_memory_lua* used_memory_vm_* used_memory_scripts* number_of_cached_scripts`,
	"there are no snapshots, rewrites or child processes": `rdb_changes_since_last_save rdb_last_* rdb_current_* rdb_saves aof_rewrite* aof_last_* aof_current_*
		mem_aof_buffer current_cow_* current_fork_perc current_save_* module_fork_* used_cpu_*_children`,
	"agents replicate by their own protocol": `master_* second_repl_offset repl_backlog_* sync_* *_repl_*put_bytes *_repl_kbps mem_*replication_* mem_cluster_links
		cluster_connections slave_expires_tracked_keys`,
	"the commands are not supported":                `*_functions number_of_libraries tracking_* migrate_cached_sockets dump_payload_sanitizations`,
	"to count or time each would slow all commands": `Commandstats cmdstat_* Latencystats latency_percentiles_* total_reads_processed total_writes_processed`,
}

// infoOf returns the fields of a reply to INFO, and the section of each. A section is a field of its own.
func infoOf(text string) (values, sections map[string]string) {
	values, sections = map[string]string{}, map[string]string{}
	section := ""
	for line := range strings.Lines(text) {
		if name, ok := strings.CutPrefix(strings.TrimSpace(line), "# "); ok {
			section, sections[name] = name, name
		} else if name, value, ok := strings.Cut(strings.TrimSpace(line), ":"); ok {
			values[name], sections[name] = value, section
		}
	}
	return values, sections
}

func TestInfo_hasTheFieldsOfRedis(t *testing.T) {
	t.Parallel()
	_, addr := serve(t, &owner{})
	values, theirs := infoOf(dialControl(t).text("INFO everything"))
	_, ours := infoOf(dial(t, addr).text("INFO everything"))
	for name, section := range ours {
		if theirs[name] != section && !strings.HasPrefix(name, "rondel_") && name != "server_name" {
			t.Errorf("Redis has no %s in %s", name, section)
		}
	}
	var patterns []string
	for _, list := range leftOut {
		patterns = append(patterns, strings.Fields(list)...)
	}
	for name := range theirs {
		listed := slices.ContainsFunc(patterns, func(pattern string) bool { ok, _ := path.Match(pattern, name); return ok })
		isOurs := ours[name] != ""
		// Later versions have more fields.
		if isOurs && listed || !isOurs && !listed && strings.HasPrefix(values["redis_version"], "7.0.") {
			t.Errorf("%s: INFO has it: %t; it is listed as left out: %t", name, isOurs, listed)
		}
	}
}

func (p *peer) wantInfo(section string, want map[string]any) {
	p.t.Helper()
	got, _ := infoOf(p.text("INFO " + section))
	for name, value := range want {
		if got[name] != fmt.Sprint(value) {
			p.t.Errorf("%s is %q, want %v", name, got[name], value)
		}
	}
}

func TestInfo_countsBytesAndErrors(t *testing.T) {
	ports(t, func(t *testing.T, p port) {
		c := p.dial()
		c.send("NOSUCH\nCONFIG RESETSTAT\n")
		c.skip(2)
		c.send("CONFIG RESETSTAT\n") // alone, so that only its own reply follows the reset
		c.want("+OK\r\n")
		value := strings.Repeat("x", 200_000)
		commands := encode("SET", "a", value) + "GET a\nLLEN a\nEXEC\nSELECT 99\n"
		replies := "+OK\r\n$200000\r\n" + value + "\r\n-WRONGTYPE Operation against a key holding the wrong kind of value\r\n" +
			"-ERR EXEC without MULTI\r\n-ERR DB index is out of range\r\n"
		c.send(commands)
		c.want(replies)
		c.wantInfo("stats errorstats", map[string]any{
			"total_net_input_bytes": len(commands + "INFO stats errorstats\n"), "total_net_output_bytes": len("+OK\r\n" + replies),
			"total_error_replies": 3, "errorstat_ERR": "count=2", "errorstat_WRONGTYPE": "count=1",
		})
	})
}

func TestInfo_describesTheProcessAndItsClients(t *testing.T) {
	t.Parallel()
	_, addr := serve(t, &owner{}, withHub, func(o *Options) { o.Address = "[::1]:8703" })
	c, subscriber := dial(t, addr), dial(t, addr)
	subscriber.send("SUBSCRIBE a b\nPSUBSCRIBE c*\n")
	subscriber.skip(18)
	c.wantInfo("", map[string]any{"process_id": os.Getpid(), "tcp_port": 8703, "uptime_in_days": 0, "pubsub_channels": 2, "pubsub_patterns": 1, "aof_enabled": 0})
	c.send("SLOWLOG LEN\nSLOWLOG RESET\nSLOWLOG GET 1\nLATENCY RESET\n")
	c.want(":0\r\n+OK\r\n*0\r\n:0\r\n")
	for _, name := range []string{"used_memory_rss", "total_system_memory", "used_cpu_user", "instantaneous_ops_per_sec", "instantaneous_input_kbps", "instantaneous_output_kbps"} {
		await(t, func() bool {
			values, _ := infoOf(c.text("INFO"))
			n, err := strconv.ParseFloat(values[name], 64)
			must(t, err)
			return n > 0
		})
	}
}

func TestInfo_keepsThePeakOfMemory(t *testing.T) {
	t.Parallel()
	s, _ := serve(t, &owner{})
	s.notePeak(3 << 29)
	i := info{s: s, f: &engine.Figures{Memory: 1000}}
	i.memory()
	if got, _ := infoOf(string(i.text)); got["used_memory_human"] != "1000B" || got["used_memory_peak_human"] != "1.50G" {
		t.Errorf("%s", i.text)
	}
}

// A monitor would take a missing section for empty databases. Clients that connect must not make the members list their keys.
func TestInfo_allCountsTheKeysOfOtherMembers(t *testing.T) {
	t.Parallel()
	_, addr := serve(t, externalStore())
	c := dial(t, addr)
	for command, want := range map[string]bool{"INFO": false, "INFO default": false, "INFO ALL": true, "INFO everything": true} {
		if got := strings.Contains(c.text(command), "# Keyspace"); got != want {
			t.Errorf("%s has the section Keyspace: %t", command, got)
		}
	}
}

func TestErrorCounts_areBounded(t *testing.T) {
	t.Parallel()
	var e errorCounts
	for _, reply := range []string{"-\r\n", "- a\r\n", "-user:1 is unknown\r\n", "-" + strings.Repeat("A", 40) + " b\r\n", "+OK\r\n", ""} {
		e.count([]byte(reply))
	}
	for i := range 400 {
		e.count(fmt.Appendf(nil, "-%c%c x\r\n", 'A'+i%20, 'A'+i/20))
	}
	if total, byCode := e.counts(); total != 404 || len(byCode) != maxErrorCodes || byCode["ERR"] != 4 {
		t.Errorf("%d errors: %v", total, byCode)
	}
}
