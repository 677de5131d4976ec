package machines

import (
	"bytes"
	"encoding/base64"
	"fmt"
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

func on(h *lan.Host, command string) agents.Program {
	return h.Program(agents.Program{Path: program, Args: []string{command}})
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

func TestNetwork_wrongSecret(t *testing.T) {
	t.Parallel()
	hosts := threeHosts(t)
	startOn(t, hosts, "aab")
	allName(t, hosts[:1], 1, "web1 rejects the agent at 10.0.0.13: it has another secret")
	says(t, on(hosts[0], "doctor"), 1, "10.0.0.13: it has another secret")
	allName(t, hosts[2:], 1, "web3 cannot join the agent at 10.0.0.11:8701: it has another secret")
	says(t, on(hosts[2], "doctor"), 1, "web3 and the agent to join at 10.0.0.11:8701 have different secrets")
}
