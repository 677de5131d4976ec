package lan

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"runtime"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/rondel-project/rondel/internal/agents"
)

// LAN is a switch with the networks 10.0.0.0/24 and fd00::/64.
type LAN struct {
	Hosts []*Host
	// Switch has the bridge br0 with a port for each host, and the empty bridge br1 for partitions.
	Switch *Host
}

// Host is a network namespace. Its interface is eth0.
type Host struct {
	Namespace string
	Addr      string // 10.0.0.11 for the first; its IPv6 address is fd00::11
	Port      string // its interface at the switch
}

// New creates n hosts.
func New(n int) (*LAN, error) {
	name := "rondel-" + rand.Text()[:8]
	l := &LAN{Switch: &Host{Namespace: name}}
	if err := ip(nil, "netns add "+name); err != nil {
		return nil, err
	}
	err := l.Switch.IP("link add br0 up type bridge mcast_snooping 0", "link add br1 up type bridge mcast_snooping 0")
	for i := 11; i < 11+n && err == nil; i++ {
		h := &Host{Namespace: fmt.Sprint(name, "-", i), Addr: fmt.Sprint("10.0.0.", i), Port: fmt.Sprint("port", i)}
		l.Hosts = append(l.Hosts, h)
		err = errors.Join(
			ip(nil, "netns add "+h.Namespace),
			l.Switch.IP("link add "+h.Port+" type veth peer name eth0 netns "+h.Namespace, "link set "+h.Port+" master br0 up"),
			h.IP("link set lo up", "link set eth0 up", "address add "+h.Addr+"/24 dev eth0", fmt.Sprintf("address add fd00::%d/64 dev eth0 nodad", i)),
		)
	}
	if err != nil {
		return nil, errors.Join(err, l.Close())
	}
	return l, nil
}

// Close deletes the namespaces.
func (l *LAN) Close() error {
	commands := []string{"netns delete " + l.Switch.Namespace}
	for _, h := range l.Hosts {
		commands = append(commands, "netns delete "+h.Namespace)
	}
	return ip([]string{"-force"}, commands...)
}

// IP runs commands of ip(8) on the host.
func (h *Host) IP(commands ...string) error { return ip([]string{"-netns", h.Namespace}, commands...) }

func ip(options []string, commands ...string) error {
	cmd := exec.Command("ip", append(options, "-batch", "-")...)
	cmd.Stdin = strings.NewReader(strings.Join(commands, "\n") + "\n")
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("ip %q: %w: %s", commands, err, out)
	}
	return nil
}

// Program returns p as it runs on the host. Its process is the program's own.
func (h *Host) Program(p agents.Program) agents.Program {
	p.Path, p.Args = "ip", append([]string{"netns", "exec", h.Namespace, p.Path}, p.Args...)
	return p
}

// Do calls f on the host. Sockets that f opens, without other goroutines, belong to the host.
func (h *Host) Do(f func() error) error {
	done := make(chan error)
	go func() {
		runtime.LockOSThread() // never unlocked, so that the thread exits with the goroutine
		ns, err := os.Open("/var/run/netns/" + h.Namespace)
		if err == nil {
			err = errors.Join(unix.Setns(int(ns.Fd()), unix.CLONE_NEWNET), ns.Close())
		}
		if err == nil {
			err = f()
		}
		done <- err
	}()
	return <-done
}

// Dial connects from the host to an IP address and port.
func (h *Host) Dial(ctx context.Context, network, address string) (c net.Conn, err error) {
	err = h.Do(func() (err error) {
		c, err = new(net.Dialer).DialContext(ctx, network, address)
		return err
	})
	return c, err
}
