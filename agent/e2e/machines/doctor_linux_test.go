package machines

import "testing"

// The tests of blocked ports and secrets in network_linux_test.go ask the doctor too.

func TestDoctor_oneDirectionBetweenTwoOthers(t *testing.T) {
	t.Parallel()
	hosts := threeHosts(t)
	startOn(t, hosts, "aaa")
	says(t, on(hosts[2], "doctor"), 0, "3 members reach each other")
	must(t, hosts[0].IP("rule add to "+hosts[1].Addr+dropTCP))
	says(t, on(hosts[2], "doctor"), 1, "tcp           web2 cannot reach web1 at 10.0.0.11:8702 (TCP)\n                    -> nothing responds: allow TCP port 8702")
}

func TestDoctor_withoutAnAgent(t *testing.T) {
	t.Parallel()
	hosts := threeHosts(t)
	must(t, hosts[0].IP("rule add"+dropTCP))
	doctor := on(hosts[1], "doctor")
	doctor.Args = append(doctor.Args, "-http-addr=127.0.0.1", "-node=web2", "-data-dir="+t.TempDir(), "-bind="+hosts[1].Addr, "-retry-join="+hosts[0].Addr)
	says(t, doctor, 1, "secret: is missing")
	doctor.Path, doctor.Args = "env", append([]string{"RONDEL_INSECURE=true", doctor.Path}, doctor.Args...)
	says(t, doctor, 1, "FAIL  tcp           web2 cannot reach the agent to join at 10.0.0.11:8702 (TCP)")
}
