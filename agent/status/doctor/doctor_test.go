package doctor

import (
	"fmt"
	"net/netip"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/rondel-project/rondel/agent/auth/certs"
	"github.com/rondel-project/rondel/agent/config"
	"github.com/rondel-project/rondel/agent/mesh/gossip"
	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/status/verdict"
	"github.com/rondel-project/rondel/api"
)

func TestFindings_oneForEachCause(t *testing.T) {
	web1 := gossip.Member{Name: "web1", Addr: netip.MustParseAddr("10.0.0.11"), GossipPort: 8701, Status: member.Alive, Meta: member.Meta{RPCPort: 8702, Version: "1"}}
	web2 := web1
	web2.Name, web2.Version = "web2", "2"
	probed := func(l link) func(*findings) {
		return func(f *findings) {
			l.to = web1
			f.link("web2", l, gossip.LAN)
		}
	}
	now := time.Date(2030, 1, 10, 0, 0, 0, 0, time.UTC)
	shows := func(days int, hosts ...string) func(*findings) {
		cfg := &config.Runtime{Proxy: config.Proxy{ACME: config.ACME{Hosts: hosts}}}
		return func(f *findings) {
			f.certificates(cfg, []certs.Status{{Source: "a.pem", Life: 90 * 24 * time.Hour, Expires: now.AddDate(0, 0, days)}}, now)
		}
	}
	beside := func(names ...string) func(*findings) { // an expired certificate for the names, and a valid wildcard
		return func(f *findings) {
			f.certificates(&config.Runtime{}, []certs.Status{
				{Source: "a.pem", Names: names, Life: time.Hour, Expires: now.Add(-time.Hour)},
				{Source: "b.pem", Names: []string{"*.shop.test"}, Life: 2 * time.Hour, Expires: now.Add(time.Hour)},
			}, now)
		}
	}
	awaits := func(source string) func(*findings) { // an automatic certificate, beside a.pem
		cfg := config.Proxy{ACME: config.ACME{Hosts: []string{"shop.test"}}, Certificates: []config.Certificate{{CertFile: "a.pem"}}}
		return func(f *findings) {
			f.automaticCertificates(cfg, []certs.Status{{Source: source, Names: []string{"shop.test"}}})
			f.pass("certificates", "all are there")
		}
	}
	const refused = syscall.ECONNREFUSED
	for want, examine := range map[string]func(*findings){
		"warning clock: the clock of web1 is 1m0s behind": func(f *findings) { f.clock("web1", -time.Minute) },
		"warning clock: the clock of web1 is 6s ahead":    func(f *findings) { f.clock("web1", 6*time.Second) },
		"passing clock": func(f *findings) { f.clock("web1", 2*time.Second); f.pass("clock", "fine") },
		"critical tcp: web2 cannot reach web1 at 10.0.0.11:8702 (TCP), nor": probed(link{gossip: refused, udp: refused, rpc: refused}),
		"critical tcp: web2 cannot reach web1 at 10.0.0.11:8701 (TCP)":      probed(link{gossip: refused}),
		"warning udp: a round trip from web2 to web1 takes 100 ms":          probed(link{udp: refused, roundTrip: 100 * time.Millisecond}),
		"critical udp":     probed(link{udp: refused, roundTrip: time.Millisecond}),
		"critical secret":  probed(link{gossip: gossip.ErrKeysDiffer, udp: refused, rpc: refused}),
		"critical version": probed(link{gossip: gossip.ErrVersion, udp: refused}),
		"warning version: versions differ: 1 (protocol 2) on web1; 2": func(f *findings) { f.versions([]gossip.Member{web1, web2}) },
		"warning descriptors":                    func(f *findings) { f.descriptors(20, 1024) },
		"critical descriptors":                   func(f *findings) { f.descriptors(50000, 65536) },
		"warning stop: this agent holds 1.5 GiB": func(f *findings) { f.stop(3 << 29) },
		"critical disk":                          func(f *findings) { f.disk(t.TempDir() + "/gone") },
		"warning certificates: shop.test has a certificate from a file":           awaits("a.pem"),
		"passing certificates: all are there":                                     awaits("acme shop.test"),
		"critical certificates: the certificate from a.pem expired on 2030-01-09": shows(-1),
		"warning certificates: the certificate from a.pem is outside its dates":   beside("a.shop.test"),
		"critical certificates: the certificate from a.pem expired":               beside("a.shop.test", "other.test"),
		"warning certificates":          shows(3),
		"passing certificates":          shows(60),
		"critical certificates: a.test": shows(60, "a.test"),
		`critical certificates: the certificate of a.test is from "CN=Staging"`: func(f *findings) {
			f.certificates(&config.Runtime{}, []certs.Status{{Names: []string{"a.test"}, Issuer: "CN=Staging", OtherCA: true, Life: time.Hour, Expires: now.Add(time.Hour)}}, now)
		},
		"critical instances: shop is not healthy: status 500": func(f *findings) {
			f.instances([]api.Service{{ID: "shop", Checks: []api.CheckStatus{{Status: "critical", Output: "status 500"}}}})
		},
	} {
		var f findings
		examine(&f)
		got := fmt.Sprintf("%s %s: %s", f[0].Status, f[0].Check, f[0].Text)
		if !strings.HasPrefix(got, want) || (f[0].Advice == "") != (f[0].Status == "passing") || len(f) > 1 && f[1].Status != "passing" {
			t.Errorf("got %+v, want only %q, with advice", f, want)
		}
	}
}

func TestFindings_clusterDoesNotPassWithABrokenLink(t *testing.T) {
	var f findings
	f.health(verdict.Verdict{{Check: verdict.Network, Text: "web1 cannot reach web2"}}, []string{"web1"})
	if len(f) != 0 {
		t.Errorf("%+v, want nothing beside the result of web1's probe", f)
	}
}

func TestFindings_entryThatNamesTheDataDirectory(t *testing.T) {
	t.Parallel()
	loaded, err := config.Load(config.Options{Flags: []config.Setting{{Option: "dev", Value: "true"}, {Option: "node_name", Value: "a"}}})
	if err != nil {
		t.Fatal(err)
	}
	loaded.Runtime.Node.DataDir = t.TempDir()
	cfg, problems := loaded.Runtime.With([]config.Entry{{Kind: config.KindRoute, Name: "a", Options: fmt.Appendf(nil, `{"files": {"root": %q}}`, loaded.Runtime.Node.DataDir)}})
	var f findings
	if f.exposed(&cfg); len(problems) > 0 || !strings.Contains(fmt.Sprint(f), "route.a.files.root: leads to data_dir") {
		t.Errorf("%v, %v", f, problems)
	}
}
