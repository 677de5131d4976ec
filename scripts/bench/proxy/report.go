package main

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/scripts/bench/peers"
	"github.com/rondel-project/rondel/scripts/bench/report"
)

// results are the results of a run.
type results struct {
	settings
	tables
	idle  map[string][]idleRow // by kind and peer
	order []string             // of idle
}

func (r *results) addIdle(name string, i idleRow) {
	if r.idle == nil {
		r.idle = map[string][]idleRow{}
	}
	if r.idle[name] == nil {
		r.order = append(r.order, name)
	}
	r.idle[name] = append(r.idle[name], i)
}

// limits returns the limits that Rondel should meet.
func limits() (all []limit) {
	small, large := cases[0].name, cases[2].name
	const rondel = "Rondel"
	for _, c := range cases {
		if c.limit > 0 {
			all = append(all, limit{c.name + ": processor time, of HAProxy's", c.name, rondel, base, cpuOf, c.limit})
		}
	}
	all = slices.Concat(all, siteLimits(), rulesLimits())
	return append(all,
		limit{"1 KiB: p99, of HAProxy's", small, rondel, base, p99Of, 1.5},
		limit{"1 KiB: processor time, of Caddy's", small, rondel, "Caddy", cpuOf, 0.25},
		limit{"64 KiB: processor time, of HAProxy's with splicing", large, rondel, spliced, cpuOf, 1},
	)
}

// text formats all tables.
func (r *results) text() string {
	var b strings.Builder
	if t := r.limitTable(limits()); t != "" {
		b.WriteString(t + "\n")
	}
	for _, name := range r.cases {
		to := base
		if isSiteCase(name) {
			to = siteBase
		} else if name == rulesCase.name {
			to = rulesBase
		}
		b.WriteString(r.table(name, to) + "\n")
	}
	if len(r.order) > 0 {
		b.WriteString(r.idleTable() + "\n")
	}
	return b.String()
}

func (r *results) idleTable() string {
	var b strings.Builder
	b.WriteString("| 1,000 idle connections | KiB of RSS each | rounds | CPU, ms a second | without them |\n| --- | ---: | --- | ---: | ---: |\n")
	for _, peer := range r.order {
		rows := r.idle[peer]
		low, high := rows[0].each, rows[0].each
		for _, s := range rows {
			low, high = min(low, s.each), max(high, s.each)
		}
		fmt.Fprintf(&b, "| %s | %.1f | %.1f–%.1f | %.1f | %.1f |\n", peer, median(rows, func(s idleRow) float64 { return s.each }), low, high,
			median(rows, func(s idleRow) float64 { return s.idle }), median(rows, func(s idleRow) float64 { return s.none }))
	}
	return b.String()
}

// page writes the sections of the performance page for which the run has results.
func (r *results) page(file string) error {
	if len(r.idle) > 0 {
		if err := report.Write(file, "connections", r.idleSummary(), peers.Versions()...); err != nil {
			return err
		}
	}
	if len(r.cases) == 0 {
		return nil
	}
	var compared, site []string
	for _, name := range r.cases {
		if isSiteCase(name) {
			site = append(site, name)
		} else if name != rulesCase.name {
			compared = append(compared, name)
		}
	}
	var all []row
	for _, rows := range r.rows {
		all = append(all, rows...)
	}
	rounds := report.Rounds(r.Rounds, r.Length.Seconds(), median(all, func(r row) float64 { return r.others }))
	var errs []error
	if len(site) > 0 {
		errs = append(errs, report.Write(file, "site", r.summary(site, "Rondel", siteBase)+rounds, peers.Versions()...))
	}
	if len(compared) > 0 {
		errs = append(errs, report.Write(file, "proxy", r.summary(compared, "Rondel", base)+rounds, peers.Versions()...))
	}
	if slices.Contains(r.cases, rulesCase.name) {
		errs = append(errs, report.Write(file, "rules", r.rulesSummary()+rounds))
	}
	return errors.Join(errs...)
}

// idleSummary formats the memory of idle connections, with a column for each peer.
func (r *results) idleSummary() string {
	var header, body string
	for _, kind := range idleKinds {
		var names, cells []string
		for _, name := range r.order {
			if peer, ok := strings.CutPrefix(name, kind.name+", "); ok {
				names = append(names, peer)
				cells = append(cells, report.Decimal(median(r.idle[name], func(s idleRow) float64 { return s.each })))
			}
		}
		if len(names) > 0 {
			header, body = report.Header("RSS per idle connection, KiB", names...), body+report.Row(kind.name, cells...)
		}
	}
	return header + body
}
