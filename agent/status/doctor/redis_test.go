package doctor

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/rondel-project/rondel/agent/config"
)

func TestRedisPort_warnsOfAPublicAddress(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		address, machine, password string
		plaintext                  bool
		want                       string
	}{
		{"203.0.113.5:6379", "10.0.0.5", "x", true, "203.0.113.5:6379, and its password and all sessions travel in plain text"},
		{"0.0.0.0:6379", "203.0.113.5", "x", true, "203.0.113.5:6379"},
		{"[::]:6379", "2001:db8::5", "x", false, "[2001:db8::5]:6379, and anybody can try to guess"},
		{"0.0.0.0:6379", "203.0.113.5", "", false, ""},
		{"10.0.0.5:6379", "203.0.113.5", "x", true, ""},
		{"127.0.0.1:6379", "203.0.113.5", "x", true, ""},
		{"0.0.0.0:6379", "172.18.0.2", "x", true, ""},
		{"0.0.0.0:6379", "100.100.1.1", "x", true, ""},
		{"0.0.0.0:6379", "fe80::1", "x", true, ""},
	} {
		var f findings
		f.redisPort(&config.Runtime{
			API:   config.API{CertFile: "agent.pem"},
			Redis: config.Redis{Address: netip.MustParseAddrPort(c.address), Password: c.password, Plaintext: c.plaintext},
		}, []config.HostAddress{{Addr: netip.MustParseAddr(c.machine)}})
		if (len(f) == 0) != (c.want == "") || len(f) > 0 && !strings.Contains(f[0].Text, c.want) {
			t.Errorf("%+v: %v", c, f)
		}
	}
}
