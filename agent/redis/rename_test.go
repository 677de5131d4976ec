package redis

import (
	"testing"
	"time"

	"github.com/rondel-project/rondel/agent/store/session"
)

// A key keeps its type, its fields and its time under another name, and what is written to it
// after a slow RENAME's claim has run out.
func TestRename(t *testing.T) {
	t.Parallel()
	o := &owner{}
	_, addr := serve(t, o)
	c, other := dial(t, addr), dial(t, addr)
	c.send(encode("HSET", "a", "user", "ann", "cart", "1") + encode("EXPIRE", "a", "1000") + encode("SET", "b", "x"))
	c.want(":2\r\n:1\r\n+OK\r\n")
	writes := 0
	o.mu.Lock()
	o.answer = func(req *session.Request) *session.Response {
		if req.ID == session.KeyID(0, []byte("b")) && req.Kind == session.Run && writes == 0 {
			writes++
			o.now += int64(time.Minute)
			o.mu.Unlock()
			other.send(encode("HSET", "a", "cart", "2"))
			other.want(":0\r\n")
			o.mu.Lock()
		}
		return nil
	}
	o.mu.Unlock()
	c.send(encode("RENAME", "a", "b") + encode("HMGET", "b", "user", "cart") + encode("TTL", "b") + encode("EXISTS", "a"))
	c.want("+OK\r\n*2\r\n$3\r\nann\r\n$1\r\n2\r\n:1000\r\n:0\r\n")
	c.send(encode("RENAME", "b", "b") + encode("RENAME", "a", "b"))
	c.want("+OK\r\n-ERR no such key\r\n")
}
