package config

import (
	"net/netip"
	"path/filepath"
)

// Redis holds the options of the Redis protocol.
type Redis struct {
	Address netip.AddrPort `opt:"redis.address"` // not valid: no listener
	Cluster bool           `opt:"redis.cluster"`
	Merge   string         `opt:"redis.merge" default:"off" rule:"off|auto"`

	Socket       string   `opt:"redis.socket"` // "": no unix socket
	SocketMode   FileMode `opt:"redis.socket_mode" default:"0660"`
	SocketGroup  string   `opt:"redis.socket_group"` // "": the agent's
	Transactions string   `opt:"redis.transactions" default:"multi-key" rule:"multi-key|single-key"`
}

func (r *Redis) check(l *loader, a API, insecure bool) {
	if r.Address.IsValid() && !r.Address.Addr().IsLoopback() && a.CertFile == "" && !insecure && !l.isUnread("api.tls.cert_file") {
		l.fail("redis.address", r.Address, "can be reached from other machines, and passwords and sessions would travel in clear: give the agent a certificate (api.tls.cert_file, api.tls.key_file), or take a loopback address")
	}
	if r.Socket != "" && !filepath.IsAbs(r.Socket) {
		l.fail("redis.socket", r.Socket, `must be a path from the root, as in "/run/rondel/redis.sock"`)
	}
	if r.SocketGroup != "" && r.Socket == "" {
		l.fail("redis.socket_group", r.SocketGroup, "needs redis.socket")
	}
	if r.Cluster && !r.Address.IsValid() {
		l.fail("redis.cluster", r.Cluster, "needs redis.address")
	}
}
