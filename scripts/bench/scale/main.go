package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/rondel-project/rondel/internal/agents"
	"github.com/rondel-project/rondel/scripts/bench/harness"
	"github.com/rondel-project/rondel/scripts/bench/report"
)

func main() {
	list := flag.String("sizes", "50,75,100", "the numbers of agents, ascending")
	keep := flag.String("keep", "", "keep the agents' logs in this directory")
	harness.Main("bench-scale", func(ctx context.Context, o harness.Options) error { return run(ctx, o, *list, *keep) })
}

func run(ctx context.Context, o harness.Options, list, keep string) (err error) {
	var sizes []int
	for text := range strings.SplitSeq(list, ",") {
		n, _ := strconv.Atoi(text)
		sizes = append(sizes, n)
	}
	if !slices.IsSorted(sizes) || sizes[0] <= founders || slices.Max(sizes) > 240 {
		return errors.New("SIZES must be ascending numbers from 4 to 240, such as 25,50")
	}
	dir, err := os.MkdirTemp(keep, "scale")
	if err != nil {
		return fmt.Errorf("create a directory for the logs; KEEP must name one that exists: %w", err)
	}
	if keep == "" {
		defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	}
	all, err := agents.NewGrowing(o.Bin, dir, founders, slices.Max(sizes))
	if err != nil {
		return err
	}
	c := cluster{all}
	defer c.Close()
	if err := c.found(ctx); err != nil {
		return err
	}
	table := report.Header("agents", "even shares after growth, s", "writes failed", "all healthy, s", "after a kill, s, worst", "after starvation, s", "keys lost", "idle, % of a core, mean", "RSS, MiB, mean")
	fmt.Print(table)
	for _, size := range sizes {
		row, err := c.measure(ctx, size)
		if errors.Is(err, errUnhealthy) && ctx.Err() == nil { // that is a result, and larger sizes would be no better
			_, _ = fmt.Fprintln(os.Stderr, err)
			row = report.Row(strconv.Itoa(size), "not healthy within "+strconv.Itoa(int(giveUp.Seconds()))+" s of a step", "", "", "", "", "", "", "")
		} else if err != nil {
			return fmt.Errorf("%d agents: %w", size, err)
		}
		fmt.Print(row)
		if table += row; err != nil {
			break
		}
	}
	return report.Write(o.Report, "scale", table)
}
