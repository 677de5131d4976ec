package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"github.com/rondel-project/rondel/scripts/bench/peers"
	"github.com/rondel-project/rondel/scripts/bench/report"
)

func main() { peers.Main("bench-scale", run) }

func run(args []string) (err error) {
	flags := flag.NewFlagSet("bench-scale", flag.ContinueOnError)
	bin := flags.String("bin", "bin/rondel", "Rondel's binary")
	list := flags.String("sizes", "25,50,100", "the numbers of agents, ascending")
	page := flags.String("report", "", "write the table into this page")
	keep := flags.String("keep", "", "keep the agents' logs in this directory")
	if err := flags.Parse(args); err != nil {
		return err
	}
	var sizes []int
	for text := range strings.SplitSeq(*list, ",") {
		n, _ := strconv.Atoi(text)
		sizes = append(sizes, n)
	}
	if flags.NArg() > 0 || !slices.IsSorted(sizes) || sizes[0] <= founders || slices.Max(sizes) > 240 {
		return errors.New("no arguments are allowed, and -sizes must be ascending numbers from 4 to 240")
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	dir, err := os.MkdirTemp(*keep, "scale")
	if err != nil {
		return err
	}
	if *keep == "" {
		defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	}
	c, err := newCluster(*bin, dir, slices.Max(sizes))
	if err != nil {
		return err
	}
	defer c.Close()
	if err := c.found(ctx); err != nil {
		return err
	}
	table := report.Header("agents", "healthy after growth, s", "after a kill, s, worst", "after starvation, s", "keys lost", "idle, % of a core, mean", "RSS, MiB, mean")
	fmt.Print(table)
	for _, size := range sizes {
		row, err := c.measure(ctx, size)
		if errors.Is(err, errUnhealthy) && ctx.Err() == nil { // that is a result, and larger sizes would be no better
			_, _ = fmt.Fprintln(os.Stderr, err)
			row = report.Row(strconv.Itoa(size), "not healthy within "+strconv.Itoa(int(giveUp.Seconds()))+" s of a step", "", "", "", "", "")
		} else if err != nil {
			return fmt.Errorf("%d agents: %w", size, err)
		}
		fmt.Print(row)
		if table += row; err != nil {
			break
		}
	}
	return report.Write(*page, "scale", table)
}
