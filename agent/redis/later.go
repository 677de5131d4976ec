package redis

import (
	"cmp"
	"context"
	"errors"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/rondel-project/rondel/agent/internal/contain"
	"github.com/rondel-project/rondel/agent/redis/command"
	"github.com/rondel-project/rondel/agent/redis/glob"
	"github.com/rondel-project/rondel/agent/redis/resp"
	"github.com/rondel-project/rondel/agent/session"
)

// laterTime is how long a command may take that asks all members.
const laterTime = 30 * time.Second

// later has f find a reply in a goroutine. The commands that follow wait for it.
func (c *Conn) later(f func(ctx context.Context) (reply func(out []byte) []byte)) {
	x := &call{conn: c}
	var reply func([]byte) []byte
	x.join = func(_ []part, out []byte) []byte { return reply(out) }
	x.left.Store(1)
	c.calls = append(c.calls, x)
	go func() {
		defer contain.Panic(contain.Redis, c.abort)
		ctx, cancel := context.WithTimeout(c.s.life, laterTime)
		defer cancel()
		reply = f(ctx)
		x.ended()
		x.resume()
	}()
}

func replyError(text string) func([]byte) []byte {
	return func(out []byte) []byte { return resp.AppendError(out, text) }
}

// The number of keys that SCAN looks for if the client does not say, and at most.
const (
	defaultScan = 10
	maxScan     = 10000
)

// listing is what SCAN and KEYS select.
type listing struct {
	pattern string
	session.Filter
}

func (c *Conn) newListing(pattern string) *listing {
	l := &listing{pattern: pattern}
	l.Prefix = string(session.KeyID(c.db, []byte(glob.Prefix(pattern))))
	return l
}

// pause waits before another attempt. It reports false if ctx ends first.
func pause(ctx context.Context) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(retryPause):
		return true
	}
}

// scanTime is how long owners have to list some slots. One that has gone silent is replaced by then.
const scanTime = 3 * time.Second

// scan is Sessions.Scan, repeated while an owner is being replaced.
func scan(ctx context.Context, s Sessions, f session.Filter) (found []session.Summary, next session.Position, err error) {
	limit := scanTime
	if s.View().Table.Settings.HasBackend() {
		limit = laterTime // a store lists all at once
	}
	for until := time.Now().Add(retryTimeout); ; {
		attempt, cancel := context.WithTimeout(ctx, limit)
		found, next, err = s.Scan(attempt, f)
		if cancel(); err == nil || time.Now().After(until) || !pause(ctx) {
			return found, next, err
		}
	}
}

// eachKey calls f for all keys whose ids have a prefix.
func eachKey(ctx context.Context, s Sessions, prefix string, f func(session.Summary)) error {
	for filter := (session.Filter{Prefix: prefix, Limit: maxScan}); ; {
		found, next, err := scan(ctx, s, filter)
		for _, x := range found {
			f(x)
		}
		if filter.Start = next; err != nil || next == 0 {
			return err
		}
	}
}

// page returns the next keys. l.Start is 0 after the last ones.
func (l *listing) page(ctx context.Context, s Sessions) (keys []string, err error) {
	found, next, err := scan(ctx, s, l.Filter)
	l.Start = next
	for _, x := range found {
		if _, key, _ := x.ID.Key(); glob.Match(l.pattern, key) {
			keys = append(keys, key)
		}
	}
	return keys, err
}

// runScan is SCAN. Its cursor is the position to go on with.
func runScan(c *Conn, args [][]byte) {
	cursor, err := strconv.ParseUint(string(args[1]), 10, 64)
	if err != nil {
		c.refuse("ERR invalid cursor")
		return
	}
	pattern, limit, group := "*", defaultScan, ""
	for rest := args[2:]; len(rest) > 0; rest = rest[2:] {
		if len(rest) == 1 {
			c.refuse("ERR syntax error")
			return
		}
		value := string(rest[1])
		switch {
		case command.IsWord(rest[0], "MATCH"):
			pattern = value
		case command.IsWord(rest[0], "TYPE"):
			group = strings.ToLower(value)
		case command.IsWord(rest[0], "COUNT"):
			if limit, err = strconv.Atoi(value); err != nil {
				c.refuse("ERR value is not an integer or out of range")
				return
			}
			if limit < 1 {
				c.refuse("ERR syntax error")
				return
			}
		default:
			c.refuse("ERR syntax error")
			return
		}
	}
	l := c.newListing(pattern)
	l.Limit, l.Group, l.Start = min(limit, maxScan), group, session.PositionAt(cursor)
	c.later(func(ctx context.Context) func([]byte) []byte {
		keys, err := l.page(ctx, c.s.o.Sessions)
		if err != nil {
			return replyError("LOADING " + err.Error())
		}
		return func(out []byte) []byte {
			out = resp.AppendBulk(resp.AppendArray(out, 2), strconv.FormatUint(l.Start.Cursor(), 10))
			return appendList(out, keys)
		}
	})
}

func appendList(out []byte, list []string) []byte {
	out = resp.AppendArray(out, len(list))
	for _, text := range list {
		out = resp.AppendBulk(out, text)
	}
	return out
}

// all collects the keys that match a pattern, and passes them to reply.
func (c *Conn) all(pattern string, reply func(out []byte, keys []string) []byte) {
	l := c.newListing(pattern)
	c.later(func(ctx context.Context) func([]byte) []byte {
		var keys []string
		err := eachKey(ctx, c.s.o.Sessions, l.Prefix, func(x session.Summary) {
			if _, key, _ := x.ID.Key(); glob.Match(pattern, key) {
				keys = append(keys, key)
			}
		})
		if err != nil {
			return replyError("LOADING " + err.Error())
		}
		return func(out []byte) []byte { return reply(out, keys) }
	})
}

func runKeys(c *Conn, args [][]byte) { c.all(string(args[1]), appendList) }

func runDBSize(c *Conn, _ [][]byte) {
	c.all("*", func(out []byte, keys []string) []byte { return resp.AppendInt(out, int64(len(keys))) })
}

// runFlush is FLUSHDB and FLUSHALL. It deletes the keys one by one, however long that takes.
func runFlush(c *Conn, args [][]byte) {
	if len(args) > 2 || len(args) == 2 && !command.IsWord(args[1], "SYNC") && !command.IsWord(args[1], "ASYNC") {
		c.refuse("ERR syntax error")
		return
	}
	prefix := string(session.KeyID(c.db, nil))
	if command.IsWord(args[0], "FLUSHALL") {
		prefix = session.KeyPrefix
	}
	c.later(func(context.Context) func([]byte) []byte {
		deleting, ctx := errgroup.WithContext(c.s.life)
		deleting.SetLimit(maxCalls)
		err := eachKey(ctx, c.s.o.Sessions, prefix, func(x session.Summary) {
			deleting.Go(func() error {
				defer contain.Panic(contain.Redis, c.abort)
				return c.s.flush(ctx, x.ID)
			})
		})
		if err := cmp.Or(deleting.Wait(), err); err != nil {
			return replyError("LOADING some keys may be left: " + err.Error())
		}
		return replyOK
	})
}

// flush deletes a key without an event, as Redis does.
func (s *Server) flush(ctx context.Context, id session.ID) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	_, key, _ := id.Key()
	if r := s.do(session.Request{Kind: session.Run, ID: id, NewID: id, Commands: [][][]byte{{[]byte("DEL"), []byte(key)}}}); r.Status != session.OK {
		return errors.New(r.Error)
	}
	return nil
}
