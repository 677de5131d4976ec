package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"strconv"
	"syscall"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/rondel-project/rondel/internal/agents"
	"github.com/rondel-project/rondel/scripts/bench/harness"
	"github.com/rondel-project/rondel/scripts/bench/report"
)

const (
	keys      = 1_000_000
	valueSize = 500
)

func main() { harness.Main("bench-move", run) }

func run(ctx context.Context, o harness.Options) error {
	group, err := agents.NewGroup()
	if err != nil {
		return err
	}
	defer group.Close()
	socket, err := startRedis(ctx, group)
	if err != nil {
		return err
	}
	cluster, err := agents.New(o.Bin, group.Dir, 3)
	if err != nil {
		return err
	}
	defer cluster.Close()
	for _, a := range cluster {
		a.Env = []string{"RONDEL_SESSION_MAX_MEMORY=2GiB", "RONDEL_SESSION_MAX_COUNT=" + strconv.Itoa(2*keys)}
	}
	if err := cluster.Start(ctx); err != nil {
		return err
	}
	table, err := measure(ctx, o.Bin, cluster[0], socket)
	if err != nil {
		return err
	}
	fmt.Print(table)
	return report.Write(o.Report, "move", table)
}

// startRedis starts a Redis without replicas, and returns its unix socket.
func startRedis(ctx context.Context, group *agents.Group) (socket string, err error) {
	bin, err := harness.Find("redis-server")
	if err != nil {
		return "", err
	}
	socket = filepath.Join(group.Dir, "redis.sock")
	server, err := group.Start(agents.Program{Name: "Redis", Path: bin, Args: []string{"--port", "0", "--unixsocket", socket, "--save", ""}})
	if err != nil {
		return "", err
	}
	return socket, server.AwaitListener(ctx, "unix", socket)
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
