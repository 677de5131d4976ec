package command_test

import (
	"bytes"
	"testing"
	"time"

	"github.com/rondel-project/rondel/agent/redis/command"
	"github.com/rondel-project/rondel/agent/store/session"
)

func benchmark(b *testing.B, rec *session.Record, words ...string) {
	var args [][]byte
	for _, w := range words {
		args = append(args, []byte(w))
	}
	now, out := time.Now(), make([]byte, 0, 4096)
	b.ReportAllocs()
	for b.Loop() {
		args := command.Resolve(args)
		out, _ = command.Lookup(args[0]).Run(session.AsKey(rec, time.Minute), args, now, out[:0])
	}
}

func record(group, name string) *session.Record {
	value := bytes.Repeat([]byte("x"), 1000)
	return keyOf(command.Type(group), session.NewAttr(name, value, "", false, session.Stamp{}))
}

func keyOf(t command.Type, attrs ...*session.Attr) *session.Record {
	rec := &session.Record{Header: session.Header{TTL: time.Minute}, Attrs: session.NewAttrs(attrs...)}
	rec.SetLabels(session.Labels{Type: t})
	return rec
}

func BenchmarkRun_get(b *testing.B) { benchmark(b, record("string", "value"), "GET", "session") }

func BenchmarkRun_set(b *testing.B) {
	benchmark(b, record("string", "value"), "SET", "session", string(bytes.Repeat([]byte("y"), 1000)), "EX", "1800")
}

func BenchmarkRun_sameSet(b *testing.B) {
	benchmark(b, record("string", "value"), "SET", "session", string(bytes.Repeat([]byte("x"), 1000)), "EX", "1800")
}

func BenchmarkRun_hgetall(b *testing.B) { benchmark(b, record("hash", "data"), "HGETALL", "session") }

func BenchmarkRun_hset(b *testing.B) {
	benchmark(b, record("hash", "data"), "HSET", "session", "user", "ann")
}

func BenchmarkRun_eval(b *testing.B) {
	benchmark(b, record("string", "value"), "EVAL", `return redis.call("get", KEYS[1]) ~= ARGV[1] and redis.call("expire", KEYS[1], 9)`, "1", "lock", "me")
}
