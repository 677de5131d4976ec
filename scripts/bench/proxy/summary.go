package main

import (
	"slices"

	"github.com/rondel-project/rondel/scripts/bench/report"
)

// summary formats cases for the performance page: a table of CPU time, with the ratio of subject
// to base, and one of throughput and latency. Both have a column for each peer.
func (t *tables) summary(cases []string, subject, base string) string {
	var peers []string
	for _, name := range cases {
		for _, peer := range t.peers[name] {
			if !slices.Contains(peers, peer) {
				peers = append(peers, peer)
			}
		}
	}
	cost := report.Header("CPU time per request, µs", append(slices.Clone(peers), subject+" ÷ "+base)...)
	speed := report.Header("requests/s (p99 latency, ms)", peers...)
	for _, name := range cases {
		var costs, speeds []string
		for _, peer := range peers {
			costs, speeds = append(costs, t.cell(name, peer, costCell)), append(speeds, t.cell(name, peer, speedCell))
		}
		cost += report.Row(name, append(costs, report.Ratio(t.cell(name, subject, costCell), t.cell(name, base, costCell)))...)
		speed += report.Row(name, speeds...)
	}
	return cost + "\n" + speed
}

func (t *tables) cell(name, peer string, format func([]row) string) string {
	switch rows := t.rowsOf(name, peer); {
	case len(rows) == 0:
		return ""
	case t.errors(name, peer) != "":
		return "failed"
	default:
		return format(rows)
	}
}

func costCell(rows []row) string { return report.Decimal(median(rows, cpuOf)) }

func speedCell(rows []row) string {
	return report.Count(median(rows, rateOf)) + " (" + report.Decimal(median(rows, p99Of)) + ")"
}
