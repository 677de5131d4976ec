//go:build chaos

package machines

import (
	"syscall"
	"testing"
)

func TestAddresses_ofADeadMember(t *testing.T) {
	t.Parallel()
	s := newSite(t, 3, 3, "")
	s.start(s.all...)
	s.stop(syscall.SIGTERM, s.all[0])
	s.rename(s.all[0], "m4")
	s.start(s.all[0])
	s.votesAtTheirAddresses()
}

func TestNetwork_portBlockedLater(t *testing.T) {
	t.Parallel()
	hosts := threeHosts(t)
	startOn(t, hosts, "aaa")
	says(t, on(hosts[2], "health"), 0, "may be restarted")
	must(t, hosts[2].IP("rule add"+dropTCP))
	allName(t, hosts, 1, "web1 cannot reach web3 at 10.0.0.13:8702 (TCP)")
	says(t, on(hosts[2], "doctor"), 1, "tcp           web1 cannot reach web3 at 10.0.0.13:8702 (TCP)")
}

func TestNetwork_udpBlocked(t *testing.T) {
	t.Parallel()
	hosts := threeHosts(t)
	must(t, hosts[2].IP("rule add ipproto udp sport 8701 blackhole"))
	startOn(t, hosts, "aaa")
	allName(t, hosts[:2], 0, "web1 cannot reach web3 at 10.0.0.13:8701 (UDP)")
	says(t, on(hosts[0], "doctor"), 1, "udp           web2 cannot reach web3 at 10.0.0.13:8701 (UDP)")
}

func TestReplace_twentyInARow(t *testing.T) {
	t.Parallel()
	replaceMachines(t, 20)
}

func TestDisk_fullAtAFollower(t *testing.T) {
	t.Parallel()
	fullDisk(t, 3, 1, "")
}

func TestDisk_fullAtASingleMachine(t *testing.T) {
	t.Parallel()
	fullDisk(t, 1, 0, `durability = "disk"`)
}
