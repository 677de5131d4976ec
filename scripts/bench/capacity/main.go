package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/rondel-project/rondel/scripts/bench/peers"
	"github.com/rondel-project/rondel/scripts/bench/report"
)

func main() { peers.Main("bench-capacity", run) }

func run(args []string) (err error) {
	flags := flag.NewFlagSet("bench-capacity", flag.ContinueOnError)
	bin := flags.String("bin", "bin/rondel", "Rondel's binary")
	page := flags.String("report", "", "write the table into this page")
	length := flags.Duration("soak", 0, "run the soak test for this time")
	unsharded := flags.Bool("unsharded", false, "keep the million keys, or the soak test's cache, in one slot")
	if err := flags.Parse(args); err != nil {
		return err
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	dir, err := os.MkdirTemp("", "bench")
	if err != nil {
		return err
	}
	r := rig{*bin, dir, *unsharded}
	section, table := "capacity", ""
	if *length > 0 {
		section = "soak"
		table, err = r.soak(ctx, *length)
	} else {
		table, err = r.compare(ctx)
	}
	if fmt.Print(table); err != nil {
		return fmt.Errorf("%w; the logs are in %s", err, dir)
	}
	return errors.Join(report.Write(*page, section, table, report.Version("Redis", "redis-server", "--version")), os.RemoveAll(dir))
}

// sleep waits for a time. It reports false if ctx ends first.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}
