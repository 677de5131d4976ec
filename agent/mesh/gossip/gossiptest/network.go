package gossiptest

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"net"
	"net/netip"
	"os"
	"sync"
	"time"
)

// latency is the time that a packet takes where nothing is slow.
const latency = 500 * time.Microsecond

// Network connects its transports. It is safe for concurrent use.
type Network struct {
	mu      sync.Mutex
	members map[netip.AddrPort]*Transport
	cut     map[[2]netip.AddrPort]bool
	slow    map[netip.AddrPort]time.Duration
	loss    float64
	noUDP   bool
	packets int
	bytes   int
	conns   map[*conn]struct{}
}

// NewNetwork returns an empty network.
func NewNetwork() *Network {
	return &Network{
		members: map[netip.AddrPort]*Transport{},
		cut:     map[[2]netip.AddrPort]bool{},
		slow:    map[netip.AddrPort]time.Duration{},
		conns:   map[*conn]struct{}{},
	}
}

// Transport returns a member of the network at an address. If there is one already, it is
// crashed first.
func (n *Network) Transport(addr netip.AddrPort) *Transport {
	n.Crash(addr)
	t := &Transport{
		net: n, addr: addr,
		packets: make(chan packet, 4096),
		streams: make(chan net.Conn, 256), closed: make(chan struct{}),
	}
	n.mu.Lock()
	n.members[addr] = t
	n.mu.Unlock()
	return t
}

// Cut separates the given members from all others, both ways. Connections
// between the two sides break.
func (n *Network) Cut(group ...netip.AddrPort) {
	in := map[netip.AddrPort]bool{}
	for _, a := range group {
		in[a] = true
	}
	n.mu.Lock()
	for a := range n.members {
		for b := range n.members {
			if in[a] != in[b] {
				n.cut[[2]netip.AddrPort{a, b}] = true
			}
		}
	}
	n.mu.Unlock()
	n.breakConns(func(c *conn) bool { return in[c.local] != in[c.remote] })
}

// CutOneWay drops packets in one direction.
func (n *Network) CutOneWay(from, to netip.AddrPort) {
	n.mu.Lock()
	n.cut[[2]netip.AddrPort{from, to}] = true
	n.mu.Unlock()
	n.breakConns(func(c *conn) bool { return c.local == from && c.remote == to || c.local == to && c.remote == from })
}

// Heal ends all cuts, delays and losses.
func (n *Network) Heal() {
	n.mu.Lock()
	clear(n.cut)
	clear(n.slow)
	n.loss, n.noUDP = 0, false
	n.mu.Unlock()
}

// Slow delays everything that a member sends.
func (n *Network) Slow(addr netip.AddrPort, d time.Duration) {
	n.mu.Lock()
	n.slow[addr] = d
	n.mu.Unlock()
}

// Lose drops a share of all packets.
func (n *Network) Lose(share float64) {
	n.mu.Lock()
	n.loss = share
	n.mu.Unlock()
}

// BlockPackets drops all packets. Streams continue.
func (n *Network) BlockPackets(on bool) {
	n.mu.Lock()
	n.noUDP = on
	n.mu.Unlock()
}

// Crash removes a member from the network: it does not send or receive any more.
func (n *Network) Crash(addr netip.AddrPort) {
	n.mu.Lock()
	if t := n.members[addr]; t != nil {
		t.crashed = true
		delete(n.members, addr)
	}
	n.mu.Unlock()
	n.breakConns(func(c *conn) bool { return c.local == addr || c.remote == addr })
}

// Sent returns how many packets and bytes of packets were sent so far.
func (n *Network) Sent() (packets, bytes int) {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.packets, n.bytes
}

func (n *Network) breakConns(match func(*conn) bool) {
	n.mu.Lock()
	var gone []*conn
	for c := range n.conns {
		if match(c) {
			gone = append(gone, c)
			delete(n.conns, c)
		}
	}
	n.mu.Unlock()
	for _, c := range gone {
		c.Conn.Close()
	}
}

// routeLocked returns the state of the link between a transport and an address.
func (n *Network) routeLocked(from *Transport, to netip.AddrPort) (t *Transport, delay time.Duration, ok bool) {
	t = n.members[to]
	if t == nil || from.crashed || n.cut[[2]netip.AddrPort{from.addr, to}] {
		return nil, 0, false
	}
	return t, latency + n.slow[from.addr], true
}

// Transport is one member's end of the network.
type Transport struct {
	net     *Network
	addr    netip.AddrPort
	packets chan packet
	streams chan net.Conn
	closing sync.Once
	closed  chan struct{}
	crashed bool // guarded by net.mu
}

type packet struct {
	text []byte
	from netip.AddrPort
}

// AddrPort returns the address that the transport was made with.
func (t *Transport) AddrPort() netip.AddrPort { return t.addr }

// SendPacket sends a packet; what cannot be delivered is lost silently.
func (t *Transport) SendPacket(b []byte, to netip.AddrPort) error {
	n := t.net
	n.mu.Lock()
	dst, delay, ok := n.routeLocked(t, to)
	ok = ok && !n.noUDP && (n.loss == 0 || rand.Float64() >= n.loss)
	n.packets++
	n.bytes += len(b)
	n.mu.Unlock()
	if !ok {
		return nil
	}
	p := packet{bytes.Clone(b), t.addr}
	time.AfterFunc(delay, func() {
		n.mu.Lock()
		alive := !dst.crashed
		n.mu.Unlock()
		if !alive {
			return
		}
		select {
		case dst.packets <- p:
		default:
		}
	})
	return nil
}

// ReceivePacket waits for a packet.
func (t *Transport) ReceivePacket(b []byte) (int, netip.AddrPort, error) {
	select {
	case p := <-t.packets:
		return copy(b, p.text), p.from, nil
	case <-t.closed:
		return 0, netip.AddrPort{}, net.ErrClosed
	}
}

// Accept waits for a stream that another member opens.
func (t *Transport) Accept() (net.Conn, error) {
	select {
	case c := <-t.streams:
		return c, nil
	case <-t.closed:
		return nil, net.ErrClosed
	}
}

// Dial opens a stream. If the address is cut off, it waits for the whole time; if there is
// no member, it returns an error at once.
func (t *Transport) Dial(to netip.AddrPort, d time.Duration) (net.Conn, error) {
	fail := func(err error) (net.Conn, error) {
		return nil, &net.OpError{Op: "dial", Net: "tcp", Addr: net.TCPAddrFromAddrPort(to), Err: err}
	}
	n := t.net
	n.mu.Lock()
	dst, delay, ok := n.routeLocked(t, to)
	back := ok && !n.cut[[2]netip.AddrPort{to, t.addr}]
	nobody := n.members[to] == nil && !t.crashed
	n.mu.Unlock()
	switch {
	case nobody:
		return fail(errors.New("connection refused"))
	case !back || delay > d:
		time.Sleep(d)
		return fail(os.ErrDeadlineExceeded)
	}
	time.Sleep(delay)
	c1, c2 := net.Pipe()
	near := &conn{Conn: c1, net: n, local: t.addr, remote: to}
	far := &conn{Conn: c2, net: n, local: to, remote: t.addr}
	n.mu.Lock()
	n.conns[near], n.conns[far] = struct{}{}, struct{}{}
	n.mu.Unlock()
	select {
	case dst.streams <- far:
		return near, nil
	default:
		near.Close()
		far.Close()
		return fail(errors.New("connection refused"))
	}
}

// Close takes the member off the network.
func (t *Transport) Close() error {
	t.closing.Do(func() { close(t.closed) })
	t.net.mu.Lock()
	t.crashed = true
	mine := t.net.members[t.addr] == t
	if mine {
		delete(t.net.members, t.addr)
	}
	t.net.mu.Unlock()
	if mine {
		t.net.breakConns(func(c *conn) bool { return c.local == t.addr || c.remote == t.addr })
	}
	return nil
}

// conn is one end of a stream.
type conn struct {
	net.Conn
	net           *Network
	local, remote netip.AddrPort
}

// Close closes the stream.
func (c *conn) Close() error {
	c.net.mu.Lock()
	delete(c.net.conns, c)
	c.net.mu.Unlock()
	return c.Conn.Close()
}

// LocalAddr returns this end's address.
func (c *conn) LocalAddr() net.Addr { return net.TCPAddrFromAddrPort(c.local) }

// RemoteAddr returns the other end's address.
func (c *conn) RemoteAddr() net.Addr { return net.TCPAddrFromAddrPort(c.remote) }
