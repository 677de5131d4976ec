package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/rondel-project/rondel/internal/agents"
	"github.com/rondel-project/rondel/internal/lan"
	"github.com/rondel-project/rondel/scripts/bench/harness"
)

const haproxyConfig = `global
  maxconn 1000
  ssl-default-bind-ciphersuites TLS_AES_128_GCM_SHA256
  ssl-default-server-ciphersuites TLS_AES_128_GCM_SHA256
defaults
  mode http
  timeout connect 5s
  timeout client 10m
  timeout server 60s
  option forwardfor
listen shop
  bind :443 ssl crt %s alpn h2,http/1.1
  balance roundrobin
  http-reuse always
  cookie SRV insert indirect nocache
  option httpchk GET /health
`

const redisTLSConfig = `tls-port 6380
tls-cert-file %[1]s
tls-key-file %[2]s
tls-ca-cert-file %[1]s
tls-auth-clients no
tls-replication yes
tls-ciphersuites TLS_AES_128_GCM_SHA256
`

// defaultDownAfter is Sentinel's default for down-after-milliseconds.
const defaultDownAfter = 30 * time.Second

// sentinelConfig has a quorum of two.
const sentinelConfig = `protected-mode no
sentinel monitor shop %s 6379 2
sentinel down-after-milliseconds shop %d
`

// startPeer starts HAProxy on each host, and Redis on the first three. Those may have Sentinels too.
func (s *site) startPeer(ctx context.Context) error {
	if err := os.Link(s.key, s.cert+".key"); err != nil { // where HAProxy looks for it
		return err
	}
	primary := s.hosts[0]
	if err := s.startApplications(ctx, func(h *lan.Host) []string {
		args := []string{"-listen=:8080", "-store=" + primary.Addr + ":6379"}
		if s.encrypts {
			args = append(args, "-listen-tls=:8443", "-cert="+s.cert, "-key="+s.key, "-wait")
		}
		if s.encrypts && h != primary {
			args = append(args, "-store="+primary.Addr+":6380", "-store-tls")
		}
		return args
	}); err != nil {
		return err
	}
	for _, h := range s.hosts {
		if err := s.startServer(h, s.haproxyConfig(h), "haproxy", "-db", "-f", configFile); err != nil {
			return err
		}
	}
	for _, h := range s.hosts[:3] {
		if err := s.startServer(h, s.redisConfig(h, primary), "redis-server", configFile); err != nil {
			return err
		}
	}
	if err := s.await(ctx, func(context.Context) error { return s.hasReplicas(primary.Addr + ":6379") }); err != nil || s.downAfter == 0 {
		return err
	}
	return s.startSentinels(ctx, primary)
}

// startSentinels starts three Sentinels, and waits until each knows the others and both replicas.
func (s *site) startSentinels(ctx context.Context, primary *lan.Host) error {
	for _, h := range s.hosts[:3] {
		if err := s.startServer(h, fmt.Sprintf(sentinelConfig, primary.Addr, s.downAfter.Milliseconds()), "redis-server", configFile, "--sentinel"); err != nil {
			return err
		}
	}
	return s.await(ctx, func(context.Context) error {
		return errors.Join(sentinelKnowsAll(s.hosts[0]), sentinelKnowsAll(s.hosts[1]), sentinelKnowsAll(s.hosts[2]))
	})
}

func sentinelKnowsAll(h *lan.Host) error {
	conn, err := redis.Dial("tcp", localSentinel, redis.DialContextFunc(h.Dial))
	if err != nil {
		return err
	}
	known, err := redis.StringMap(conn.Do("SENTINEL", "MASTER", "shop"))
	if replicas, others := known["num-slaves"], known["num-other-sentinels"]; err == nil && (replicas != "2" || others != "2") {
		err = fmt.Errorf("the Sentinel at %s knows %s replicas and %s other Sentinels", h.Addr, replicas, others)
	}
	return errors.Join(err, conn.Close())
}

func (s *site) haproxyConfig(at *lan.Host) string {
	config := fmt.Sprintf(haproxyConfig, s.cert)
	for i, h := range s.hosts {
		address := h.Addr + ":8080"
		if s.encrypts && h != at {
			address = h.Addr + ":8443 ssl ca-file " + s.cert
		}
		if s.local && h != at {
			address += " backup"
		}
		config += fmt.Sprintf("  server web%d %s cookie web%[1]d check port 8080\n", i+1, address) // a check costs no handshake
	}
	return config
}

func (s *site) redisConfig(at, primary *lan.Host) string {
	config, port := fmt.Sprintf("dbfilename %s.rdb\nsave \"\"\nprotected-mode no\nrepl-diskless-sync-delay 0\n", at.Addr), 6379
	if s.encrypts {
		config, port = config+fmt.Sprintf(redisTLSConfig, s.cert, s.key), 6380
	}
	if at != primary {
		config += fmt.Sprintln("replicaof", primary.Addr, port)
	}
	return config
}

func (s *site) hasReplicas(addr string) error {
	conn, err := redis.Dial("tcp", addr, redis.DialContextFunc(s.outside.Dial))
	if err != nil {
		return err
	}
	n, err := redis.Int(conn.Do("WAIT", 2, 100))
	if err == nil && n < 2 {
		err = fmt.Errorf("%d replicas of Redis are connected", n)
	}
	return errors.Join(err, conn.Close())
}

// configFile stands for the path of the configuration in the arguments of [site.startServer].
const configFile = "FILE"

// startServer writes a configuration, and runs a binary with it.
func (s *site) startServer(h *lan.Host, config, name string, args ...string) error {
	bin, err := harness.Find(name)
	if err != nil {
		return err
	}
	file, err := s.group.Write(fmt.Sprint(name, "-", len(s.servers), ".conf"), config)
	if err != nil {
		return err
	}
	args[slices.Index(args, configFile)] = file
	p, err := s.group.Start(h.Program(agents.Program{Name: name, Path: bin, Args: args}))
	if err == nil {
		s.servers = append(s.servers, p)
	}
	return err
}
