//go:build floods

package floods

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"testing"

	"github.com/rondel-project/rondel/internal/agents"
	"github.com/rondel-project/rondel/internal/needtest"
)

const groupMemory = 256 << 20

// confine has an agent start in a control group of its own, without swap.
func confine(t *testing.T, a *agents.Agent) {
	t.Helper()
	parent, limits := "/sys/fs/cgroup", map[string]int{"memory.max": groupMemory, "memory.swap.max": 0}
	own, err := os.ReadFile("/proc/self/cgroup")
	must(t, err)
	if version1 := regexp.MustCompile(`:memory:(.*)`).FindSubmatch(own); version1 != nil {
		parent, limits = "/sys/fs/cgroup/memory"+string(version1[1]), map[string]int{"memory.limit_in_bytes": groupMemory, "memory.swappiness": 0}
	}
	dir, err := os.MkdirTemp(parent, "rondel-")
	if err != nil {
		needtest.Missing(t, "control groups", "sudo make test-floods; in a container, with --privileged")
	}
	t.Cleanup(func() {
		a.Close()
		must(t, os.Remove(dir))
	})
	for name, value := range limits {
		must(t, os.WriteFile(filepath.Join(dir, name), []byte(strconv.Itoa(value)), 0))
	}
	a.Args = append([]string{"-c", `echo $$ >"$0/cgroup.procs" && exec "$@"`, dir, a.Path}, a.Args...)
	a.Path = "sh"
}

// statusOf returns a size in /proc/PID/status in MiB, or 0 if the agent has ended.
func statusOf(a *agents.Agent, name string) int {
	status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", a.Run.Pid))
	found := regexp.MustCompile(name + `:\s*(\d+) kB`).FindSubmatch(status)
	if found == nil {
		return 0
	}
	kib, _ := strconv.Atoi(string(found[1])) // they are digits
	return kib >> 10
}
