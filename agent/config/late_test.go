package config

import (
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/rondel-project/rondel/agent/datadir"
	"github.com/rondel-project/rondel/agent/ring"
)

// routed returns a machine with addresses such as "eth0=10.0.0.13/24". The default routes begin at the interface "wan".
// The name web3 resolves to 10.0.0.13.
func routed(addrs string) Host {
	h := machine()
	var own []HostAddress
	for a := range strings.FieldsSeq(addrs) {
		name, text, _ := strings.Cut(a, "=")
		p := netip.MustParsePrefix(text)
		own, h.Networks = append(own, HostAddress{name, p.Addr()}), append(h.Networks, p)
	}
	h.Addresses = append(h.Addresses, own...)
	h.Source = func(to netip.Addr) netip.Addr {
		if i := slices.IndexFunc(h.Networks, func(p netip.Prefix) bool { return p.Contains(to) }); i >= 0 {
			return own[i].Addr
		}
		if i := slices.IndexFunc(own, func(a HostAddress) bool { return a.Interface == "wan" && a.Addr.Is4() == to.Is4() }); i >= 0 {
			return own[i].Addr
		}
		return netip.Addr{}
	}
	h.Resolve = func(name string) []netip.Addr {
		return map[string][]netip.Addr{"web3": {netip.MustParseAddr("10.0.0.13")}}[name]
	}
	return h
}

// loadOn loads options such as "retry_join=web3" for a member that had an address before, unless that is "".
func loadOn(t *testing.T, h Host, former, options string) (Loaded, error) {
	t.Helper()
	path := t.TempDir()
	if former != "" {
		d, err := datadir.Open(t.Context(), path)
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = d.Close() }()
		draft := ring.NewDraft(&ring.Table{})
		draft.First([16]byte{1}, ring.Settings{Replicas: 2, MinCopies: 2, ReapAfter: 1}, []ring.Key{{ID: 1}}, []ring.Candidacy{{ID: d.ID, Name: "web3", Addr: former + ":8702", Boot: d.Boot, Weight: 1}})
		table, err := (&ring.Table{}).Apply(draft.Change(), 5)
		if err == nil {
			err = d.CacheTable(table)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	flags := []Setting{{"data_dir", path, "-data-dir"}, {"insecure", "true", "-insecure"}, {"bootstrap_expect", "3", "-b"}}
	for o := range strings.FieldsSeq(options) {
		name, value, _ := strings.Cut(o, "=")
		flags = append(flags, Setting{name, value, "-" + name})
	}
	return Load(Options{Host: h, Flags: flags})
}

func TestBetterAddress_correctsTheChoice(t *testing.T) {
	t.Parallel()
	const docker, public, private = "docker0=172.17.0.1/16 ", "wan=192.0.2.13/24 ", "eth0=10.0.0.13/24 "
	for name, c := range map[string]struct {
		former, options, atStart, warning string
		later, want                       string
	}{
		"listed, beside docker0":         {"", "retry_join=10.0.0.13", docker, "172.17.0.1, which is a guess", docker + private, "10.0.0.13"},
		"listed by name":                 {"", "retry_join=web3", public, "192.0.2.13, which is a guess", public + private, "10.0.0.13"},
		"not listed":                     {"", "retry_join=10.0.0.11", public, "is a guess", public + private, "10.0.0.13"},
		"IPv6":                           {"", "retry_join=fd00::11", docker, "is a guess", docker + "eth0=fd00::13/64", "fd00::13"},
		"IPv6 with bind for IPv4":        {"", "retry_join=fd00::13 bind=0.0.0.0", docker, "is a guess", docker + "eth0=fd00::13/64", ""},
		"former, without retry_join":     {"10.0.0.13", "", docker, "former address 10.0.0.13", docker + private, "10.0.0.13"},
		"former, while DNS is down":      {"10.0.0.13", "retry_join=unknown", public, "former address 10.0.0.13", public + private, "10.0.0.13"},
		"former, and there from boot":    {"10.0.0.13", "", docker + private, "", docker + private, ""},
		"a wrong former address":         {"172.17.0.1", "retry_join=10.0.0.11", docker, "", docker + private, "10.0.0.13"},
		"a new address from DHCP":        {"10.0.0.99", "retry_join=10.0.0.11", private, "", private, ""},
		"a new machine":                  {"", "retry_join=10.0.0.11", private, "", private + docker, ""},
		"docker0 comes late":             {"", "retry_join=unknown", public, "is a guess", public + docker, ""},
		"advertise is set":               {"10.0.0.13", "retry_join=10.0.0.13 advertise=192.0.2.13", public, "", public + private, ""},
		"bind is set":                    {"10.0.0.13", "retry_join=10.0.0.13 bind=192.0.2.13", public, "", public + private, ""},
		"-dev has nothing to start from": {"", "retry_join=10.0.0.13 bind=0.0.0.0 dev=true", public, "", public + private, ""},
	} {
		out, err := loadOn(t, routed(c.atStart), c.former, c.options)
		if got := out.Runtime.Address.Warning; err != nil || out.Awaited != "" || !strings.Contains(got, c.warning) || c.warning == "" && got != "" {
			t.Errorf("%s: warning %q, want %q; awaits %q: %v", name, got, c.warning, out.Awaited, err)
			continue
		}
		if addr, _, ok := out.Runtime.BetterAddress(routed(c.atStart)); ok {
			t.Errorf("%s: changes to %s without a reason", name, addr)
		}
		if addr, choice, ok := out.Runtime.BetterAddress(routed(c.later)); ok != (c.want != "") || ok && (addr.String() != c.want || choice.Warning != "") {
			t.Errorf("%s: changes to %s with the warning %q, want %q", name, addr, choice.Warning, c.want)
		}
	}
}

func TestLoad_awaitsAnAddress(t *testing.T) {
	t.Parallel()
	const bridges = "docker0=172.17.0.1/16 br0=172.18.0.1/16"
	for name, c := range map[string]struct{ addrs, former, options, want string }{
		"none":                        {"", "", "retry_join=10.0.0.11", "no address"},
		"none, and -join":             {"", "", "join=10.0.0.11", ""},
		"none, and another problem":   {"", "", "retry_join=10.0.0.11 log_level=loud", ""},
		"several without a route":     {bridges, "", "retry_join=10.0.0.11", "several addresses"},
		"several without the former":  {bridges, "10.0.0.13", "", "several addresses"},
		"several, and nothing to say": {bridges, "", "", ""},
		"bind is missing":             {bridges, "", "retry_join=10.0.0.11 bind=10.0.0.13", ""},
		"the network of a virtual IP": {"wan=192.0.2.13/24", "", "retry_join=10.0.0.11 virtual_ip=10.0.0.100/24", "virtual_ip 10.0.0.100/24"},
		"a wrong virtual IP":          {"eth0=10.0.0.13/24", "", "retry_join=10.0.0.11 virtual_ip=10.9.0.100/24", ""},
	} {
		if out, _ := loadOn(t, routed(c.addrs), c.former, c.options); !strings.Contains(out.Awaited, c.want) || c.want == "" && out.Awaited != "" {
			t.Errorf("%s: awaits %q, want %q", name, out.Awaited, c.want)
		}
	}
}
