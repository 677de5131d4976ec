package virtualip

import (
	"context"
	"errors"
	"net"
	"net/http"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/rondel-project/rondel/internal/agents"
	"github.com/rondel-project/rondel/internal/needtest"
)

// busy has users post to the address, slowly and quickly, until the result is called. No request may fail.
func (s *site) busy(slow string) (stop func()) {
	var users sync.WaitGroup
	var stopped atomic.Bool
	dial := func(ctx context.Context, network, addr string) (net.Conn, error) {
		c, err := s.users.Dial(ctx, network, addr)
		if tcp, ok := c.(*net.TCPConn); ok {
			// A silent client can miss a move. One that sends, as in an upload, gets a reset from the next holder.
			err = tcp.SetKeepAliveConfig(net.KeepAliveConfig{Enable: true, Idle: time.Second, Interval: time.Second})
		}
		return c, err
	}
	post := func(takes string) bool {
		user := &http.Client{Timeout: time.Minute, Transport: &http.Transport{DialContext: dial, DisableKeepAlives: true}}
		_, err := fetch(user, "POST", "http://"+ip4+"/?takes="+takes, "")
		if err != nil {
			s.Errorf("a request of %s: %v", takes, err)
		}
		return err == nil
	}
	before := s.slow.Load()
	for range 3 {
		users.Go(func() { post(slow) })
	}
	s.until(func() error {
		if s.slow.Load() < before+3 {
			return errors.New("the slow requests have not begun")
		}
		return nil
	})
	users.Go(func() {
		for !stopped.Load() && post("20ms") {
		}
	})
	stop = func() { stopped.Store(true); users.Wait() }
	s.Cleanup(stop)
	return stop
}

func TestOrderlyMovesFailNoRequest(t *testing.T) {
	t.Parallel()
	s := newSite(t, 3, withIP)
	s.start()
	hasCart := s.shop(ip4)
	first := s.heldBy(1, ip4, nil)[0]
	s.prints(first, []string{program, "doctor"}, "every member and virtual IP")

	stop := s.busy("5s")
	s.must(first.Run.Signal(syscall.SIGTERM))
	<-first.Run.Ended()
	second := s.heldBy(1, ip4, first)[0]
	stop()
	s.start()

	stop = s.busy("5s")
	s.prints(second, []string{program, "drain", "-enable"}, second.Name)
	third := s.heldBy(1, ip4, second)[0]
	stop()
	hasCart()
	s.shows(second, "/v1/status/overview", third.Name+" took the virtual IP "+ip4)
	s.shows(second, "/v1/agent/metrics?format=prometheus", `rondel_virtual_ip_held{address="10.0.0.100"} 0`)
	s.shows(third, "/v1/agent/metrics?format=prometheus", `rondel_virtual_ip_held{address="10.0.0.100"} 1`)
}

// The others are drained, so the leave cannot end before the test lets it.
func TestSlowLeaveFailsNoRequest(t *testing.T) {
	t.Parallel()
	s := newSite(t, 3, withIP)
	s.start()
	hasCart := s.shop(ip4)
	old := s.heldBy(1, ip4, nil)[0]
	drainOthers := func(flag string) {
		for _, m := range s.machines {
			if m != old {
				s.prints(m, []string{program, "drain", flag}, m.Name)
			}
		}
	}
	drainOthers("-enable")
	leave := exec.CommandContext(t.Context(), "ip", "netns", "exec", old.Namespace, program, "leave", "-yes")

	stop := s.busy("5s")
	s.must(leave.Start())
	s.prints(old, []string{program, "health", "-serving"}, "leaving")
	stop()

	stop = s.busy("5s")
	drainOthers("-disable")
	s.must(leave.Wait())
	s.heldBy(1, ip4, old)
	stop()
	hasCart()
}

func TestClosingTheProxyFailsNoRequest(t *testing.T) {
	t.Parallel()
	s := newSite(t, 2, withIP)
	s.start()
	hasCart := s.shop(ip4)
	old := s.heldBy(1, ip4, nil)[0]

	stop := s.busy("2s")
	s.edit(old, `http = ":80"`, "closed = true")
	s.prints(old, []string{program, "reload"}, "Reloaded")
	next := s.heldBy(1, ip4, old)[0]
	stop()

	s.edit(old, "closed = true", `http = ":80"`)
	s.prints(old, []string{program, "reload"}, "Reloaded")
	s.must(next.Run.Signal(syscall.SIGTERM))
	s.heldBy(1, ip4, next)
	hasCart()
}

// A move does not wait for the requests to the machine's own address.
func TestMoveSparesOtherAddresses(t *testing.T) {
	t.Parallel()
	s := newSite(t, 2, withIP)
	s.start()
	holder := s.heldBy(1, ip4, nil)[0]
	user := &http.Client{Timeout: time.Minute, Transport: &http.Transport{DialContext: s.users.Dial, DisableKeepAlives: true}}
	var long sync.WaitGroup
	long.Go(func() {
		if _, err := fetch(user, "POST", "http://"+holder.Addr+"/?takes=12s", ""); err != nil {
			t.Error(err)
		}
	})
	defer long.Wait()
	s.until(func() error {
		if s.slow.Load() == 0 {
			return errors.New("the long request has not begun")
		}
		return nil
	})
	s.prints(holder, []string{program, "drain", "-enable"}, holder.Name)
	s.heldBy(1, ip4, holder)
	if log := holder.Tail(100); strings.Contains(log, "although requests are running") {
		t.Errorf("the move has waited:\n%s", log)
	}
}

// shows waits until a response of the machine's agent contains a text.
func (s *site) shows(m *machine, path, text string) {
	s.Helper()
	s.until(func() error {
		body, err := fetch(&http.Client{Transport: &http.Transport{DialContext: m.Dial, DisableKeepAlives: true}}, "GET", "http://127.0.0.1:8700"+path, "")
		if err == nil && !strings.Contains(body, text) {
			err = errors.New(path + " lacks " + text)
		}
		return err
	})
}

// A DHCP client removes the machine's address and adds it again. The virtual IP is then the older of the two.
func TestOwnAddressIsRenewed(t *testing.T) {
	t.Parallel()
	s := newSite(t, 2, withIP)
	s.start()
	hasCart := s.shop(ip4)
	old := s.heldBy(1, ip4, nil)[0]
	own := old.Addr + "/24 dev eth0"
	s.must(old.IP("address delete "+own, "address add "+own, "route add default via 10.0.0.1"))
	hasCart()
	s.start()

	s.must(old.Run.Signal(syscall.SIGTERM))
	<-old.Run.Ended()
	s.heldBy(1, ip4, old)
	s.prints(old, []string{"ip", "address"}, "inet "+old.Addr+"/24")
	s.prints(old, []string{"ip", "route"}, "10.0.0.0/24", "src "+old.Addr)
	s.prints(old, []string{"ip", "route"}, "default via 10.0.0.1")
	hasCart()
}

// The holder returns with another secret while the others are paused, so it takes the address first.
func TestMemberThatServesWins(t *testing.T) {
	t.Parallel()
	s := newSite(t, 3, withIP)
	s.start()
	hasCart := s.shop(ip4)
	odd := s.heldBy(1, ip4, nil)[0]
	others := func(signal syscall.Signal) {
		for _, m := range s.machines {
			if m != odd {
				s.must(m.Run.Signal(signal))
			}
		}
	}
	others(syscall.SIGSTOP)
	odd.Close()
	s.edit(odd, "c2l4dGVl", "c2V2ZW50")
	s.must(odd.Start())
	s.shows(odd, "/v1/agent/metrics?format=prometheus", `rondel_virtual_ip_held{address="10.0.0.100"} 1`)
	others(syscall.SIGCONT)
	s.heldBy(1, ip4, odd)
	hasCart()
	s.prints(odd, []string{program, "health"}, "secret")
}

func TestDoctorFindsAClosedFirewall(t *testing.T) {
	t.Parallel()
	s := newSite(t, 2, withIP)
	s.start()
	s.must(s.machines[1].IP("rule add ipproto tcp sport 80 blackhole"))
	s.prints(s.machines[1], []string{program, "doctor"}, "web1 cannot reach the proxy of web2 at 10.0.0.12:80")
}

// As with a socket unit, the port outlives the agent. The kernel accepts a connection, and then the address moves.
func TestCrashLeavesNoVisitorHanging(t *testing.T) {
	t.Parallel()
	activate := needtest.Program(t, "systemd-socket-activate", "systemd")
	s := newSite(t, 2, withIP)
	for _, m := range s.machines {
		m.Agent.Program = m.Host.Program(agents.Program{Name: m.Name, Log: m.Log, Path: activate, Args: []string{
			"-l", "80", "-l", "127.0.0.1:8700", "/bin/sh", "-c",
			`sh -c 'echo $$ > "$0"; LISTEN_PID=$$ exec setpriv --pdeathsig KILL "$@"' "$0" "$@"; sleep 4; exec "$@"`,
			m.config + ".pid", program, "agent", "-config-file=" + m.config,
		}})
		s.must(m.Start())
		s.shows(m, "/v1/agent/members", m.Name) // a connection starts the agent
	}
	s.start()
	hasCart := s.shop(ip4)
	old := s.heldBy(1, ip4, nil)[0]
	text, err := os.ReadFile(old.config + ".pid")
	s.must(err)
	pid, err := strconv.Atoi(strings.TrimSpace(string(text)))
	s.must(err)
	s.must(syscall.Kill(pid, syscall.SIGKILL))

	dial := func(ctx context.Context, network, addr string) (net.Conn, error) {
		c, err := s.users.Dial(ctx, network, addr)
		if tcp, ok := c.(*net.TCPConn); ok {
			err = tcp.SetKeepAlive(false) // its probes would get a reset from the next holder
		}
		return c, err
	}
	user := &http.Client{Timeout: 45 * time.Second, Transport: &http.Transport{DialContext: dial, DisableKeepAlives: true}}
	if _, err := fetch(user, "POST", "http://"+ip4+"/?takes=1ms", ""); errors.Is(err, context.DeadlineExceeded) {
		t.Error(err)
	}
	hasCart()
}
