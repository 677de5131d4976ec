package machines

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/rondel-project/rondel/internal/agents"
	"github.com/rondel-project/rondel/internal/lan"
	"github.com/rondel-project/rondel/internal/needtest"
)

// dropTCP is a routing rule that drops what a host responds at the port between agents.
const dropTCP = " ipproto tcp sport 8702 blackhole"

func threeHosts(t *testing.T) []*lan.Host {
	t.Helper()
	needtest.Namespaces(t)
	l, err := lan.New(3)
	must(t, err)
	t.Cleanup(func() { must(t, l.Close()) })
	return l.Hosts
}

// startOn starts web1, web2 and web3. Each byte of secrets stands for the secret of one.
func startOn(t *testing.T, hosts []*lan.Host, secrets string) {
	t.Helper()
	dir := t.TempDir()
	for i, h := range hosts {
		name := fmt.Sprint("web", i+1)
		a := &agents.Agent{Program: h.Program(agents.Program{
			Name: name, Path: program, Log: filepath.Join(dir, name+".log"),
			Args: []string{"agent", "-node=" + name, "-data-dir=" + filepath.Join(dir, name), "-bind=" + h.Addr, "-bootstrap-expect=3", "-retry-join=" + hosts[0].Addr},
			Env:  []string{"RONDEL_SECRET=" + base64.StdEncoding.EncodeToString(bytes.Repeat([]byte{secrets[i]}, 32))},
		})}
		t.Cleanup(func() { finish(t, a) })
		must(t, a.Start())
	}
}

func on(h *lan.Host, args ...string) agents.Program {
	return h.Program(agents.Program{Path: program, Args: args})
}

func outputOf(t *testing.T, command agents.Program) (string, error) {
	cmd := exec.CommandContext(t.Context(), command.Path, command.Args...)
	cmd.Env = agents.Environment()
	out, err := cmd.Output()
	return string(bytes.TrimSpace(out)), err
}

// allName waits until health and top name a cause on each host.
func allName(t *testing.T, hosts []*lan.Host, code int, cause string) {
	t.Helper()
	for _, h := range hosts {
		says(t, on(h, "health"), code, cause)
		says(t, on(h, "top"), 0, cause)
	}
}

func TestNetwork_portBlockedFromTheStart(t *testing.T) {
	t.Parallel()
	hosts := threeHosts(t)
	for _, h := range hosts {
		must(t, h.IP("rule add"+dropTCP))
	}
	startOn(t, hosts, "aaa")
	allName(t, hosts, 1, "web2 cannot reach web1 at 10.0.0.11:8702 (TCP)")
	says(t, on(hosts[1], "doctor"), 1, "tcp           web2 cannot reach web1 at 10.0.0.11:8702 (TCP)")
	for _, h := range hosts {
		must(t, h.IP("rule delete"+dropTCP))
	}
	says(t, on(hosts[0], "health"), 0, "may be restarted")
}

// The leader has to step down first, and is then a blocked member like any other.
func TestNetwork_portBlockedAtTheLeader(t *testing.T) {
	t.Parallel()
	hosts := threeHosts(t)
	startOn(t, hosts, "aaa")
	ids := make([]string, len(hosts))
	for i, h := range hosts {
		says(t, on(h, "health"), 0, "may be restarted")
		until(t, "a session", func() (err error) {
			ids[i], err = outputOf(t, on(h, "session", "create", "user=lovelace"))
			return err
		})
	}
	serves := func(h *lan.Host) {
		says(t, on(h, "health", "-serving"), 0, "Healthy")
		says(t, on(h, "session", "create"), 0, "")
		for _, id := range ids {
			says(t, on(h, "session", "get", "--", id), 0, "lovelace")
		}
	}
	var n int
	until(t, "a leader", func() error {
		var c struct{ Leader string }
		out, err := outputOf(t, on(hosts[0], "operator", "raft", "list-peers", "-format=json"))
		if err = errors.Join(err, json.Unmarshal([]byte(out), &c)); err == nil {
			_, err = fmt.Sscanf(c.Leader, "web%d", &n)
		}
		return err
	})
	blocked := hosts[n-1]
	must(t, blocked.IP("rule add"+dropTCP))
	says(t, on(blocked, "health", "-serving"), 1, "does not respond to a test at "+blocked.Addr+":8702")
	for _, i := range []int{n % 3, (n + 1) % 3} {
		says(t, on(hosts[i], "health"), 1, fmt.Sprintf("web%d is sick, and the leader keeps it out of service", n))
		serves(hosts[i])
	}
	must(t, blocked.IP("rule delete"+dropTCP))
	serves(blocked)
}

func TestNetwork_wrongSecret(t *testing.T) {
	t.Parallel()
	hosts := threeHosts(t)
	startOn(t, hosts, "aab")
	allName(t, hosts[:1], 1, "web1 rejects the agent at 10.0.0.13: it has another secret")
	says(t, on(hosts[0], "doctor"), 1, "10.0.0.13: it has another secret")
	allName(t, hosts[2:], 1, "web3 cannot join the agent at 10.0.0.11:8701: it has another secret")
	says(t, on(hosts[2], "doctor"), 1, "web3 and the agent to join at 10.0.0.11:8701 have different secrets")
}
