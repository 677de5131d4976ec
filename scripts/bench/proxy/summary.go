package main

import (
	"slices"

	"github.com/rondel-project/rondel/scripts/bench/report"
)

// summary formats cases for the performance page: the CPU time of each peer, the ratio of subject
// to base, and the throughput and latency of these two.
func (t *tables) summary(cases []string, subject, base string) string {
	var peers []string
	for _, name := range cases {
		for _, peer := range t.peers[name] {
			if !slices.Contains(peers, peer) {
				peers = append(peers, peer)
			}
		}
	}
	const speed = ": requests/s (p99, ms)"
	table := report.Header("CPU time per request, µs", append(slices.Clone(peers), subject+" ÷ "+base, base+speed, subject+speed)...)
	for _, name := range cases {
		var cells []string
		for _, peer := range peers {
			cells = append(cells, t.cell(name, peer, costCell))
		}
		ratio := report.Ratio(t.cell(name, subject, costCell), t.cell(name, base, costCell))
		table += report.Row(name, append(cells, ratio, t.cell(name, base, speedCell), t.cell(name, subject, speedCell))...)
	}
	return table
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
