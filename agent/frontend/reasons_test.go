package frontend

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rondel-project/rondel/agent/catalog"
	"github.com/rondel-project/rondel/api"
)

// Each reason follows from the numbers. If the distribution is even, there is none.
func TestExplain_reasonsFollowFromTheFigures(t *testing.T) {
	t.Parallel()
	at := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	for want, change := range map[string]func(b *api.ServiceBalance, in []catalog.Instance){
		"": func(*api.ServiceBalance, []catalog.Instance) {},
		"b has 5 of 105 clients: it is available since 2026-01-02T03:05:05Z": func(b *api.ServiceBalance, _ []catalog.Instance) {
			b.Instances[1].Clients, b.Clients, b.Instances[1].Since = 5, 105, at.Add(time.Minute)
		},
		"b has 5 of 105 clients: its member m2 serves 100 of 1024 slots": func(b *api.ServiceBalance, _ []catalog.Instance) {
			b.Instances[1].Clients, b.Clients, b.Instances[1].Slots = 5, 105, 100
		},
		"b has 5 of 105 clients, 50% would be its share": func(b *api.ServiceBalance, _ []catalog.Instance) {
			b.Instances[1].Clients, b.Clients = 5, 105
		},
		"a on m2 has 5 of 105 clients, 50% would be its share": func(b *api.ServiceBalance, _ []catalog.Instance) {
			b.Instances[1].Clients, b.Clients, b.Instances[1].ID = 5, 105, "a"
		},
		"a 75% (weight 300, load 0%), b 25% (weight 100, load 0%)": func(b *api.ServiceBalance, in []catalog.Instance) {
			in[0].Weight, b.Instances[0].Share, b.Instances[1].Share = 300, 0.75, 0.25
			b.Instances[0].Clients, b.Instances[1].Clients = 150, 50
		},
		"b gets no new clients: it drains": func(b *api.ServiceBalance, in []catalog.Instance) {
			in[1].Draining, b.Instances[0].Share, b.Instances[1].Share = true, 1, 0
			b.Instances[0].Clients, b.Instances[1].Clients = 200, 0
		},
		"b gets 900 of 1000 requests: one client sends 60%": func(b *api.ServiceBalance, _ []catalog.Instance) {
			b.Instances[0].Requests, b.Instances[1].Requests, b.Instances[1].TopClient = 100, 900, 0.6
		},
		"b gets 900 of 1000 requests: its clients send 9.0 each, the average is 5.0": func(b *api.ServiceBalance, _ []catalog.Instance) {
			b.Instances[0].Requests, b.Instances[1].Requests = 100, 900
		},
	} {
		b := api.ServiceBalance{Clients: 200, Requests: 1000, Instances: []api.InstanceBalance{
			{ID: "a", Member: "m1", Share: 0.5, Clients: 100, Requests: 500, Slots: 512, Since: at},
			{ID: "b", Member: "m2", Share: 0.5, Clients: 100, Requests: 500, Slots: 512, Since: at},
		}}
		in := []catalog.Instance{{ID: "a", Weight: 100, Health: catalog.Passing}, {ID: "b", Weight: 100, Health: catalog.Passing}}
		change(&b, in)
		explain(&b, in, 512)
		if (want == "") != (len(b.Reasons) == 0) || want != "" && !slices.ContainsFunc(b.Reasons, func(r string) bool { return strings.Contains(r, want) }) {
			t.Errorf("want %q, got %q", want, b.Reasons)
		}
		if few := strings.Contains(want, "has 5 of"); b.Even == few || b.Rebalance != strings.Contains(want, "slots") {
			t.Errorf("%q: even %v, rebalance %v", want, b.Even, b.Rebalance)
		}
	}
}

func TestExplain_comparesWithinZones(t *testing.T) {
	t.Parallel()
	in := func(id string, share float64, clients, crossing int) api.InstanceBalance {
		return api.InstanceBalance{ID: id, Zone: id[:1], Share: share, Clients: clients, CrossZone: crossing, Slots: 341}
	}
	for name, tc := range map[string]struct {
		instances []api.InstanceBalance
		moves     int
		reason    string
	}{
		"all in one zone":   {[]api.InstanceBalance{in("a1", 1, 36, 0), in("b1", 1, 0, 0), in("c1", 1, 0, 0)}, 0, ""},
		"crossing":          {[]api.InstanceBalance{in("a1", 1, 0, 0), in("b1", 0.5, 20, 12), in("b2", 0.5, 8, 0)}, 0, "12 of 28 clients have used an instance outside"},
		"uneven in a zone":  {[]api.InstanceBalance{in("a1", 0.5, 36, 0), in("a2", 0.5, 0, 0), in("b1", 1, 90, 0)}, 18, "In zone a: a1 has 36 of 36 clients, 50%"},
		"nowhere to put it": {[]api.InstanceBalance{in("a1", 0, 36, 0), in("b1", 1, 0, 0)}, 0, "In zone a: a1 gets no new clients"},
	} {
		b, moves := api.ServiceBalance{Instances: tc.instances}, 0
		var instances []catalog.Instance
		for _, i := range b.Instances {
			b.Clients, moves = b.Clients+i.Clients, moves+max(b.Surplus(i), 0)
			instances = append(instances, catalog.Instance{ID: i.ID, Weight: 100, Health: catalog.Passing, Draining: i.Share == 0})
		}
		explain(&b, instances, 341)
		got := strings.Join(b.Reasons, " ")
		if moves != tc.moves || b.Even != (moves == 0) || !strings.Contains(got, tc.reason) || (got == "") != (tc.reason == "") {
			t.Errorf("%s: %d moves, even %v, reasons %q", name, moves, b.Even, got)
		}
	}
}
