package rediscopy

import (
	"context"
	"fmt"
	"net"
	"regexp"
	"slices"
	"time"

	"github.com/gomodule/redigo/redis"
)

const (
	// maxReplicas are asked at the end of a copy, each for at most replicaTimeout, since the site may be down meanwhile.
	maxReplicas    = 16
	replicaTimeout = 2 * time.Second
)

// replicaLine matches a replica in a primary's INFO.
var replicaLine = regexp.MustCompile(`(?m)^slave\d+:ip=([^,]+),port=(\d+),`)

// replica is one that a primary has listed, with the replication id that they shared.
type replica struct{ address, id string }

// noteReplicas remembers the replicas in a primary's INFO.
func (s *Server) noteReplicas(info, id string) {
	for _, match := range replicaLine.FindAllStringSubmatch(info, -1) {
		if r := (replica{net.JoinHostPort(match[1], match[2]), id}); len(s.replicas) < maxReplicas && !slices.Contains(s.replicas, r) {
			s.replicas = append(s.replicas, r)
		}
	}
}

// checkReplicas fails if a replica was promoted during the copy. Sentinel tells the old primary only seconds later.
func (c *Copy) checkReplicas(ctx context.Context) error {
	for _, s := range []*Server{c.From, c.To} {
		for _, r := range s.replicas {
			switch isPromoted, err := s.wasReplacedBy(ctx, r); {
			case err != nil:
				c.Unasked = append(c.Unasked, r.address+": "+err.Error())
			case isPromoted:
				return fmt.Errorf("%s: %w: its replica %s has become a primary, as in a failover", s.Address, errUntrusted, r.address)
			}
		}
	}
	return nil
}

// wasReplacedBy reports whether a replica says that it was promoted. Behind NAT, its address can be another server's.
func (s *Server) wasReplacedBy(ctx context.Context, r replica) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, replicaTimeout)
	defer cancel()
	conn, err := (&Server{Network: "tcp", Address: r.address, User: s.User, Password: s.Password, TLS: s.TLS}).dial(ctx)
	if err != nil {
		return false, err
	}
	defer func() { _ = conn.Close() }() // it was only read
	info, err := redis.String(redis.DoContext(conn, ctx, "INFO", "replication"))
	fields := parseInfo(info)
	return fields["role"] == "master" && fields["master_replid2"] == r.id, err
}
