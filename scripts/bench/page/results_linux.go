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
}

func median(values []float64) float64 { return slices.Sorted(slices.Values(values))[len(values)/2] }

func hundredths(n float64) string { return fmt.Sprintf("%.2f", n) }

func (r *results) addPage(name string, s, peer *samples) {
	cpu, latency := report.Decimal(median(s.cpu)), hundredths(median(s.latency))
	var cpuRatio, latencyRatio string
	if s != peer {
		cpuRatio, latencyRatio = report.Ratio(cpu, report.Decimal(median(peer.cpu))), report.Ratio(latency, hundredths(median(peer.latency)))
	}
	r.pages += report.Row(name, cpu, cpuRatio, latency, latencyRatio, report.Count(median(s.rate)))
}

func (r *results) addFrozen(name string, reads, writes []float64) {
	r.frozen += report.Row(name, hundredths(median(reads)), hundredths(slices.Max(reads)), hundredths(median(writes)), hundredths(slices.Max(writes)))
}

func (r *results) tables(rounds int, length time.Duration) (text string) {
	if r.pages != "" {
		text = report.Header("a page", "CPU time, µs", "ratio", "median latency, ms", "ratio", "pages/s") + r.pages +
			report.Rounds(rounds, length.Seconds(), median(r.others)) + "\n"
	}
	if r.frozen != "" {
		text += report.Header("longest wait, s", "read, median round", "read, worst round", "write, median round", "write, worst round") + r.frozen
	}
	return text
}
