package virtualip

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strconv"
	"syscall"
	"testing"
	"time"

	"github.com/rondel-project/rondel/internal/agents"
	"github.com/rondel-project/rondel/scripts/bench/harness"
	"github.com/rondel-project/rondel/scripts/bench/report"
)

// BenchmarkGap measures how long the address does not answer when its holder fails, with
// virtual_ip and with keepalived in front of the same agents.
func BenchmarkGap(b *testing.B) {
	keepalived, err := harness.Find("keepalived")
	if err := errors.Join(err, harness.NeedNamespaces()); err != nil {
		b.Fatal(err)
	}
	rounds, err := strconv.Atoi(cmp.Or(os.Getenv("ROUNDS"), "1"))
	if err != nil || rounds < 1 {
		b.Fatal("ROUNDS must be at least 1")
	}
	const ping = `
		route "shop" {}
		route "ping" {
			path = "/ping"
			respond { status = 204 }
		}`
	ours, theirs := newSite(b, 3, withIP+ping), newSite(b, 3, ping)
	for _, m := range theirs.machines {
		m.Args = append(m.Args, "-advertise="+m.Addr)
		theirs.keepalived(keepalived, m)
	}
	table := report.Header("longest gap", "`virtual_ip`", "keepalived")
	for _, fault := range []struct {
		name   string
		signal syscall.Signal
	}{{"agent stopped", syscall.SIGTERM}, {"agent killed", syscall.SIGKILL}, {"agent frozen", syscall.SIGSTOP}, {"machine unplugged", 0}} {
		var cells []string
		for _, s := range []*site{ours, theirs} {
			var gaps []time.Duration
			for range rounds {
				gaps = append(gaps, s.gap(fault.signal))
			}
			cells = append(cells, report.Decimal(slices.Max(gaps).Seconds())+" s")
		}
		table += report.Row(fault.name, cells...)
	}
	fmt.Println(table)
	ours.must(report.Write(os.Getenv("REPORT"), "virtual-ip", table, report.Version("keepalived", keepalived, "--version")))
}

func (s *site) keepalived(path string, m *machine) {
	file := m.config + ".keepalived"
	s.must(os.WriteFile(file, fmt.Appendf(nil, `
		vrrp_script rondel {
			script "%s health -serving"
			user root
			interval 1
			fall 2
		}
		vrrp_instance shop {
			interface eth0
			virtual_router_id 51
			nopreempt
			virtual_ipaddress {
				10.0.0.100/24
			}
			track_script {
				rondel
			}
		}
`, program), 0o600))
	args := []string{"--dont-fork", "--log-console", "--vrrp", "--use-file=" + file, "--pid=" + file + ".pid", "--vrrp_pid=" + file + ".vrrp"}
	run, err := m.Host.Program(agents.Program{Name: "keepalived", Path: path, Args: args, Log: file + ".log", HasWorkers: true}).Start()
	s.must(err)
	s.Cleanup(run.Close)
}

// gap signals the holder, or unplugs it for 0, and returns the longest time between two responses.
func (s *site) gap(signal syscall.Signal) (longest time.Duration) {
	s.start()
	user := &http.Client{Timeout: 50 * time.Millisecond, Transport: &http.Transport{DialContext: s.users.Dial, DisableKeepAlives: true}}
	ping := func() error {
		_, err := fetch(user, "GET", "http://"+ip4+"/ping", "")
		return err
	}
	s.until(ping)
	old, last := s.heldBy(1, ip4, nil)[0], time.Now()
	s.must(old.Run.Signal(signal))
	if signal == 0 {
		s.must(s.Switch.IP("link set " + old.Port + " down"))
	}
	for range time.Tick(10 * time.Millisecond) {
		moved := slices.ContainsFunc(s.holders(ip4), func(m *machine) bool { return m != old })
		if err := ping(); err == nil {
			longest, last = max(longest, time.Since(last)), time.Now()
			if moved {
				break
			}
		} else if time.Since(last) > time.Minute {
			s.Fatal(err)
		}
	}
	old.Close()
	s.must(s.Switch.IP("link set " + old.Port + " up"))
	return longest
}
