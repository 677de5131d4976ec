package consensus

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/hashicorp/raft"

	"github.com/rondel-project/rondel/agent/mesh/member"
)

const (
	// dialWait limits one attempt to connect: the next one may find the server at another
	// address.
	dialWait = time.Second
	// maxPool is the maximum number of connections to one server that are kept.
	maxPool = 3
)

// directory gives Raft the present address of a server, together with its id: a member that
// has lost its disk returns to the same address as another server. It does not know any
// term, and must not vote for the former one.
type directory struct{ *Node }

// ServerAddr implements raft.ServerAddressProvider.
func (d directory) ServerAddr(id raft.ServerID) (raft.ServerAddress, error) {
	addr := d.address(id)
	switch {
	case addr == "" && d.raft.Get() == nil:
		return "", fmt.Errorf("no address of server %s is known yet", id) // Raft has the configuration's
	case id == raft.ServerID(d.cfg.ID):
		return addr, nil // the address for others
	}
	return raft.ServerAddress(id) + "@" + addr, nil
}

func (d directory) address(id raft.ServerID) raft.ServerAddress {
	if d.cfg.Address != nil {
		if addr := d.cfg.Address(member.ID(id)); addr != "" {
			return raft.ServerAddress(addr)
		}
	}
	r := d.raft.Get()
	if r == nil {
		return ""
	}
	for _, s := range r.GetConfiguration().Configuration().Servers {
		if s.ID == id {
			return s.Address
		}
	}
	return ""
}

// dialContexts has a context for each server. When it ends, the connections to that server
// are closed and attempts to connect end.
type dialContexts struct {
	mu        sync.Mutex
	byID      map[member.ID]dialContext
	addresses map[member.ID]string // that were dialled last
	hasMoved  bool                 // one of them has changed
}

type dialContext struct {
	ctx context.Context
	end context.CancelFunc
}

func (c *dialContexts) context(id member.ID) context.Context {
	c.mu.Lock()
	defer c.mu.Unlock()
	now, ok := c.byID[id]
	if !ok {
		if c.byID == nil {
			c.byID = make(map[member.ID]dialContext)
		}
		now.ctx, now.end = context.WithCancel(context.Background())
		c.byID[id] = now
	}
	return now.ctx
}

// Reconnect closes all connections to a server that died or moved. Requests that wait for
// its response are sent again at once, to its present address.
func (n *Node) Reconnect(id member.ID) {
	n.dials.mu.Lock()
	defer n.dials.mu.Unlock()
	if c, ok := n.dials.byID[id]; ok {
		c.end()
		delete(n.dials.byID, id)
	}
}

// forgetServers frees the connections to servers that were removed or have moved, each of which has a buffer of 256 KiB.
// Raft can only close all of its connections, and opens them again when it needs them.
func (n *Node) forgetServers(servers []raft.Server) {
	gone, hasMoved := n.dials.takeOutdated(servers)
	for _, id := range gone {
		n.Reconnect(id)
	}
	if len(gone) > 0 || hasMoved {
		n.pool.CloseStreams()
	}
}

// noteAddress records where a server is dialled.
func (c *dialContexts) noteAddress(id member.ID, addr string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.addresses == nil {
		c.addresses = map[member.ID]string{}
	}
	if old, ok := c.addresses[id]; ok && old != addr {
		c.hasMoved = true
	}
	c.addresses[id] = addr
}

// takeOutdated returns the servers that were dialled and are not in a list, and whether one has moved. It forgets both.
func (c *dialContexts) takeOutdated(servers []raft.Server) (gone []member.ID, hasMoved bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for id := range c.addresses {
		if !slices.ContainsFunc(servers, func(s raft.Server) bool { return member.ID(s.ID) == id }) {
			gone = append(gone, id)
			delete(c.addresses, id)
		}
	}
	hasMoved, c.hasMoved = c.hasMoved, false
	return gone, hasMoved
}

// isDisconnect reports whether a connection was closed by either end.
func isDisconnect(err error) bool {
	for _, e := range []error{context.Canceled, net.ErrClosed, io.EOF, io.ErrUnexpectedEOF, syscall.ECONNRESET, syscall.EPIPE} {
		if errors.Is(err, e) {
			return true
		}
	}
	return false
}

// streams is Config.Stream for addresses as directory gives them.
type streams struct {
	raft.StreamLayer
	node *Node
}

// Addr implements net.Listener. It returns the address that others dial, since the
// layer may listen on a wildcard.
func (s streams) Addr() net.Addr {
	if s.node.cfg.Advertise == "" {
		return s.StreamLayer.Addr()
	}
	return advertisedAddr(s.node.cfg.Advertise)
}

// Dial implements raft.StreamLayer.
func (s streams) Dial(to raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	timeout = min(timeout, dialWait)
	id, addr, named := strings.Cut(string(to), "@")
	if !named {
		return s.StreamLayer.Dial(to, timeout)
	}
	if addr == "" {
		return nil, fmt.Errorf("server %s has left", id)
	}
	s.node.dials.noteAddress(member.ID(id), addr)
	d, ok := s.StreamLayer.(ServerDialer)
	if !ok {
		return s.StreamLayer.Dial(raft.ServerAddress(addr), timeout)
	}
	server := s.node.dials.context(member.ID(id))
	ctx, cancel := context.WithTimeout(server, timeout)
	defer cancel()
	conn, err := d.DialServer(ctx, member.ID(id), addr)
	if err != nil {
		return nil, err
	}
	return &serverConn{conn, context.AfterFunc(server, func() { conn.Close() })}, nil
}

// serverConn is a connection that ends with its server's context.
type serverConn struct {
	net.Conn
	release func() bool
}

// Close implements net.Conn.
func (c *serverConn) Close() error {
	c.release()
	return c.Conn.Close()
}

type advertisedAddr string

func (advertisedAddr) Network() string  { return "tcp" }
func (a advertisedAddr) String() string { return string(a) }
