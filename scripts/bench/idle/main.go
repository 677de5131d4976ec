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
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/rondel-project/rondel/internal/agents"
	"github.com/rondel-project/rondel/scripts/bench/peers"
	"github.com/rondel-project/rondel/scripts/bench/report"
)

// settleTime lets a new cluster choose its voters, and its agents notice that they are idle.
const settleTime = 15 * time.Second

func main() { peers.Main("bench-idle", run) }

func run(args []string) error {
	flags := flag.NewFlagSet("bench-idle", flag.ContinueOnError)
	bin := flags.String("bin", "bin/rondel", "Rondel's binary")
	against := flags.String("against", "", "another binary of Rondel, to measure at the same time")
	secs := flags.Int("secs", 4, "how long to measure, in seconds")
	page := flags.String("report", "", "write the table into this page")
	if err := flags.Parse(args); err != nil {
		return err
	}
	if flags.NArg() > 0 || *secs < 1 {
		return errors.New("no arguments are allowed, and -secs must be above 0")
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	table := report.Header("agents", "% of a core, mean", "busiest agent", "RSS, MiB, mean")
	for _, size := range []int{3, 12} {
		var ours, theirs string
		both, ctx := errgroup.WithContext(ctx)
		start := func(row *string, bin, name string) {
			both.Go(func() (err error) {
				*row, err = measureCluster(ctx, bin, name, size, time.Duration(*secs)*time.Second)
				return err
			})
		}
		start(&ours, *bin, strconv.Itoa(size))
		if *against != "" {
			start(&theirs, *against, fmt.Sprintf("%d of the other build", size))
		}
		if err := both.Wait(); err != nil {
			return fmt.Errorf("%d agents: %w", size, err)
		}
		table += ours + theirs
	}
	fmt.Print(table)
	return report.Write(*page, "idle", table)
}

// measureCluster starts a cluster and returns its row of the table.
func measureCluster(ctx context.Context, bin, name string, size int, d time.Duration) (row string, err error) {
	dir, err := os.MkdirTemp("", "bench")
	if err != nil {
		return "", err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	cluster, err := agents.New(bin, dir, size, "-bootstrap-expect=3")
	if err != nil {
		return "", err
	}
	defer cluster.Close()
	var pids []int
	for _, a := range cluster {
		if err := a.Start(); err != nil {
			return "", err
		}
		pids = append(pids, a.Run.Pid)
	}
	forming, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	if err := cluster.AwaitHealthy(forming); err != nil {
		return "", err
	}
	return measure(ctx, name, pids, d)
}

func measure(ctx context.Context, name string, pids []int, d time.Duration) (string, error) {
	before, err := cpuAfter(ctx, settleTime, pids)
	if err != nil {
		return "", err
	}
	used, err := cpuAfter(ctx, d, pids)
	if err != nil {
		return "", err
	}
	var sum time.Duration
	for i := range used {
		used[i] -= before[i]
		sum += used[i]
	}
	rss, err := peers.RSS(pids)
	percent := func(cpu time.Duration) string { return report.Decimal(100 * cpu.Seconds() / d.Seconds()) }
	n := len(pids)
	return report.Row(name, percent(sum/time.Duration(n)), percent(slices.Max(used)), strconv.Itoa(rss/n>>20)), err
}

// cpuAfter waits, and returns the CPU time of each process since its start.
func cpuAfter(ctx context.Context, wait time.Duration, pids []int) (times []time.Duration, err error) {
	select {
	case <-time.After(wait):
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	for _, pid := range pids {
		cpu, err := peers.CPU([]int{pid})
		if err != nil {
			return nil, err
		}
		times = append(times, cpu)
	}
	return times, nil
}
