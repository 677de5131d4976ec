package rediscopy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/cespare/xxhash/v2"
	"github.com/gomodule/redigo/redis"
)

const (
	batchKeys  = 1000
	batchBytes = 4 << 20
	// maxKey is the size of the largest key that is read, by the source's estimate of its memory.
	maxKey = 64 << 20
	// assumedKey is the size of a key at a source that gives no estimate.
	assumedKey = 64 << 10
)

// kind is a type of Redis that can be copied.
type kind struct {
	read  func(name string) command
	write string
	width int // values for each element
}

var (
	stringKind = &kind{func(name string) command { return cmd("GET", name) }, "SET", 1}
	listKind   = &kind{func(name string) command { return cmd("LRANGE", name, 0, -1) }, "RPUSH", 1}
	sortedKind = &kind{func(name string) command { return cmd("ZRANGE", name, 0, -1, "WITHSCORES") }, "ZADD", 2}

	kinds = map[string]*kind{
		"string": stringKind, "list": listKind, "zset": sortedKind,
		"hash": {func(name string) command { return cmd("HGETALL", name) }, "HSET", 2},
		"set":  {func(name string) command { return cmd("SMEMBERS", name) }, "SADD", 1},
	}
)

// entry is a key as the source has it.
type entry struct {
	name     string
	kind     *kind     // nil: there is no such key, or it cannot be copied
	problem  error     // why it cannot
	values   []any     // each a []byte, as the write command takes them
	deadline time.Time // zero: none. It is by this machine's clock, so the servers' do not matter
}

// errChanged means that a key has got another type while it was read.
var errChanged = errors.New("its type keeps changing")

// read reads keys, and calls each with about batchBytes of them at a time.
func (s *Server) read(ctx context.Context, db int, names []string, each func([]entry) error) error {
	commands := make([]command, 0, 2*len(names))
	for _, name := range names {
		commands = append(commands, cmd("TYPE", name), cmd("MEMORY", "USAGE", name))
	}
	replies, err := s.send(ctx, db, commands...)
	if err != nil {
		return err
	}
	var batch []entry
	var bytes int64
	for i, name := range names {
		e, size := inspect(name, replies[2*i], replies[2*i+1])
		if batch, bytes = append(batch, e), bytes+size; bytes < batchBytes && i < len(names)-1 {
			continue
		}
		if err := s.fill(ctx, db, batch); err != nil {
			return err
		}
		if err := each(batch); err != nil {
			return err
		}
		batch, bytes = nil, 0
	}
	return nil
}

// inspect returns an entry without its content, and about how large that is.
func inspect(name string, typeReply, sizeReply any) (e entry, size int64) {
	typeName, err := redis.String(typeReply, nil)
	size, known := sizeReply.(int64)
	switch e.name = name; {
	case err != nil:
		e.problem = err
	case typeName == "none":
	case kinds[typeName] == nil:
		e.problem = fmt.Errorf("the type %s is not supported", typeName)
	case size > maxKey:
		e.problem = fmt.Errorf("it is too large: %d MiB", size>>20)
	case known:
		return entry{name: name, kind: kinds[typeName]}, size
	default:
		return entry{name: name, kind: kinds[typeName]}, assumedKey
	}
	return e, 0
}

// fill reads the contents and deadlines of entries.
func (s *Server) fill(ctx context.Context, db int, batch []entry) error {
	var commands []command
	for _, e := range batch {
		if e.kind != nil {
			commands = append(commands, e.kind.read(e.name), cmd("PTTL", e.name))
		}
	}
	replies, err := s.send(ctx, db, commands...)
	now := time.Now()
	for i := 0; err == nil && i < len(batch); i++ {
		if batch[i].kind != nil {
			batch[i].set(replies[0], replies[1], now)
			replies = replies[2:]
		}
	}
	return err
}

func (e *entry) set(content, ttl any, now time.Time) {
	left, err := redis.Int64(ttl, nil)
	switch content := content.(type) {
	case redis.Error:
		if err = content; Code(content) == "WRONGTYPE" {
			err = errChanged
		}
	case []byte:
		e.values = []any{content}
	case []any:
		e.values = content
	}
	if len(e.values)%e.kind.width != 0 {
		err = cmp.Or(err, errors.New("the reply is not that of Redis"))
	}
	const gone = -2
	if e.problem = err; err != nil || left == gone || len(e.values) == 0 {
		e.kind, e.values = nil, nil
		return
	}
	if left >= 0 {
		e.deadline = time.UnixMilli(now.UnixMilli() + left) // a Duration ends at 292 years
	}
	for i := 0; e.kind == sortedKind && i < len(e.values); i += 2 { // ZADD takes the score first
		e.values[i], e.values[i+1] = e.values[i+1], e.values[i]
	}
}

// digest returns a hash of the content. Only a list's depends on the order of its elements.
func (e *entry) digest() uint64 {
	sum := xxhash.Sum64String(e.kind.write)
	for i := 0; i < len(e.values); i += e.kind.width {
		var element uint64
		if e.kind == listKind {
			element = uint64(i)
		}
		for _, value := range e.values[i : i+e.kind.width] {
			text, _ := value.([]byte)
			var h xxhash.Digest
			h.ResetWithSeed(element)
			_, _ = h.Write(text) // never fails
			element = h.Sum64()
		}
		sum += element
	}
	return sum
}
