package main

import (
	"fmt"
	"slices"
	"time"

	"github.com/rondel-project/rondel/scripts/bench/report"
)

// samples has one value for each round of a case.
type samples struct{ cpu, latency, rate []float64 }

// results collects the rows of the tables.
type results struct {
	pages, frozen string
	others        []float64 // cores that other processes used in each round
	absences      []float64 // seconds before each round of returning users
}

func median(values []float64) float64 { return slices.Sorted(slices.Values(values))[len(values)/2] }

func hundredths(n float64) string { return fmt.Sprintf("%.2f", n) }

// addPages adds a row for each site. The first two are the peers.
func (r *results) addPages(load string, sites []*site, all []samples) {
	cpu := func(i int) string { return report.Decimal(median(all[i].cpu)) }
	latency := func(i int) string { return hundredths(median(all[i].latency)) }
	for i, s := range sites {
		var toPlain, toEncrypting, latencyRatio string
		if i > 0 {
			toPlain, latencyRatio = report.Ratio(cpu(i), cpu(0)), report.Ratio(latency(i), latency(0))
		}
		if i > 1 {
			toEncrypting = report.Ratio(cpu(i), cpu(1))
		}
		r.pages += report.Row(load+": "+s.name, cpu(i), toPlain, toEncrypting, latency(i), latencyRatio, report.Count(median(all[i].rate)))
	}
}

func (r *results) addFrozen(name string, reads, writes []float64) {
	r.frozen += report.Row(name, hundredths(median(reads)), hundredths(slices.Max(reads)), hundredths(median(writes)), hundredths(slices.Max(writes)))
}

func (r *results) pageTable(rounds int, length time.Duration) string {
	if r.pages == "" {
		return ""
	}
	table := report.Header("a page", "CPU time, µs", "ratio", "to TLS and WAIT", "median latency, ms", "ratio", "pages/s") + r.pages +
		report.Rounds(rounds, length.Seconds(), median(r.others))
	if len(r.absences) > 0 {
		table += fmt.Sprintf("Returning users were away for %.0f to %.0f s.\n", slices.Min(r.absences), slices.Max(r.absences))
	}
	return table
}

func (r *results) frozenTable() string {
	if r.frozen == "" {
		return ""
	}
	return report.Header("longest wait, s", "read, median round", "read, worst round", "write, median round", "write, worst round") + r.frozen
}
