package main

import (
	"cmp"
	"context"
	"strings"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/rondel-project/rondel/scripts/bench/peers"
	"github.com/rondel-project/rondel/scripts/bench/report"
)

const (
	keys      = 1_000_000
	valueSize = 500
	pipeline  = 100
)

// cost is what a million keys cost some servers.
type cost struct {
	expired, atRest, rewritten float64 // bytes of RSS for each key
	refill                     time.Duration
}

func (r setup) compare(ctx context.Context) (string, error) {
	rondel, err := r.agents("2GiB")
	if err != nil {
		return "", err
	}
	replicated, err := peers.Redis(r.dir, "--repl-diskless-load", "on-empty-db")
	if err != nil {
		return "", err
	}
	var costs [2]cost
	for i, s := range []*servers{rondel, {Cluster: replicated}} {
		if costs[i], err = s.measure(ctx); err != nil {
			return "", err
		}
	}
	row := func(name string, ours, theirs float64) string {
		return report.Row(name, report.Decimal(ours), report.Decimal(theirs), report.Ratio(report.Decimal(ours), report.Decimal(theirs)))
	}
	ours, theirs := costs[0], costs[1]
	return report.Header("a million keys of 500 bytes", "Rondel", "Redis", "ratio") +
		row("RSS for each key at rest, bytes", ours.atRest, theirs.atRest) +
		row("the most while all are rewritten, bytes", ours.rewritten, theirs.rewritten) +
		row("a minute after all have expired, bytes", ours.expired, theirs.expired) +
		row("refilling a server that was killed, s", ours.refill.Seconds(), theirs.refill.Seconds()), nil
}

func (s *servers) measure(ctx context.Context) (c cost, err error) {
	defer s.Close()
	if err := s.Start(ctx); err != nil {
		return c, err
	}
	empty, err := s.rss()
	if err != nil {
		return c, err
	}
	if _, c.expired, err = s.writeAll(ctx, "a", 2, time.Minute); err != nil {
		return c, err
	}
	if _, c.atRest, err = s.writeAll(ctx, "b", 3600, 10*time.Second); err != nil {
		return c, err
	}
	if c.rewritten, _, err = s.writeAll(ctx, "c", 3600, 0); err != nil {
		return c, err
	}
	c.expired, c.atRest, c.rewritten = (c.expired-empty)/keys, (c.atRest-empty)/keys, (c.rewritten-empty)/keys
	s.killLast()
	sleep(ctx, 5*time.Second)
	began := time.Now()
	err = s.refill(ctx)
	c.refill = time.Since(began)
	return c, err
}

// writeAll sets all keys to a letter, and rests. It returns the highest RSS during the writes, and that after the rest.
func (s *servers) writeAll(ctx context.Context, letter string, seconds int, rest time.Duration) (peak, after float64, err error) {
	value := strings.Repeat(letter, valueSize)
	err = s.use(0, cache, func(c redis.Conn) (err error) {
		for from := 0; from < keys && err == nil; from += pipeline {
			if err = cmp.Or(ctx.Err(), setAll(c, from, pipeline, value, seconds)); err == nil && from%10_000 == 0 {
				after, err = s.rss()
				peak = max(peak, after)
			}
		}
		return err
	})
	if err != nil || !sleep(ctx, rest) {
		return 0, 0, cmp.Or(err, ctx.Err())
	}
	after, err = s.rss()
	return peak, after, err
}
