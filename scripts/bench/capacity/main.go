package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"time"

	"github.com/rondel-project/rondel/scripts/bench/harness"
	"github.com/rondel-project/rondel/scripts/bench/peers"
	"github.com/rondel-project/rondel/scripts/bench/report"
)

func main() {
	length := flag.Duration("soak", 0, "run the soak test for this time")
	unsharded := flag.Bool("unsharded", false, "keep the million keys, or the soak test's cache, in one slot")
	harness.Main("bench-capacity", func(ctx context.Context, o harness.Options) error { return run(ctx, o, *length, *unsharded) })
}

func run(ctx context.Context, o harness.Options, soak time.Duration, unsharded bool) error {
	dir, err := os.MkdirTemp("", "bench")
	if err != nil {
		return err
	}
	r := setup{o.Bin, dir, unsharded}
	section, table := "capacity", ""
	if soak > 0 {
		section = "soak"
		table, err = r.soak(ctx, soak)
	} else {
		table, err = r.compare(ctx)
	}
	if fmt.Print(table); err != nil {
		return fmt.Errorf("%w; the logs are in %s", err, dir)
	}
	return errors.Join(report.Write(o.Report, section, table, peers.RedisVersion()), os.RemoveAll(dir))
}

// sleep waits for a time. It reports false if ctx ends first.
func sleep(ctx context.Context, d time.Duration) bool { return harness.Sleep(ctx, d) == nil }
