package redis

import (
	"context"
	"fmt"
	"time"

	"golang.org/x/sync/singleflight"

	"github.com/rondel-project/rondel/agent/store/session"
)

// holdsAll reports whether this member has a copy of every key.
func (s *Server) holdsAll() bool {
	v := s.o.Sessions.View()
	for h := range v.Table.Slots {
		if !v.Table.Slots[h].InSyncHas(v.Self) {
			return false
		}
	}
	return !s.o.ExternalStore
}

func (s *Server) countKeys(ctx context.Context) (pools [session.Pools]session.Usage, err error) {
	err = s.eachKey(ctx, session.Filter{Prefix: session.KeyPrefix, Tally: true}, func(x session.Summary) error {
		pools[x.ID.Pool()].Add(x)
		return nil
	})
	return pools, err
}

func keyspace(pools *[session.Pools]session.Usage) string {
	text := "# Keyspace\r\n"
	for db, u := range pools[:session.Databases] {
		if u.Count > 0 {
			text += fmt.Sprintf("db%d:keys=%d,expires=%d,avg_ttl=0\r\n", db, u.Count, u.Count-u.NoExpiry)
		}
	}
	return text
}

// Monitors send INFO all every few seconds, and to count the cluster's keys means to list them.
const (
	censusTime  = 3 * time.Second // for one count
	censusReuse = 100             // a count is reused for so many times as long as it took, up to a minute
)

// census is the last count of the keys for INFO all.
type census struct {
	counts  singleflight.Group // guards the following: one count runs at a time
	section string             // empty if the count has failed
	until   time.Time
}

// recentKeyspace returns the section Keyspace, or "" if the members have not listed their keys in time.
func (s *Server) recentKeyspace() string {
	c := &s.census
	section, _, _ := c.counts.Do("", func() (any, error) {
		if began := time.Now(); !began.Before(c.until) {
			ctx, cancel := context.WithTimeout(s.life, censusTime) // the result is for other clients too
			defer cancel()
			c.section = ""
			if pools, err := s.countKeys(ctx); err == nil {
				c.section = keyspace(&pools)
			}
			c.until = time.Now().Add(min(censusReuse*time.Since(began), time.Minute))
		}
		return c.section, nil
	})
	return section.(string)
}
