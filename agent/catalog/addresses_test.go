package catalog

import (
	"fmt"
	"maps"
	"net/netip"
	"strings"
	"testing"

	"github.com/rondel-project/rondel/api"
)

// sentRecords has the address and weight of each instance, as an agent reads them that does not look into ids.
type sentRecords map[string]string

func (s sentRecords) SetLocal(key string, value []byte) {
	i, err := decodeInstance(value)
	s[key] = fmt.Sprint(i.Address, " ", i.Weight, " ", err)
}

func (s sentRecords) DeleteLocal(key string) { delete(s, key) }

func localWithAddresses(t *testing.T, n int, regs ...api.ServiceRegistration) (*Local, sentRecords) {
	t.Helper()
	sent := sentRecords{}
	l, err := OpenLocal(LocalOptions{Publisher: sent})
	if err != nil {
		t.Fatal(err)
	}
	var ips []netip.Addr
	for ip := netip.MustParseAddr("10.0.0.1"); len(ips) < n; ip = ip.Next() {
		ips = append(ips, ip)
	}
	l.SetAddresses(Host{"app", 80}, ips)
	if err := l.SetConfigured(regs); err != nil {
		t.Fatal(err)
	}
	return l, sent
}

func TestSetAddresses_publishesEachAddressAndTheRegistration(t *testing.T) {
	t.Parallel()
	long := strings.Repeat("x", maxIDLen)
	l, sent := localWithAddresses(t, 2,
		api.ServiceRegistration{ID: "plain", Name: "app", Address: "app", Port: 80},
		api.ServiceRegistration{ID: long, Name: "app", Address: "app", Port: 80},
	)
	want := sentRecords{
		"i/plain": "app 0 <nil>", "i/plain@10.0.0.1": "app 100 <nil>", "i/plain@10.0.0.2": "app 100 <nil>",
		"i/" + long: "app 100 <nil>",
	}
	if !maps.Equal(sent, want) {
		t.Errorf("published %v, want %v", sent, want)
	}
	if err := l.SetConfigured([]api.ServiceRegistration{{ID: "plain", Name: "app", Address: "localhost", Port: 80}}); err != nil {
		t.Fatal(err)
	}
	if want := (sentRecords{"i/plain": "localhost 100 <nil>"}); !maps.Equal(sent, want) {
		t.Errorf("published %v, want %v", sent, want)
	}
}

func TestSetAddresses_withinABudget(t *testing.T) {
	t.Parallel()
	var regs []api.ServiceRegistration
	for n := range 18 {
		regs = append(regs, api.ServiceRegistration{ID: fmt.Sprint("app", n), Name: "app", Address: "app", Port: 80})
	}
	l, _ := localWithAddresses(t, 256, regs...)
	if first, last := len(l.Parts("app0")), len(l.Parts("app17")); first != 256 || last != 1 {
		t.Errorf("the first registration has %d addresses and the last one %d, want 256 and 1", first, last)
	}
}

func TestSetAddresses_storedSettings(t *testing.T) {
	t.Parallel()
	dir, host := t.TempDir(), Host{"app", 80}
	ips := []netip.Addr{netip.MustParseAddr("10.0.0.1"), netip.MustParseAddr("10.0.0.2")}
	ok := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	restart := func() *Local {
		l, err := OpenLocal(LocalOptions{Dir: dir, Publisher: sentRecords{}})
		ok(err)
		ok(l.SetConfigured([]api.ServiceRegistration{{ID: "app", Name: "app", Address: "app", Port: 80}}))
		return l
	}
	expect := func(l *Local, when string, first, second bool) {
		t.Helper()
		l.SetAddresses(host, ips)
		if p := l.Parts("app"); p[0].Maintenance != first || p[1].Maintenance != second {
			t.Fatalf("maintenance %s: %v and %v", when, p[0].Maintenance, p[1].Maintenance)
		}
	}
	l := restart()
	l.SetAddresses(host, ips)
	ok(l.SetMaintenance("app", true, "work"))
	expect(restart(), "after a restart", true, true)

	l = restart()
	ok(l.SetMaintenance("app", false, ""))
	expect(l, "that has ended before the first lookup", false, false)

	ok(l.SetMaintenance("app@10.0.0.2", true, "work"))
	expect(restart(), "of one address", false, true)
	l.SetAddresses(host, ips[:1])
	expect(restart(), "of an address that was lost", false, false)
}
