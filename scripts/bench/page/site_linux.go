package main

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"os"
	"slices"

	"github.com/gomodule/redigo/redis"

	"github.com/rondel-project/rondel/internal/agents"
	"github.com/rondel-project/rondel/internal/lan"
	"github.com/rondel-project/rondel/scripts/bench/harness"
	"github.com/rondel-project/rondel/scripts/bench/peers"
)

const redisPort = "127.0.0.1:8703"

// rondelConfig has the default options, plus TLS.
const rondelConfig = `advertise        = %q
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
	hosts     []*lan.Host
	cert, key string
	cluster   agents.Cluster    // empty for HAProxy and Redis
	group     *agents.Group     // all other processes, and all files
	servers   []*agents.Process // their CPU time counts
	returning []*browser
	browsers  chan *browser // those that no user has at the moment
}

// start starts a site and logs its users in.
func (s *site) start(ctx context.Context, hosts int) (err error) {
	if s.group, err = agents.NewGroup(); err != nil {
		return err
	}
	if s.cert, s.key, err = peers.Certificate(s.group.Dir, false); err != nil {
		return err
	}
	if s.network, err = lan.New(hosts + 1); err != nil {
		return err
	}
	s.hosts, s.outside = s.network.Hosts[:hosts], s.network.Hosts[hosts]
	start := s.startRondel
	if s.bin == "" {
		start = s.startPeer
	}
	if err := start(ctx); err != nil {
		return err
	}
	return s.logIn(ctx)
}

func (s *site) startRondel(ctx context.Context) error {
	if err := s.startApplications(ctx, "127.0.0.1:8080", redisPort); err != nil {
		return err
	}
	var secret [32]byte
	_, _ = rand.Read(secret[:]) // it never fails
	for i, h := range s.hosts {
		config := fmt.Sprintf(rondelConfig, h.Addr, s.hosts[0].Addr, s.hosts[1].Addr, s.hosts[2].Addr, base64.StdEncoding.EncodeToString(secret[:]), s.cert, s.key)
		a, err := agents.NewOn(h, fmt.Sprint("web", i+1), s.bin, s.group.Dir, config)
		if err != nil {
			return err
		}
		s.cluster = append(s.cluster, a)
	}
	if err := s.cluster.Start(ctx); err != nil {
		return err
	}
	for _, a := range s.cluster {
		s.servers = append(s.servers, a.Run)
	}
	return nil
}

func (s *site) startPeer(ctx context.Context) error {
	if err := os.Link(s.key, s.cert+".key"); err != nil { // where HAProxy looks for it
		return err
	}
	primary := s.hosts[0].Addr
	if err := s.startApplications(ctx, ":8080", primary+":6379"); err != nil {
		return err
	}
	config := fmt.Sprintf(haproxyConfig, s.cert)
	for i, h := range s.hosts {
		config += fmt.Sprintf("  server web%d %s:8080 cookie web%[1]d check\n", i+1, h.Addr)
	}
	for _, h := range s.hosts {
		if err := s.startServer(h, config, "haproxy", "-db", "-f"); err != nil {
			return err
		}
	}
	for i, h := range s.hosts[:3] {
		config := fmt.Sprintf("dbfilename %s.rdb\nsave \"\"\nprotected-mode no\nrepl-diskless-sync-delay 0\n", h.Addr)
		if i > 0 {
			config += "replicaof " + primary + " 6379\n"
		}
		if err := s.startServer(h, config, "redis-server"); err != nil {
			return err
		}
	}
	return s.await(ctx, func(context.Context) error { return s.hasReplicas(primary + ":6379") })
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
	program, err := applicationRole.Program(listen, store)
	if err != nil {
		return err
	}
	for _, h := range s.hosts {
		if _, err := s.group.Start(h.Program(program)); err != nil {
			return err
		}
		if err := s.await(ctx, func(ctx context.Context) error {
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

// startServer writes a configuration, and runs a binary with that file as its last argument.
func (s *site) startServer(h *lan.Host, config, name string, args ...string) error {
	bin, err := harness.Find(name)
	if err != nil {
		return err
	}
	file, err := s.group.Write(name+"-"+h.Addr+".conf", config)
	if err != nil {
		return err
	}
	p, err := s.group.Start(h.Program(agents.Program{Name: name, Path: bin, Args: append(args, file)}))
	if err == nil {
		s.servers = append(s.servers, p)
	}
	return err
}

// await calls try until it succeeds. It fails if a process of the site exits.
func (s *site) await(ctx context.Context, try func(context.Context) error) error {
	return agents.Await(ctx, agents.StartLimit, try, slices.Concat(s.servers, s.group.Processes)...)
}

func (s *site) close() error {
	s.cluster.Close()
	if s.group != nil {
		s.group.Close()
	}
	if s.network == nil {
		return nil
	}
	return s.network.Close()
}
