package main

import (
	"github.com/rondel-project/rondel/scripts/bench/load"
	"github.com/rondel-project/rondel/scripts/bench/peers"
)

// setup is how peers run. Each has peers of its own.
type setup struct {
	free bool // nothing pinned, two threads each; otherwise the proxy has its own processor
	rsa  bool // the certificate's key
	grpc bool // instances speak gRPC
}

// benchCase is one load for all peers.
type benchCase struct {
	name string
	setup
	plan   load.Plan
	fresh  bool    // every request is a new client's
	splice bool    // HAProxy with splicing is measured too
	limit  float64 // processor time that Rondel may need, of HAProxy's; 0: not stated
}

// conns is the number of requests in flight.
const conns = 64

// cases are the loads for all peers. In the first ones every connection carries the
// requests of all clients in turn, which costs more if a proxy checks a signature.
var cases = []benchCase{
	{name: "1 KiB, pinned", plan: load.Plan{Path: "/1k", Shared: true}, limit: 1.1},
	{name: "1 KiB, a client a connection, pinned", plan: load.Plan{Path: "/1k"}},
	{name: "64 KiB, pinned", plan: load.Plan{Path: "/64k", Shared: true}, splice: true, limit: 1},
	{name: "1 KiB, each a new client, pinned", plan: load.Plan{Path: "/1k"}, fresh: true},
	{name: "1 KiB, each a new connection, pinned", plan: load.Plan{Path: "/1k", Close: true}},
	{name: "1 KiB, TLS, pinned", plan: load.Plan{Path: "/1k", Shared: true, TLS: true}, limit: 1},
	{name: "1 KiB, HTTP/2, pinned", plan: load.Plan{Path: "/1k", TLS: true, Conns: 32, Streams: 8}, limit: 1},
	{name: "64 KiB, HTTP/2, pinned", plan: load.Plan{Path: "/64k", TLS: true, Conns: 32, Streams: 8}, limit: 1},
	{name: "uploads of 1 MiB, HTTP/2, pinned", plan: load.Plan{Path: "/upload", TLS: true, Conns: 32, Streams: 2, Upload: 1 << 20}, limit: 1},
	{name: "gRPC, unary calls, pinned", setup: setup{grpc: true}, plan: load.Plan{Path: "/bench.Echo/Call", TLS: true, Conns: 32, Streams: 8, Messages: 1}, limit: 1},
	{name: "gRPC, messages in streams, pinned", setup: setup{grpc: true}, plan: load.Plan{Path: "/bench.Echo/Call", TLS: true, Conns: 32, Streams: 8, Messages: 100}, limit: 1},
	{name: "1 KiB, each a TLS handshake, pinned", plan: load.Plan{Path: "/1k", TLS: true, Close: true}, limit: 1},
	{name: "1 KiB, each a TLS handshake with RSA, pinned", setup: setup{rsa: true}, plan: load.Plan{Path: "/1k", TLS: true, Close: true}, limit: 1.5},
	{name: "1 KiB, free", setup: setup{free: true}, plan: load.Plan{Path: "/1k", Shared: true}},
	{name: "64 KiB, free", setup: setup{free: true}, plan: load.Plan{Path: "/64k", Shared: true}, splice: true},
}

// base is the peer that all others are compared with.
const base = "HAProxy"

// spliced is HAProxy when the kernel copies bodies from socket to socket.
const spliced = "HAProxy, splice"

// proxies returns the proxies of a case. The first is the base.
func (s *settings) proxies(splice bool) []peers.Peer {
	// All clients share the connections to instances, as in Rondel: that costs
	// least, above all for clients with new connections.
	list := []peers.Peer{peers.HAProxy(base, peers.HAProxyOptions{Defaults: []string{"http-reuse always"}})}
	if splice {
		list = append(list, peers.HAProxy(spliced, peers.HAProxyOptions{Defaults: []string{"http-reuse always", "option splice-response"}}))
	}
	return s.withEarlierBuild(append(list, peers.Rondel("Rondel", s.Bin), peers.Nginx("nginx"), peers.Caddy("Caddy"), peers.Reverse("httputil"))...)
}

// withEarlierBuild adds the binary of -against, if there is one.
func (s *settings) withEarlierBuild(list ...peers.Peer) []peers.Peer {
	if s.Against != "" {
		list = append(list, peers.Rondel("Rondel before", s.Against))
	}
	return list
}
