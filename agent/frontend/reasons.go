package frontend

import (
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/rondel-project/rondel/agent/catalog"
	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/api"
)

// heavyClient is the share of an instance's requests from which one client counts as the
// reason for its load.
const heavyClient = 0.25

// explain sets Even, Rebalance and Reasons. Each reason is a comparison of figures that the
// balance or the catalog shows. slots is an equal share of a member.
func explain(b *api.ServiceBalance, instances []catalog.Instance, slots int) {
	if !b.HasZones() {
		compare(b, instances, slots)
		return
	}
	b.Even = true
	crossing, done := 0, map[string]bool{}
	for _, i := range b.Instances {
		crossing += i.CrossZone
		if !done[i.Zone] {
			done[i.Zone] = true
			explainZone(b, i.Zone, instances, slots)
		}
	}
	if crossing > 0 {
		b.Reasons = append(b.Reasons, fmt.Sprintf("%d of %d clients have used an instance outside the zone in which they arrive. `-fix` does not move them: "+
			"browsers move by themselves when their zone has room, unless the route or their connection keeps them at their instance.", crossing, b.Clients))
	}
}

// explainZone compares the instances of one zone, by the clients that arrive in that zone.
func explainZone(b *api.ServiceBalance, zone string, all []catalog.Instance, slots int) {
	var part api.ServiceBalance
	var instances []catalog.Instance
	open := slices.ContainsFunc(b.Instances, func(i api.InstanceBalance) bool { return i.Zone == zone && i.Share > 0 })
	for n, i := range b.Instances {
		if i.Zone != zone {
			continue
		}
		i.ID, i.Clients = nameOf(b.Instances, n), i.Clients-i.CrossZone
		if !open { // no instance of the zone could take them
			i.Clients, i.Requests = 0, 0
		}
		part.Clients, part.Requests = part.Clients+i.Clients, part.Requests+i.Requests
		part.Instances, instances = append(part.Instances, i), append(instances, all[n])
	}
	compare(&part, instances, slots)
	b.Even, b.Rebalance = b.Even && part.Even, b.Rebalance || part.Rebalance
	where := "In zone " + zone
	if zone == "" {
		where = "Without a zone"
	}
	for _, reason := range part.Reasons {
		b.Reasons = append(b.Reasons, where+": "+reason)
	}
}

// compare is explain for instances that share their clients.
func compare(b *api.ServiceBalance, instances []catalog.Instance, slots int) {
	b.Even = true
	add := func(format string, args ...any) { b.Reasons = append(b.Reasons, fmt.Sprintf(format, args...)) }
	first := time.Time{} // when the first instance became available
	for _, i := range b.Instances {
		if first.IsZero() || !i.Since.IsZero() && i.Since.Before(first) {
			first = i.Since
		}
	}
	equal, shares := 1/float64(len(instances)), false
	for n, i := range b.Instances {
		in := instances[n]
		i.ID = nameOf(b.Instances, n)
		switch {
		case in.Health == catalog.Critical:
			add("%s gets no requests: %s.", i.ID, in.Reason)
		case in.Draining:
			add("%s gets no new clients: it drains.", i.ID)
		case in.Weight == 0:
			add("%s gets no new clients: its weight is 0.", i.ID)
		case i.Share == 0 && in.Backup:
			add("%s gets no requests: it is a backup, and another instance is healthy.", i.ID)
		case !shares && math.Abs(i.Share-equal) > 0.01 && !slices.ContainsFunc(b.Instances, func(o api.InstanceBalance) bool { return o.Share == 0 }):
			shares = true
			add("The shares of new clients differ, because the weights or the reported loads do: %s.", listShares(b.Instances, instances))
		}
		want := i.Share * float64(b.Clients)
		if off := float64(i.Clients) - want; math.Abs(off) > tolerance(want) {
			b.Even = false
			explainClients(add, b, i, off < 0, first, slots)
		}
		explainRequests(add, b, i)
	}
}

// tolerance is how far a number of clients may be from its share: as far as chance takes it.
func tolerance(want float64) float64 { return max(0.15*want, 2*math.Sqrt(want), 2) }

func explainClients(add func(string, ...any), b *api.ServiceBalance, i api.InstanceBalance, few bool, first time.Time, equal int) {
	switch {
	case few && i.Share > 0 && i.Since.Sub(first) > time.Second:
		add("%s has %d of %d clients: it is available since %s, and clients that came before stay at the others.",
			i.ID, i.Clients, b.Clients, i.Since.Format(time.RFC3339))
	case few && i.Slots < equal*3/4, !few && i.Slots > equal*5/4:
		b.Rebalance = true
		add("%s has %d of %d clients: its member %s serves %d of %d slots, and clients follow their sessions; `rondel ring rebalance` gives every member its share.",
			i.ID, i.Clients, b.Clients, i.Member, i.Slots, ring.Slots)
	default:
		add("%s has %d of %d clients, %.0f%% would be its share: clients stay at their instance, and only new ones are distributed.",
			i.ID, i.Clients, b.Clients, i.Share*100)
	}
}

// explainRequests compares the requests for each client.
func explainRequests(add func(string, ...any), b *api.ServiceBalance, i api.InstanceBalance) {
	if b.Requests < 100 || float64(i.Requests) < 1.25*i.Share*float64(b.Requests) {
		return
	}
	each, all := float64(i.Requests)/float64(max(i.Clients, 1)), float64(b.Requests)/float64(max(b.Clients, 1))
	switch {
	case i.TopClient >= heavyClient && i.Clients > 1:
		add("%s gets %d of %d requests: one client sends %.0f%% of them.", i.ID, i.Requests, b.Requests, i.TopClient*100)
	case each > 1.25*all:
		add("%s gets %d of %d requests: its clients send %.1f each, the average is %.1f.", i.ID, i.Requests, b.Requests, each, all)
	}
}

// nameOf returns the id of an instance, and its member if others have the same id.
func nameOf(all []api.InstanceBalance, n int) string {
	for other, i := range all {
		if other != n && i.ID == all[n].ID {
			return i.ID + " on " + all[n].Member
		}
	}
	return all[n].ID
}

func listShares(shares []api.InstanceBalance, instances []catalog.Instance) string {
	text := ""
	for n, i := range instances {
		if n > 0 {
			text += ", "
		}
		text += fmt.Sprintf("%s %.0f%% (weight %d, load %.0f%%)", nameOf(shares, n), shares[n].Share*100, i.Weight, i.Load*100)
	}
	return text
}
