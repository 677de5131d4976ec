package main

import (
	"bytes"
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"strconv"
	"syscall"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/rondel-project/rondel/internal/agents"
	"github.com/rondel-project/rondel/scripts/bench/peers"
	"github.com/rondel-project/rondel/scripts/bench/report"
)

const (
	keys      = 1_000_000
	valueSize = 500
)

func main() { peers.Main("bench-move", run) }

func run(args []string) (err error) {
	flags := flag.NewFlagSet("bench-move", flag.ContinueOnError)
	bin := flags.String("bin", "bin/rondel", "Rondel's binary")
	page := flags.String("report", "", "write the table into this page")
	if err := flags.Parse(args); err != nil {
		return err
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	dir, err := os.MkdirTemp("", "bench")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	server, err := agents.Program{Name: "redis", Path: "redis-server", Log: dir + "/log", Args: []string{"--port", "0", "--unixsocket", dir + "/s", "--save", ""}}.Start()
	if err != nil {
		return err
	}
	defer func() { _ = server.End(context.Background(), os.Kill) }() // it has nothing to save
	cluster, err := agents.New(*bin, dir, 3, "-bootstrap-expect=3")
	if err != nil {
		return err
	}
	defer cluster.Close()
	if err := start(ctx, cluster); err != nil {
		return err
	}
	table, err := measure(ctx, *bin, cluster[0], dir+"/s")
	if err != nil {
		return err
	}
	fmt.Print(table)
	return report.Write(*page, "move", table)
}

func start(ctx context.Context, cluster agents.Cluster) error {
	for _, a := range cluster {
		a.Env = append(a.Env, "RONDEL_SESSION_MAX_MEMORY=2GiB", "RONDEL_SESSION_MAX_COUNT="+strconv.Itoa(2*keys))
		if err := a.Start(); err != nil {
			return err
		}
	}
	forming, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	return cluster.AwaitHealthy(forming)
}

func measure(ctx context.Context, bin string, agent *agents.Agent, socket string) (table string, err error) {
	conn, err := redis.Dial("unix", socket)
	if err != nil {
		return "", err
	}
	defer func() { err = errors.Join(err, conn.Close()) }()
	fill := redis.NewScript(0, `for i = 1, ARGV[1] do redis.call("SET", string.format("session:%032d", i), ARGV[2], "EX", 86400) end`)
	if _, err := fill.Do(conn, keys, bytes.Repeat([]byte("x"), valueSize)); err != nil {
		return "", err
	}
	table = report.Header("a million keys", "seconds", "the command's peak RSS, MiB")
	for _, verb := range []string{"import", "export"} {
		command, began := exec.CommandContext(ctx, bin, "session", verb, "-http-addr="+agent.Place.HTTP(), "unix://"+socket), time.Now()
		command.Env = agents.Environment()
		if out, err := command.CombinedOutput(); err != nil || !bytes.Contains(out, fmt.Appendf(nil, "ported %d keys", keys)) {
			return "", errors.Join(err, fmt.Errorf("%s: %s", verb, out))
		}
		usage, _ := command.ProcessState.SysUsage().(*syscall.Rusage)
		table += report.Row(verb, report.Decimal(time.Since(began).Seconds()), strconv.Itoa(int(usage.Maxrss>>10)))
		if _, err := conn.Do("FLUSHALL"); err != nil {
			return "", err
		}
	}
	return table, nil
}
