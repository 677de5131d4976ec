package peers

import (
	"context"
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"strings"

	"github.com/gomodule/redigo/redis"

	"github.com/rondel-project/rondel/internal/agents"
	"github.com/rondel-project/rondel/scripts/bench/harness"
	"github.com/rondel-project/rondel/scripts/bench/report"
)

// RedisVersion returns the name and version of Redis.
func RedisVersion() string {
	path, _ := harness.Find("redis-server") // without it the version is unknown
	return report.Version("Redis", path, "--version")
}

// Redis returns a primary and its two replicas, which have yet to be started. Each listens at the
// Redis port of its place, and has these options. They are healthy when the replicas have all keys.
func Redis(dir string, options ...string) (agents.Cluster, error) {
	bin, err := harness.Find("redis-server")
	if err != nil {
		return nil, err
	}
	places, err := agents.SharedPlaces(3)
	if err != nil {
		return nil, err
	}
	var c agents.Cluster
	for i, at := range places {
		name := fmt.Sprint("redis", i+1)
		args := []string{"--bind", at.Addr, "--port", portOf(at.Redis()), "--save", "", "--dir", dir, "--dbfilename", name + ".rdb", "--repl-diskless-sync-delay", "0"}
		check := func(ctx context.Context) error { return replicationShows(ctx, at.Redis(), "state=online", 2) }
		if i > 0 {
			args = append(args, "--replicaof", places[0].Addr, portOf(places[0].Redis()))
			check = func(ctx context.Context) error { return replicationShows(ctx, at.Redis(), "master_link_status:up", 1) }
		}
		program := agents.Program{Name: name, Path: bin, Args: append(args, options...), Log: filepath.Join(dir, name+".log")}
		c = append(c, &agents.Agent{Program: program, Place: at, Check: check})
	}
	return c, nil
}

// EncryptedRedis is [Redis] with TLS between the servers, as agents have it.
func EncryptedRedis(dir string) (agents.Cluster, error) {
	cert, key, err := Certificate(dir, false)
	if err != nil {
		return nil, err
	}
	c, err := Redis(dir, "--tls-replication", "yes", "--tls-cert-file", cert, "--tls-key-file", key, "--tls-ca-cert-file", cert, "--tls-auth-clients", "no")
	if err != nil {
		return nil, err
	}
	primary := c[0]
	port := portOf(primary.Place.App())
	primary.Args = append(primary.Args, "--tls-port", port)
	for _, replica := range c[1:] {
		replica.Args = append(replica.Args, "--replicaof", primary.Place.Addr, port) // the last one counts
	}
	return c, nil
}

// replicationShows returns an error unless the reply to INFO has a text so many times.
func replicationShows(ctx context.Context, addr, text string, times int) error {
	conn, err := redis.DialContext(ctx, "tcp", addr)
	if err != nil {
		return err
	}
	info, err := redis.String(redis.DoContext(conn, ctx, "INFO", "replication"))
	if n := strings.Count(info, text); err == nil && n != times {
		err = fmt.Errorf("INFO has %q %d of %d times", text, n, times)
	}
	return errors.Join(err, conn.Close())
}

func portOf(addr string) string {
	_, port, _ := net.SplitHostPort(addr) // it comes from package agents
	return port
}
