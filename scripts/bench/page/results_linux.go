package main

import (
	"fmt"
	"slices"
	"time"

	"github.com/rondel-project/rondel/scripts/bench/report"
)

// samples has one value for each round of a case.
type samples struct{ cpu, latency, rate []float64 }

// results collects the rows of the table of pages.
type results struct {
	pages    string
	others   []float64 // cores that other processes used in each round
	absences []float64 // seconds before each round of returning users
}

func median(values []float64) float64 { return slices.Sorted(slices.Values(values))[len(values)/2] }

func hundredths(n float64) string { return fmt.Sprintf("%.2f", n) }

// addPages adds a row for each site. The first two are the peers.
func (r *results) addPages(load string, sites []*site, all []samples) {
	cpu := func(i int) string { return report.Decimal(median(all[i].cpu)) }
	latency := func(i int) string { return hundredths(median(all[i].latency)) }
	for i, s := range sites {
		var extra, toPlain, toEncrypting, latencyRatio string
		if i > 0 {
			extra = extraCPU(all[i], all[0])
			toPlain, latencyRatio = report.Ratio(cpu(i), cpu(0)), report.Ratio(latency(i), latency(0))
		}
		if i > 1 {
			toEncrypting = report.Ratio(cpu(i), cpu(1))
		}
		r.pages += report.Row(load+": "+s.name, cpu(i), extra, toPlain, toEncrypting, latency(i), latencyRatio, report.Count(median(all[i].rate)))
	}
}

// extraCPU returns the median and the range of a site's CPU time less the control's in the same round, in milliseconds.
// The machine's speed drifts between rounds, so this varies less than the difference of their medians.
func extraCPU(s, control samples) string {
	var extra []float64
	for round, cpu := range s.cpu {
		extra = append(extra, (cpu-control.cpu[round])/1000)
	}
	return fmt.Sprintf("%.2f (%.2f to %.2f)", median(extra), slices.Min(extra), slices.Max(extra))
}

func (r *results) pageTable(rounds int, length time.Duration) string {
	table := report.Header("a page", "CPU time, µs", "extra, ms (range)", "ratio", "to TLS and WAIT", "median latency, ms", "ratio", "pages/s") + r.pages +
		report.Rounds(rounds, length.Seconds(), median(r.others))
	if len(r.absences) > 0 {
		table += fmt.Sprintf("Returning users were away for %.0f to %.0f s.\n", slices.Min(r.absences), slices.Max(r.absences))
	}
	return table
}
