package command_test

import (
	"bytes"
	"testing"
	"time"

	"github.com/rondel-project/rondel/agent/redis/command"
	"github.com/rondel-project/rondel/agent/redis/resp"
	"github.com/rondel-project/rondel/agent/store/session"
)

// Whatever a client sends, each command gives one whole reply, in both versions of the protocol.
func FuzzRun(f *testing.F) {
	for _, text := range []string{
		"SET k v EX 10 NX", "GETEX k PERSIST", "EXPIRE k 10 GT", "INCRBY k 5", "HSET h a 1 b 2", "HGETALL h", "HINCRBY h a 1", "SADD s a b", "SMEMBERS s",
		"EVALSHA b70c2384248f88e6b75b9f89241a180f856ad852 1 k v", "OBJECT ENCODING k", "MEMORY USAGE", "SCRIPT LOAD --[[",
		"EVAL return{redis.pcall('incr','k')} 1 k", "LPOP k 2", "ZRANGE k 0 -1 WITHSCORES", "BITFIELD k INCRBY i5 #1 9", "HRANDFIELD k -3 WITHVALUES", "INCRBYFLOAT k 1e9",
		"script|call k ZUNIONSTORE 0 k 2 k k WEIGHTS 1 inf AGGREGATE MIN", "script|call k SINTERCARD 0 1 k LIMIT 1", "script|call k LMPOP 0 1 k LEFT COUNT 2",
		"script|call k ZRANGESTORE 0 k k 0 1 BYSCORE LIMIT 0 1", "script|call k COPY 0 k k DB 1", "script|call k MSETNX 0 k v", "script|call k",
	} {
		f.Add([]byte(text), uint8(0))
		f.Add([]byte(text), uint8(1))
		f.Add([]byte(text), uint8(2))
	}
	now := time.UnixMilli(1_700_000_000_000)
	attr := func(name, value string) *session.Attr {
		return session.NewAttr(name, []byte(value), "", false, session.Stamp{})
	}
	records := []*session.Record{
		nil, keyOf("string", attr("value", "5")), keyOf("hash", attr("a", "5"), attr("b", "x\r\n")), keyOf("set", attr("a", "")),
	}
	f.Fuzz(func(t *testing.T, text []byte, which uint8) {
		args := command.Resolve(bytes.Split(text, []byte(" ")))
		cmd := command.Lookup(args[0])
		if cmd == nil || !cmd.Accepts(len(args)) {
			return
		}
		key := session.AsKey(records[int(which)%len(records)], time.Minute)
		reply, change := cmd.Run(key, args, now, []byte("+before\r\n"))
		if all := replies(string(reply)); len(all) != 2 || all[0] != "+before\r\n" || len(all[0]+all[1]) != len(reply) {
			t.Fatalf("%q: %q", args, reply)
		} else if old := string(resp.ForVersion2([]byte(all[1]), 0)); len(replies(old)) != 1 || replies(old)[0] != old {
			t.Fatalf("%q: %q in version 2", args, old)
		}
		if !cmd.Writes && (change.Delete || change.Put || change.Expire || len(change.Set)+len(change.Remove) > 0) {
			t.Fatalf("%q only reads, but changes %+v", args, change)
		}
		if change.Expire && change.Left <= 0 && change.Left != command.NoEnd {
			t.Fatalf("%q: the key ends in %v", args, change.Left)
		}
	})
}
