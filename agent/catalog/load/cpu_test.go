package load

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"
)

// In each second the machine is 10% busy, and a group uses the CPU time that follows N in its file.
func TestOwnTimes_areThoseOfTheLowestLimit(t *testing.T) {
	t.Parallel()
	const second = "usage_usec N000000\nuser_usec 1\n"
	for name, c := range map[string]struct {
		own   string
		files map[string]string
		want  float64
	}{
		"no quota":              {"0::/", map[string]string{"cpu.max": "max 100000", "cpuset.cpus.effective": "0-7", "cpu.stat": second}, 0.1},
		"more than the machine": {"0::/", map[string]string{"cpu.max": "900000 100000", "cpu.stat": second}, 0.1},
		"version 2":             {"0::/", map[string]string{"cpu.max": "200000 100000\n", "cpu.stat": second}, 0.5},
		"burst":                 {"0::/", map[string]string{"cpu.max": "50000 100000", "cpu.stat": second}, 1},
		"the parent's quota":    {"0::/pod/a", map[string]string{"pod/cpu.max": "200000 100000", "pod/cpu.stat": second, "pod/a/cpu.max": "max 100000", "pod/a/cpu.stat": "usage_usec N"}, 0.5},
		"CPU set":               {"0::/", map[string]string{"cpuset.cpus.effective": "0-2,5\n", "cpu.stat": second}, 0.25},
		"version 1, container":  {"3:cpu,cpuacct:/docker/1\n0::/", map[string]string{"cpu,cpuacct/cpu.cfs_quota_us": "200000", "cpu,cpuacct/cpu.cfs_period_us": "100000", "cpu,cpuacct/cpuacct.usage": "N000000000"}, 0.5},
		"version 1, apart":      {"2:cpuacct:/a\n1:cpu:/a", map[string]string{"cpu/a/cpu.cfs_quota_us": "400000", "cpu/a/cpu.cfs_period_us": "100000", "cpuacct/a/cpuacct.usage": "N000000000"}, 0.25},
		"version 1, no quota":   {"2:cpuacct:/\n1:cpu:/", map[string]string{"cpu/cpu.cfs_quota_us": "-1", "cpu/cpu.cfs_period_us": "100000", "cpuacct/cpuacct.usage": "N000000000"}, 0.1},
	} {
		var n int
		times := groupTimes{
			root: t.TempDir(), cpus: 8, now: func() time.Time { return time.Unix(int64(n), 0) },
			machine: func(context.Context) (float64, float64, error) { return float64(n), float64(9 * n), nil },
		}
		c.files["../../../proc/self/cgroup"] = c.own
		var busy, idle float64
		for n = 1; n <= 2; n++ {
			for file, text := range c.files {
				path := filepath.Join(times.root, "sys/fs/cgroup", file)
				if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(strings.ReplaceAll(text, "N", strconv.Itoa(n))), 0o600)); err != nil {
					t.Fatal(err)
				}
			}
			busy, idle, _ = times.read(t.Context())
		}
		if got := busy / (busy + idle); got != c.want {
			t.Errorf("%s: the load is %v, want %v", name, got, c.want)
		}
	}
}
