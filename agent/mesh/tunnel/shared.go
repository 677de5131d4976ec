package tunnel

import (
	"context"
	"net"
	"sync"

	"github.com/rondel-project/rondel/agent/internal/netloop"
	"github.com/rondel-project/rondel/agent/mesh/tunnel/mux"
)

// shareRequest, in place of an instance's id, turns the connection into a mux.Link. Each of its
// streams then begins as a connection would. An agent that cannot do so knows no such instance.
const shareRequest = ""

// Loops has the event loops for shared connections.
type Loops interface {
	// LoopFor returns a loop that can carry conn, which is a mux.Conn then, or nil.
	LoopFor(conn net.Conn) *netloop.Loop
}

// serveShared serves the tunnels of a shared connection until it is closed or ctx ends.
func serveShared(ctx context.Context, conn net.Conn, dial Dial, loop *netloop.Loop) error {
	if _, err := conn.Write([]byte{statusOpen}); err != nil {
		return err
	}
	var tunnels sync.WaitGroup
	defer tunnels.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	link, err := mux.NewLink(conn.(mux.Conn), loop, func(s *mux.Stream) {
		tunnels.Go(func() { _ = Serve(ctx, s, dial, nil) }) // the other agent gets a status, and logs it
	})
	if err != nil {
		return err
	}
	return link.Run(ctx)
}
