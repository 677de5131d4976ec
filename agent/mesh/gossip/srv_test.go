package gossip

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strings"
	"testing"
)

func (names) LookupSRV(context.Context, string, string, string) (string, []*net.SRV, error) {
	return "", nil, errors.New("no such host")
}

type srvRecords struct {
	names
	records []*net.SRV
}

func (s srvRecords) LookupSRV(context.Context, string, string, string) (string, []*net.SRV, error) {
	return "", s.records, nil
}

func TestResolve_srvRecords(t *testing.T) {
	t.Parallel()
	hosts := names{
		"a.": {netip.MustParseAddr("10.0.0.1")},
		"b.": {netip.MustParseAddr("10.0.0.2"), netip.MustParseAddr("2001:db8::2")},
	}
	for name, c := range map[string]struct {
		by          Resolver
		want, fault string
	}{
		"each has its port": {srvRecords{hosts, []*net.SRV{{Target: "a.", Port: 1}, {Target: "b.", Port: 2}}}, "[10.0.0.1:1 10.0.0.2:2 [2001:db8::2]:2]", "[]"},
		"this agent":        {srvRecords{hosts, []*net.SRV{{Target: "a.", Port: 8701}}}, "[]", "[]"},
		"a stale target":    {srvRecords{hosts, []*net.SRV{{Target: "gone.", Port: 1}, {Target: "a.", Port: 1}}}, "[10.0.0.1:1]", "no such host"},
		"no service":        {srvRecords{hosts, []*net.SRV{{Target: ".", Port: 1}, {Target: "a."}}}, "[]", "no SRV record has a target"},
		"no records":        {hosts, "[]", `join "_gossip._tcp.example.com": no such host`},
	} {
		got, errs := resolve(t.Context(), c.by, []string{"_gossip._tcp.example.com"}, mustAddr("10.0.0.1:8701"))
		if fmt.Sprint(got) != c.want || !strings.Contains(fmt.Sprint(errs), c.fault) {
			t.Errorf("%s: got %v and %v, want %s and %s", name, got, errs, c.want, c.fault)
		}
	}

	many := srvRecords{names: hosts}
	for port := range uint16(1000) {
		many.records = append(many.records, &net.SRV{Target: "a.", Port: port + 1})
	}
	if got, err := resolveSRV(t.Context(), many, "_gossip._udp.example.com."); len(got) != maxSRV || err != nil {
		t.Errorf("1000 records: got %d addresses and %v", len(got), err)
	}
}
