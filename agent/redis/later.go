package redis

import (
	"context"
	"time"

	"github.com/rondel-project/rondel/agent/internal/contain"
	"github.com/rondel-project/rondel/agent/redis/fair"
	"github.com/rondel-project/rondel/agent/redis/resp"
)

// laterTime is how long a command may take that asks all members.
const laterTime = 30 * time.Second

// context returns the context for the work of the client. It ends with the server.
func (c *Conn) context() context.Context { return fair.ForClient(c.s.life, c.id) }

// commandContext returns the context for the next command. A transaction is completed also for an evicted client.
func (c *Conn) commandContext() context.Context {
	if c.executing != nil {
		return c.context()
	}
	return c.untilEvicted()
}

// later has f find a reply in a goroutine. The commands that follow wait for it.
func (c *Conn) later(f func(ctx context.Context) (reply func(out []byte) []byte)) {
	c.laterCall(func(ctx context.Context, _ *call) func([]byte) []byte { return f(ctx) })
}

// laterCall is later for a command whose memory has to count.
func (c *Conn) laterCall(f func(ctx context.Context, x *call) (reply func(out []byte) []byte)) {
	x := c.newCall(c.next.args, 1)
	x.left.Store(1)
	c.calls, c.bytes, c.arguments = append(c.calls, x), c.bytes+x.bytes, c.arguments+int(x.memory)
	ctx := c.commandContext()
	go func() {
		defer contain.Panic(contain.Redis, c.abort)
		ctx, cancel := context.WithTimeout(ctx, laterTime)
		defer cancel()
		x.instead = f(ctx, x)
		x.ended()
		x.resume()
	}()
}

func replyError(text string) func([]byte) []byte {
	return func(out []byte) []byte { return resp.AppendError(out, text) }
}

func (c *Conn) replyEvicted(out []byte) []byte {
	return resp.AppendError(out, "ERR "+(*c.evicted.Load()).Error())
}

func replyOK(out []byte) []byte { return resp.AppendStatus(out, "OK") }
