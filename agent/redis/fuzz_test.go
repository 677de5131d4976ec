package redis

import (
	"io"
	"net"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/mesh/rpc"
	"github.com/rondel-project/rondel/agent/mesh/wire"
	"github.com/rondel-project/rondel/agent/redis/pubsub"
)

// Whatever a client sends, the server replies, and ends the connection after the client, which ends its
// half at once.
func FuzzConn(f *testing.F) {
	all := ""
	for _, word := range strings.Fields("DEL MGET MSET GET SET HGETALL RENAME SUNION ZUNION ZINTERSTORE LMPOP COPY SCAN KEYS DBSIZE EVAL SCRIPT CLIENT CLUSTER CONFIG HELLO INFO OBJECT PUBLISH SUBSCRIBE SELECT PING FLUSHDB PUBSUB WAIT WATCH MONITOR XREAD") {
		for _, args := range []string{"", " a", " a b", " a b c", " a 1 b 2"} {
			all += word + args + "\n"
			f.Add([]byte("MULTI\n" + word + args + "\nEXEC\n"))
		}
	}
	f.Add([]byte(all))
	f.Add([]byte("HELLO 3\n" + all))
	f.Add([]byte("CLIENT SETINFO LIB-NAME x\nCLIENT LIST\nCLUSTER SLOTS\nCLUSTER NODES\nCLUSTER SHARDS\nCLUSTER INFO\nCLUSTER MYID\nCONFIG GET *\nCONFIG SET timeout 0 a b\n"))
	hub := pubsub.New(wire.New(wire.Options{}, hclog.NewNullLogger()), func() []rpc.Target { return nil }, hclog.NewNullLogger())
	_, addr := serve(f, &owner{}, func(o *Options) {
		o.Hub, o.Merge, o.Cluster = hub, true, true
		o.Nodes = func() map[member.ID]netip.AddrPort { return nil }
	})
	f.Fuzz(func(t *testing.T, text []byte) {
		nc, err := net.Dial("tcp", addr)
		if err != nil {
			t.Fatal(err)
		}
		defer nc.Close()
		nc.SetDeadline(time.Now().Add(soon))
		go func() {
			nc.Write(text) // fails if the server has ended the connection
			nc.(*net.TCPConn).CloseWrite()
		}()
		if _, err := io.Copy(io.Discard, nc); err != nil && !strings.Contains(err.Error(), "reset") {
			t.Errorf("%.200q: %v", text, err)
		}
	})
}
