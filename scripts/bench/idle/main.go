package main

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/rondel-project/rondel/internal/agents"
	"github.com/rondel-project/rondel/scripts/bench/harness"
	"github.com/rondel-project/rondel/scripts/bench/report"
)

// settleTime lets a new cluster choose its voters, and its agents notice that they are idle.
const settleTime = 15 * time.Second

func main() { harness.Main("bench-idle", run) }

func run(ctx context.Context, o harness.Options) error {
	table := report.Header("agents", "% of a core, mean", "busiest agent", "RSS, MiB, mean")
	for _, size := range []int{3, 12} {
		var ours, theirs string
		both, ctx := errgroup.WithContext(ctx)
		start := func(row *string, bin, name string) {
			both.Go(func() (err error) {
				*row, err = measureCluster(ctx, bin, name, size, o.Length)
				return err
			})
		}
		start(&ours, o.Bin, strconv.Itoa(size))
		if o.Against != "" {
			start(&theirs, o.Against, fmt.Sprintf("%d of the other build", size))
		}
		if err := both.Wait(); err != nil {
			return fmt.Errorf("%d agents: %w", size, err)
		}
		table += ours + theirs
	}
	fmt.Print(table)
	return report.Write(o.Report, "idle", table)
}

// measureCluster starts a cluster and returns its row of the table.
func measureCluster(ctx context.Context, bin, name string, size int, d time.Duration) (string, error) {
	group, err := agents.NewGroup()
	if err != nil {
		return "", err
	}
	defer group.Close()
	cluster, err := agents.NewGrowing(bin, group.Dir, 3, size)
	if err != nil {
		return "", err
	}
	defer cluster.Close()
	if err := cluster.Start(ctx); err != nil {
		return "", err
	}
	idle, err := harness.MeasureIdle(ctx, cluster.PIDs(), settleTime, d)
	return report.Row(name, report.Decimal(idle.Mean), report.Decimal(idle.Busiest), strconv.Itoa(idle.MiB)), err
}
