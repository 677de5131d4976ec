package redis

import (
	"testing"

	"github.com/hashicorp/go-hclog"

	"github.com/rondel-project/rondel/agent/mesh/rpc"
	"github.com/rondel-project/rondel/agent/mesh/wire"
	"github.com/rondel-project/rondel/agent/redis/pubsub"
)

// A message arrives while its reader subscribes to more: neither waits for the other.
func TestConn_subscribesDuringAMessage(t *testing.T) {
	t.Parallel()
	log := hclog.NewNullLogger()
	hub := pubsub.New(wire.New(wire.Options{}, log), func() []rpc.Target { return nil }, log)
	s, addr := serve(t, &owner{}, func(o *Options) { o.Hub = hub })
	c := dial(t, addr)
	c.send(encode("SUBSCRIBE", "news"))
	c.want("*3\r\n$9\r\nsubscribe\r\n$4\r\nnews\r\n:1\r\n")
	s.mu.Lock()
	var conn *Conn
	for conn = range s.conns {
	}
	s.mu.Unlock()
	await(t, func() bool { return conn.signals.CompareAndSwap(0, 1) }) // now its event loop thinks that another works
	c.send(encode("SUBSCRIBE", "more"))
	await(t, conn.ready.Load)
	conn.signals.Store(0)
	go hub.Publish(t.Context(), pubsub.Message{Channel: []byte("news")})
	c.want("*3\r\n$7\r\nmessage\r\n$4\r\nnews\r\n$0\r\n\r\n*3\r\n$9\r\nsubscribe\r\n$4\r\nmore\r\n:2\r\n")
}
