package main

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/rondel-project/rondel/scripts/bench/harness"
	"github.com/rondel-project/rondel/scripts/bench/report"
)

func main() { harness.Main("bench-flood", run, floodRole, applicationRole) }

func run(ctx context.Context, o harness.Options) error {
	var names []string
	for _, f := range floods {
		names = append(names, f.name)
	}
	if err := harness.NeedMatch("ONLY", o.Only, names); err != nil {
		return err
	}
	table, err := measureBuild(ctx, o, o.Bin)
	if err != nil {
		return err
	}
	if o.Against != "" {
		fmt.Print("\nThe other build:\n\n")
		if _, err := measureBuild(ctx, o, o.Against); err != nil {
			return fmt.Errorf("the other build: %w", err)
		}
	}
	return report.Write(o.Report, "flood", table)
}

// measureBuild prints the table of one binary row by row, and returns it.
func measureBuild(ctx context.Context, o harness.Options, bin string) (string, error) {
	table := report.Header("flood", "GOMAXPROCS", "served per second", "median, ms", "99.9 %, ms", "slowest, ms", "99.9 % of the control, ms")
	fmt.Print(table)
	for _, cpus := range []int{2, 1} {
		rows, err := measureSite(ctx, o, bin, cpus)
		if err != nil {
			return "", err
		}
		table += rows
	}
	return table, nil
}

func measureSite(ctx context.Context, o harness.Options, bin string, cpus int) (rows string, _ error) {
	s := &site{}
	defer s.close()
	if err := s.start(ctx, bin, cpus); err != nil {
		return "", err
	}
	length := time.Duration(o.Rounds) * o.Length
	for _, f := range floods {
		if !o.Only.MatchString(f.name) {
			continue
		}
		r, err := s.measure(ctx, f, length)
		if err != nil {
			return "", fmt.Errorf("%s, GOMAXPROCS=%d: %w", f.name, cpus, err)
		}
		row := report.Row(f.name, strconv.Itoa(cpus), f.format(r.rate), ms(r.agent, 0.5), ms(r.agent, 0.999), ms(r.agent, 1), ms(r.control, 0.999))
		fmt.Print(row)
		rows += row
	}
	return rows, nil
}

// ms formats a quantile of sorted latencies.
func ms(took []time.Duration, quantile float64) string {
	return report.Decimal(took[int(quantile*float64(len(took)-1))].Seconds() * 1000)
}
