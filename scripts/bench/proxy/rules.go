package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/scripts/bench/load"
	"github.com/rondel-project/rondel/scripts/bench/peers"
	"github.com/rondel-project/rondel/scripts/bench/report"
)

// rulesCase compares Rondel with itself: what do the rules that refuse crawlers cost a browser?
var rulesCase = benchCase{name: "rules: 500 crawlers", plan: load.Plan{Path: "/1k", UserAgent: chrome}}

const chrome = "Mozilla/5.0 (Windows NT 10.0; Win64; x64) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/131.0.0.0 Safari/537.36"

// The peers of that case.
const (
	rulesBase   = "no rules"
	inTwoLists  = "in two lists"
	inRoutes    = "a route for each"
	atOtherHost = "at another host"
)

func rulesLimits() []limit {
	name := rulesCase.name
	return []limit{
		{name + ": CPU time, of that without them", name, inTwoLists, rulesBase, cpuOf, 1.25},
		{name + " at another host: the same", name, atOtherHost, rulesBase, cpuOf, 1},
	}
}

// crawlerRoutes returns routes that refuse 500 made-up names at a host, with so many in each pattern.
func crawlerRoutes(host string, each int) string {
	rnd, names := rand.New(rand.NewPCG(1, 1)), make([]string, 500)
	for i := range names {
		name := make([]byte, 5+rnd.IntN(4))
		for j := range name {
			name[j] = byte('a' + rnd.IntN(26))
		}
		names[i] = string(name) + []string{"bot", "spider", ""}[i%3]
	}
	text := "route \"shop\" {}\n"
	for list := range slices.Chunk(names, each) {
		text += fmt.Sprintf("route %q {\n  host = %q\n  when { header = { User-Agent = %q } }\n  respond { status = 403 }\n}\n", list[0], host, "~(?i)"+strings.Join(list, "|"))
	}
	return text
}

// rules measures rulesCase.
func (s *settings) rules(ctx context.Context, res *results) error {
	if !s.Only.MatchString(rulesCase.name) {
		return nil
	}
	f, err := s.newFleet(false, res)
	if err != nil {
		return err
	}
	defer f.group.Close()
	at, err := f.startInstances(ctx, 3)
	if err != nil {
		return err
	}
	const host = "shop.example.com" // of the load
	list := []peers.Peer{
		peers.Rondel(rulesBase, s.Bin), peers.RondelWith(inTwoLists, s.Bin, crawlerRoutes(host, 250)),
		peers.RondelWith(inRoutes, s.Bin, crawlerRoutes(host, 1)), peers.RondelWith(atOtherHost, s.Bin, crawlerRoutes("blog.example.com", 250)),
	}
	if s.Against != "" {
		list = append(list, peers.Rondel(rulesBase+", before", s.Against), peers.RondelWith(inTwoLists+", before", s.Against, crawlerRoutes(host, 250)))
	}
	var running []*runningPeer
	for _, p := range list {
		st, err := f.start(ctx, p, peers.Setting{Instances: at})
		if err != nil {
			return err
		}
		running = append(running, st)
	}
	return f.measure(ctx, rulesCase, running)
}

// rulesSummary formats rulesCase for the performance page.
func (r *results) rulesSummary() string {
	text := report.Header("500 names of crawlers", "CPU time per request, µs", "÷ no rules")
	for _, peer := range []string{rulesBase, inTwoLists, inRoutes, atOtherHost} {
		ratio, _, _, _ := r.ratio(rulesCase.name, peer, rulesBase, cpuOf)
		text += report.Row(peer, report.Decimal(median(r.rowsOf(rulesCase.name, peer), cpuOf)), fmt.Sprintf("%.2f", ratio))
	}
	return text
}
