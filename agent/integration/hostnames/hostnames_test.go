package hostnames

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"

	"github.com/rondel-project/rondel/agent/agenttest"
	"github.com/rondel-project/rondel/agent/catalog"
	"github.com/rondel-project/rondel/agent/config"
	"github.com/rondel-project/rondel/agent/httpapi"
	"github.com/rondel-project/rondel/api"
	"github.com/rondel-project/rondel/internal/needtest"
)

func TestScaling_movesOnlyTheUsersOfLostReplicas(t *testing.T) {
	a := newApp(t)
	one := a.scale(5)
	agent := agenttest.Start(t, "m1", 1, nil, configured(t, a.registration()))
	first := awaitSpread(t, agent, one...)
	if i := agent.Frontend.Instances(); len(i) != 1 || i[0].ID != "app" || i[0].Address != a.name || i[0].Weight != 100 {
		t.Errorf("one address is listed as %+v", i)
	}

	three := a.scale(2, 5, 8)
	first.stay(t, "before the lookup", agent)
	all := awaitSpread(t, agent, three...)
	first.stay(t, "with three replicas", agent)
	if got, want := ids(agent), fmt.Sprintf("app@%s app@%s app@%s", three[0], three[1], three[2]); got != want {
		t.Errorf("ids %s, want %s", got, want)
	}
	awaitSpread(t, agent, a.scale(1, 2, 5, 8)...)
	all.stay(t, "with four replicas", agent)

	awaitSpread(t, agent, a.scale(2, 8)...)
	maps.DeleteFunc(all, func(_, replica string) bool { return replica == one[0].String() })
	all.stay(t, "with two replicas", agent)
	awaitSpread(t, agent, a.scale(8)...)
	if ids(agent) != "app" {
		t.Errorf("the last address has the id %s", ids(agent))
	}
}

func TestChecks_probeEachAddress(t *testing.T) {
	for _, kind := range []string{"path", "URL"} {
		t.Run(kind, func(t *testing.T) {
			a := newApp(t)
			ips, host := a.scale(1, 2, 3), fmt.Sprintf("%s:%d", a.name, a.port)
			a.replicas[ips[1]].broken.Store(true)
			r := a.registration()
			if kind == "URL" {
				r.Checks[0].HTTP = "http://" + host + "/"
			}
			agent := agenttest.Start(t, "m1", 1, nil, configured(t, r))
			awaitSpread(t, agent, ips[0], ips[2])
			await(t, "the reason", func() bool { return strings.Contains(agent.Services.Services()[0].Addresses[1].Reason, "status 500") })
			if got := a.replicas[ips[1]].checked.Load(); got != host {
				t.Errorf("checks have the Host %v, want %s", got, host)
			}
			if s := agent.Services.Services(); len(s) != 1 || s[0].ID != "app" || s[0].Health != "passing" {
				t.Errorf("the agent lists %+v", s)
			}
			a.replicas[ips[1]].broken.Store(false)
			must(t, a.replicas[ips[0]].server.Close())
			awaitSpread(t, agent, ips[1], ips[2])
		})
	}
}

func TestLookup_failureKeepsTheAddresses(t *testing.T) {
	a := newApp(t)
	ips := a.scale(1, 2, 3)
	agent := agenttest.Start(t, "m1", 1, nil, configured(t, a.registration()))
	all := awaitSpread(t, agent, ips...)
	for rcode, published := range map[int][]netip.Addr{dns.RcodeRefused: ips, dns.RcodeServerFailure: append(ips[:3:3], netip.IPv6Loopback())} {
		a.publish(published...)
		a.answerWith(rcode, agent)
		all.stay(t, dns.RcodeToString[rcode], agent)
		awaitSpread(t, agent, ips...)
		a.answerWith(dns.RcodeSuccess, agent)
	}
}

// The replicas keep listening, like other programs that have got their addresses.
func TestLookup_missingNameLosesItsInstances(t *testing.T) {
	for kind, numbers := range map[string][]int{"no such host": {1, 2}, "no records": {1}, "no checks": {1}} {
		t.Run(kind, func(t *testing.T) {
			a := newApp(t)
			ips, r := a.scale(numbers...), a.registration()
			if kind == "no checks" {
				r.Checks = []api.ServiceCheck{}
			}
			own := agenttest.Start(t, "m1", 2, nil, configured(t, r))
			other := agenttest.Start(t, "m2", 2, []*agenttest.Local{own})
			awaitSpread(t, own, ips...)
			all := awaitSpread(t, other, ips...)
			if kind == "no records" {
				a.publish()
			} else {
				apps.Delete(a.name + ".")
			}
			all.areRejected(t, own)
			all.areRejected(t, other)
			if s := own.Services.Services()[0]; s.Health != "critical" || len(s.Addresses) > 0 || !strings.Contains(s.Lookup, "does not exist") {
				t.Errorf("the agent lists %+v", s)
			}
			apps.Store(a.name+".", a)
			a.publish(ips...)
			awaitSpread(t, own, ips...)
			awaitSpread(t, other, ips...)
			all.stay(t, "after the name has returned", own, other)
		})
	}
}

func TestRestart_withAMissingName(t *testing.T) {
	a := newApp(t)
	ips := a.scale(1, 2)
	dir, network := t.TempDir(), (*config.Network)(nil)
	same := func(cfg *config.Runtime) {
		if network == nil {
			network = &cfg.Network
		}
		cfg.Node.DataDir, cfg.Network = dir, *network
	}
	agent := agenttest.Start(t, "m1", 1, nil, same, configured(t, a.registration()))
	all := awaitSpread(t, agent, ips...)
	agent.Stop()
	a.publish()

	agent = agenttest.Start(t, "m1", 1, nil, same, configured(t, a.registration()))
	began := time.Now()
	if all.areRejected(t, agent); time.Since(began) > 12*time.Second {
		t.Errorf("clients have waited for %s", time.Since(began))
	}
	a.publish(ips...)
	awaitSpread(t, agent, ips...)
	all.stay(t, "after the name has returned", agent)
}

// Such clients have the cookie of the plain id, like those of an earlier release.
func TestLookup_firstAddressTakesOverTheClientsOfTheName(t *testing.T) {
	a := newApp(t)
	one := a.scale(5)
	r := a.registration()
	r.Address = one[0].String()
	agent := agenttest.Start(t, "m1", 1, nil, configured(t, r))
	first := awaitSpread(t, agent, one...)
	must(t, agent.Services.SetConfigured([]api.ServiceRegistration{a.registration()}))
	awaitSpread(t, agent, one...)
	first.stay(t, "with the name", agent)
	awaitSpread(t, agent, a.scale(1, 2, 5, 8)...)
	first.stay(t, "with four replicas", agent)
}

func TestLookup_nameAppearsLater(t *testing.T) {
	a := newApp(t)
	ips := a.scale(1, 2)
	a.publish()
	agent := agenttest.Start(t, "m1", 1, nil, configured(t, a.registration()))
	await(t, "the failure", func() bool { s := agent.Services.Services(); return len(s) == 1 && s[0].Lookup != "" })
	a.publish(ips...)
	awaitSpread(t, agent, ips...)
}

func TestLookup_otherFamilyIsAFallback(t *testing.T) {
	a := newApp(t)
	if l, err := net.Listen("tcp", "[::1]:0"); err != nil || l.Close() != nil {
		needtest.Missing(t, "IPv6 on loopback", "sysctl net.ipv6.conf.lo.disable_ipv6=0")
	}
	v6 := netip.IPv6Loopback()
	a.start(v6)
	a.publish(v6)
	agent := agenttest.Start(t, "m1", 1, nil, configured(t, a.registration()))
	awaitSpread(t, agent, v6)
	a.start(a.ip(1), a.ip(2))
	a.publish(v6, a.ip(1), a.ip(2))
	awaitSpread(t, agent, a.ip(1), a.ip(2))
	must(t, a.replicas[a.ip(1)].server.Close())
	awaitSpread(t, agent, a.ip(2))
	must(t, a.replicas[a.ip(2)].server.Close())
	awaitSpread(t, agent, v6)
}

func TestLookup_limitKeepsTheKnownAddresses(t *testing.T) {
	a := newApp(t)
	ips := a.scale(1, 2)
	r := a.registration()
	r.Checks = []api.ServiceCheck{}
	agent := agenttest.Start(t, "m1", 1, nil, configured(t, r))
	all := awaitSpread(t, agent, ips...)
	for len(ips) < 600 {
		ips = append(ips, agenttest.OwnLoopback())
	}
	a.publish(ips...)
	await(t, "the limit", func() bool { return strings.Contains(agent.Services.Services()[0].Lookup, "more than 256") })
	if n := len(agent.Frontend.Instances()); n != 256 {
		t.Errorf("%d instances", n)
	}
	all.stay(t, "beyond the limit", agent)
}

func TestRestart_keepsReplicasAndSettings(t *testing.T) {
	a := newApp(t)
	one := a.scale(5)
	dir, network := t.TempDir(), (*config.Network)(nil)
	same := func(cfg *config.Runtime) {
		if network == nil {
			network = &cfg.Network
		}
		cfg.Node.DataDir, cfg.Network = dir, *network
	}
	agent := agenttest.Start(t, "m1", 1, nil, same)
	_, err := agent.Services.Register(a.registration())
	must(t, err)
	all := awaitSpread(t, agent, one...)
	ips := a.scale(1, 2, 5, 8)
	maps.Copy(all, awaitSpread(t, agent, ips...))
	must(t, agent.Services.SetMaintenance("app@"+ips[0].String(), httpapi.Maintenance{Enable: true, Drain: true}))
	before := ids(agent)
	agent.Stop()

	agent = agenttest.Start(t, "m1", 1, nil, same)
	awaitSpread(t, agent, ips[1:]...)
	await(t, "all checks", func() bool {
		return !slices.ContainsFunc(agent.Frontend.Instances(), func(i api.CatalogInstance) bool { return i.Health != "passing" })
	})
	awaitSpread(t, agent, ips[1:]...)
	all.stay(t, "after a restart", agent)
	if ids(agent) != before {
		t.Errorf("ids %s, were %s", ids(agent), before)
	}
}

func TestOperations_byTheRegisteredID(t *testing.T) {
	a := newApp(t)
	a.scale(1, 2)
	agent := agenttest.Start(t, "m1", 1, nil)
	s, r := agent.Services, a.registration()
	r.MaxConnections, r.Checks = 7, append(r.Checks, api.ServiceCheck{TTL: api.Duration(time.Hour)})
	_, err := s.Register(r)
	must(t, err)
	every := func(what string, n int, is func(api.CatalogInstance) bool) {
		t.Helper()
		await(t, what, func() bool {
			all := agent.Frontend.Instances()
			return len(all) == n && len(slices.DeleteFunc(all, is)) == 0
		})
	}
	every("no heartbeat yet", 2, func(i api.CatalogInstance) bool { return i.Health == "critical" && i.MaxConnections == 7 })
	load := 0.5
	must(t, s.Report("app", httpapi.HeartBeat{Status: "passing", Load: &load}))
	must(t, s.SetWeight("app", 30))
	every("heartbeat and weight", 2, func(i api.CatalogInstance) bool { return i.Health == "passing" && i.Load == load && i.Weight == 30 })

	must(t, s.SetMaintenance("app", httpapi.Maintenance{Enable: true}))
	ips := a.scale(1, 2, 3)
	every("maintenance, also of a new address", 3, func(i api.CatalogInstance) bool { return i.Maintenance && i.Weight == 30 })
	must(t, s.SetMaintenance("app", httpapi.Maintenance{}))
	awaitSpread(t, agent, ips...)

	second := "app@" + ips[1].String()
	must(t, s.SetMaintenance(second, httpapi.Maintenance{Enable: true}))
	awaitSpread(t, agent, ips[0], ips[2])
	for id, sent := range map[string]bool{"app": true, second: false, "app@" + ips[0].String(): true} {
		if traffic, err := agent.Frontend.Traffic(t.Context(), id); err != nil || len(traffic.Members) > 0 != sent || traffic.Replaced != nil {
			t.Errorf("traffic of %s: %+v, %v", id, traffic, err)
		}
	}
	if err := s.Deregister(second); !errors.Is(err, catalog.ErrAddress) {
		t.Errorf("deregistering one address: %v", err)
	}
	must(t, s.Deregister("app"))
	if ids(agent) != "" {
		t.Errorf("%s is left", ids(agent))
	}
}

func TestDeploy_provesEachAddress(t *testing.T) {
	a := newApp(t)
	ips := a.scale(1, 2, 3)
	agent := agenttest.Start(t, "m1", 1, nil, configured(t, a.registration()))
	all, old := awaitSpread(t, agent, ips...), maps.Clone(a.replicas)
	a.port = 0
	a.start(ips...)
	a.replicas[ips[2]].broken.Store(true)
	if _, err := agent.Services.Deploy(t.Context(), "app", api.Deployment{Port: a.port}, false); err == nil || !strings.Contains(err.Error(), "at "+ips[2].String()) {
		t.Fatalf("with a broken replica: %v", err)
	}
	a.replicas[ips[2]].broken.Store(false)
	_, err := agent.Services.Deploy(t.Context(), "app", api.Deployment{Port: a.port}, false)
	must(t, err)
	all.stay(t, "at the switch", agent)
	for _, r := range old {
		must(t, r.server.Close())
	}
	awaitSpread(t, agent, ips...)
	all.stay(t, "after the switch", agent)
}

func TestTLS_verifiesTheHostName(t *testing.T) {
	a := newApp(t)
	public, private, err := ed25519.GenerateKey(nil)
	must(t, err)
	template := &x509.Certificate{DNSNames: []string{a.name}, NotAfter: time.Now().Add(time.Hour)}
	der, err := x509.CreateCertificate(rand.Reader, template, template, public, private)
	must(t, err)
	a.tls = &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: private}}}
	file := filepath.Join(t.TempDir(), "ca.pem")
	must(t, os.WriteFile(file, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), 0o600))
	ca, err := config.ReadAuthorities(file)
	must(t, err)
	trust := func(cfg *config.Runtime) { cfg.Proxy.InstanceCA = ca }
	ips := a.scale(1, 2, 3)
	r := a.registration()
	r.Protocol = "https"
	own := agenttest.Start(t, "m1", 2, nil, configured(t, r), trust)
	other := agenttest.Start(t, "m2", 2, []*agenttest.Local{own}, trust)
	awaitSpread(t, own, ips...)
	awaitSpread(t, other, ips...).stay(t, "with TLS", own, other)
}

func TestCluster_usersKeepTheirReplicaWithoutItsAgent(t *testing.T) {
	a := newApp(t)
	ips := a.scale(1, 2, 3)
	var agents []*agenttest.Local
	for n := range 3 {
		agents = append(agents, agenttest.Start(t, fmt.Sprint("m", n+1), 3, agents, configured(t, a.registration())))
	}
	all := users{}
	for _, agent := range agents {
		await(t, "nine healthy instances", func() bool {
			return len(slices.DeleteFunc(agent.Frontend.Instances(), func(i api.CatalogInstance) bool { return i.Health != "passing" })) == 9
		})
		maps.Copy(all, awaitSpread(t, agent, ips...))
	}
	all.stay(t, "with three agents", agents...)
	must(t, agents[1].Services.SetMaintenance("app", httpapi.Maintenance{Enable: true}))
	agents[2].Services.Withdraw() // as it does when it stops
	await(t, "only the first agent's instances", func() bool {
		return len(slices.DeleteFunc(agents[0].Frontend.Instances(), func(i api.CatalogInstance) bool { return i.Maintenance })) == 3
	})
	awaitSpread(t, agents[0], ips...)
	all.stay(t, "with one agent's instances", agents[0])
}

func TestLookup_partialAnswersMoveNobody(t *testing.T) {
	a := newApp(t)
	ips := a.scale(1, 2, 3)
	agent := agenttest.Start(t, "m1", 1, nil, configured(t, a.registration()))
	all := awaitSpread(t, agent, ips...)
	a.locked(func() { a.rotates, a.answers = true, 0 })
	await(t, "several lookups", func() (done bool) {
		all.stay(t, "with one address in each answer", agent)
		a.locked(func() { done = a.answers > 4 })
		return done
	})
}

func TestLookup_usersFollowTheOnlyAddress(t *testing.T) {
	a := newApp(t)
	old := a.scale(1)[0]
	a.start(a.ip(9))
	agent := agenttest.Start(t, "m1", 1, nil, configured(t, a.registration()))
	other := a.registration()
	other.ID, other.Address = "other", a.ip(9).String()
	_, err := agent.Services.Register(other)
	must(t, err)
	all := awaitSpread(t, agent, old, a.ip(9))
	for range 3 {
		maps.Copy(all, awaitSpread(t, agent, old, a.ip(9)))
	}
	awaitSpread(t, agent, a.scale(2)[0], a.ip(9))
	for cookie, replica := range all {
		if replica == old.String() {
			all[cookie] = a.ip(2).String()
		}
	}
	all.stay(t, "after the address has changed", agent)
}

func TestLookup_silentServerHoldsNothingUp(t *testing.T) {
	a := newApp(t)
	a.scale(1, 2)
	a.locked(func() { a.silent = true })
	agent := agenttest.Start(t, "m1", 1, nil, configured(t, a.registration()))
	r := a.registration()
	r.ID, r.Port = "second", a.port-1
	await(t, "the start", func() bool { return ids(agent) == "app" })
	_, err := agent.Services.Register(r)
	must(t, err)
	if s := agent.Services.Services()[1]; s.Lookup != "" {
		t.Errorf("the registration has waited until the end of the lookup: %s", s.Lookup)
	}
	began := time.Now()
	agent.Stop()
	if took := time.Since(began); took > 8*time.Second {
		t.Errorf("the stop took %s", took)
	}
}
