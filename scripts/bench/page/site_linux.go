package main

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/rondel-project/rondel/internal/agents"
	"github.com/rondel-project/rondel/internal/lan"
	"github.com/rondel-project/rondel/scripts/bench/peers"
)

const redisPort = "127.0.0.1:8703"

// rondelConfig has the default options, plus TLS.
const rondelConfig = `node_name        = "web%d"
advertise        = %q
data_dir         = %q
bootstrap_expect = 3
retry_join       = [%q, %q, %q]
secret           = %q

service "shop" {
  port = 8080
  check { http = "/health" }
}

redis {
  address = "` + redisPort + `"
}

proxy {
  https     = ":443"
  cert_file = %q
  key_file  = %q
}
`

const haproxyConfig = `global
  maxconn 1000
  ssl-default-bind-ciphersuites TLS_AES_128_GCM_SHA256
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

// site is an application on several hosts, with what is in front of it and what keeps its sessions.
type site struct {
	name      string
	bin       string // Rondel's binary; empty for HAProxy and Redis
	network   *lan.LAN
	outside   *lan.Host // where the browsers are
	hosts     []*host
	servers   []*agents.Process // their CPU time counts
	returning []*browser
	browsers  chan *browser // those that no user has at the moment
}

// start starts a site and logs its users in.
func (b *bench) start(ctx context.Context, s *site, hosts int) (err error) {
	if s.network, err = lan.New(hosts + 1); err != nil {
		return fmt.Errorf("create hosts, which needs root: %w", err)
	}
	s.outside = s.network.Hosts[hosts]
	for _, h := range s.network.Hosts[:hosts] {
		dir, err := os.MkdirTemp(b.dir, "host")
		if err != nil {
			return err
		}
		s.hosts = append(s.hosts, &host{Host: h, dir: dir})
	}
	start := b.startRondel
	if s.bin == "" {
		start = b.startPeer
	}
	if err := start(ctx, s); err != nil {
		return err
	}
	return s.logIn(ctx, b.cert)
}

func (b *bench) startRondel(ctx context.Context, s *site) error {
	if err := s.startApplications(ctx, "127.0.0.1:8080", redisPort); err != nil {
		return err
	}
	var secret [32]byte
	_, _ = rand.Read(secret[:]) // it never fails
	for i, h := range s.hosts {
		config := fmt.Sprintf(rondelConfig, i+1, h.Addr, filepath.Join(h.dir, "data"), s.hosts[0].Addr, s.hosts[1].Addr, s.hosts[2].Addr,
			base64.StdEncoding.EncodeToString(secret[:]), b.cert, b.key)
		if err := s.startServer(h, "rondel.hcl", config, s.bin, "agent", "-config-file"); err != nil {
			return err
		}
	}
	return s.awaitHealthy(ctx)
}

func (s *site) awaitHealthy(ctx context.Context) error {
	return s.await(ctx, func() error {
		for _, h := range s.hosts {
			if err := h.run(ctx, s.bin, "health"); err != nil {
				return err
			}
		}
		return nil
	})
}

func (b *bench) startPeer(ctx context.Context, s *site) error {
	haproxy, err := peers.Find("haproxy")
	if err != nil {
		return err
	}
	if err := os.Link(b.key, b.cert+".key"); err != nil && !errors.Is(err, os.ErrExist) { // where HAProxy looks for it
		return err
	}
	primary := s.hosts[0].Addr
	if err := s.startApplications(ctx, ":8080", primary+":6379"); err != nil {
		return err
	}
	config := fmt.Sprintf(haproxyConfig, b.cert)
	for i, h := range s.hosts {
		config += fmt.Sprintf("  server web%d %s:8080 cookie web%[1]d check\n", i+1, h.Addr)
	}
	for _, h := range s.hosts {
		if err := s.startServer(h, "haproxy.cfg", config, haproxy, "-db", "-f"); err != nil {
			return err
		}
	}
	for i, h := range s.hosts[:3] {
		config := fmt.Sprintf("dir %q\nsave \"\"\nprotected-mode no\nrepl-diskless-sync-delay 0\n", h.dir)
		if i > 0 {
			config += "replicaof " + primary + " 6379\n"
		}
		if err := s.startServer(h, "redis.conf", config, "redis-server"); err != nil {
			return err
		}
	}
	return s.await(ctx, func() error { return s.hasReplicas(primary + ":6379") })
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

func (s *site) startApplications(ctx context.Context, listen, store string) error {
	for _, h := range s.hosts {
		if _, err := h.start(os.Args[0], "application", listen, store); err != nil {
			return err
		}
		if err := s.await(ctx, func() error {
			conn, err := h.Dial(ctx, "tcp", "127.0.0.1:8080")
			if err != nil {
				return err
			}
			return conn.Close()
		}); err != nil {
			return err
		}
	}
	return nil
}

// startServer writes a configuration, and runs the command with that file as its last argument.
func (s *site) startServer(h *host, file, config string, command ...string) error {
	file = filepath.Join(h.dir, file)
	if err := os.WriteFile(file, []byte(config), 0o600); err != nil {
		return err
	}
	p, err := h.start(append(command, file)...)
	if err == nil {
		s.servers = append(s.servers, p)
	}
	return err
}

// await calls try until it succeeds, a server exits, or two minutes are over.
func (s *site) await(ctx context.Context, try func() error) error {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Minute)
	defer cancel()
	for err := try(); err != nil; err = try() {
		for _, p := range s.servers {
			if !p.Alive() {
				return fmt.Errorf("%s has exited:\n%s", p.Name, p.Tail(12))
			}
		}
		select {
		case <-ctx.Done():
			return err
		case <-time.After(200 * time.Millisecond):
		}
	}
	return nil
}

func (s *site) close() error {
	if s.network == nil {
		return nil
	}
	for _, h := range s.hosts {
		h.close()
	}
	return s.network.Close()
}
