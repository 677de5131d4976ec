package main

import (
	"bufio"
	"context"
	"crypto/sha1" //nolint:gosec // RFC 6455 wants it
	"encoding/base64"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"time"

	"github.com/rondel-project/rondel/scripts/bench/harness"
	"github.com/rondel-project/rondel/scripts/bench/peers"
)

// idleCase begins the names of the cases of idle connections.
const idleCase = "1,000 idle connections: "

const idleConns = 1000

// idleKinds are these connections. Before it is idle, each has one request or message.
var idleKinds = []struct {
	name string
	tls  bool
	open func(context.Context, *runningPeer) (end func(), err error)
}{
	{"WebSocket", false, openSocket},
	{"HTTP/1.1 over TLS", true, openTLS(false)},
	{"HTTP/2 over TLS", true, openTLS(true)},
}

// idleRow is the cost of idle connections for a peer in one round.
type idleRow struct {
	each       float64 // KiB of resident memory
	idle, none float64 // ms of processor time in a second, with and without them
}

// idleConnections opens 1,000 connections through each peer, through all at the same time,
// because idle peers do not disturb each other.
func (s *settings) idleConnections(ctx context.Context, res *results) error {
	for kind, k := range idleKinds {
		if !s.Only.MatchString(idleCase + k.name) {
			continue
		}
		for range s.Rounds {
			if err := s.idleRound(ctx, res, kind); err != nil {
				return fmt.Errorf("%s%s: %w", idleCase, k.name, err)
			}
		}
	}
	return nil
}

func (s *settings) idleRound(ctx context.Context, res *results, kind int) error {
	k := idleKinds[kind]
	f, err := s.newFleet(true, res)
	if err != nil {
		return err
	}
	defer f.group.Close()
	at, err := f.startEchoInstances(ctx, 3)
	if err != nil {
		return err
	}
	set := peers.Setting{Instances: at}
	if k.tls {
		if set.Cert, set.Key, err = peers.Certificate(f.group.Dir, false); err != nil {
			return err
		}
	}
	in, err := f.startAll(ctx, s.proxies(false), set)
	if err != nil {
		return err
	}
	for _, st := range in {
		end, err := k.open(ctx, st) // the first one causes costs that do not belong to the connections
		if err != nil {
			return fmt.Errorf("%s: %w", st.peer.Name, err)
		}
		end()
	}
	none, err := f.measureIdle(ctx, in)
	if err != nil {
		return err
	}
	before := make([]int, len(in))
	for i, st := range in {
		if before[i], err = harness.RSS(harness.PIDs(st.proc)); err != nil {
			return err
		}
		for range idleConns {
			end, err := k.open(ctx, st)
			if err != nil {
				return fmt.Errorf("%s: %w", st.peer.Name, err)
			}
			defer end()
		}
	}
	idle, err := f.measureIdle(ctx, in)
	if err != nil {
		return err
	}
	for i, st := range in {
		after, err := harness.RSS(harness.PIDs(st.proc))
		if err != nil {
			return err
		}
		r := idleRow{each: float64(after-before[i]) / 1024 / idleConns, idle: idle[i], none: none[i]}
		res.addIdle(k.name+", "+st.peer.Name, r)
		fmt.Fprintf(os.Stderr, "%s%s: %-16s %.1f KiB each, idle %.1f ms/s, without them %.1f ms/s\n", idleCase, k.name, st.peer.Name, r.each, r.idle, r.none)
	}
	return nil
}

// measureIdle waits without any load, and returns the processor time of each peer per second.
func (f *fleet) measureIdle(ctx context.Context, in []*runningPeer) ([]float64, error) {
	if err := harness.Sleep(ctx, time.Second); err != nil { // until earlier work has ended
		return nil, err
	}
	began, out := time.Now(), make([]float64, len(in))
	spent := func(sign float64) error {
		for i, st := range in {
			d, err := harness.CPU(harness.PIDs(st.proc))
			if err != nil {
				return err
			}
			out[i] += sign * float64(d) / 1e6
		}
		return nil
	}
	if err := spent(-1); err != nil {
		return nil, err
	}
	if err := harness.Sleep(ctx, f.Length); err != nil {
		return nil, err
	}
	if err := spent(1); err != nil {
		return nil, err
	}
	for i := range out {
		out[i] /= time.Since(began).Seconds()
	}
	return out, nil
}

// openTLS returns a function that sends one request over a new connection.
func openTLS(h2 bool) func(context.Context, *runningPeer) (func(), error) {
	return func(ctx context.Context, st *runningPeer) (func(), error) {
		c := browser(h2)
		_, _, err := readInstance(ctx, c, "https://"+st.tls+"/1k", "")
		return c.CloseIdleConnections, err
	}
}

// openSocket opens a WebSocket and sends one message in each direction.
func openSocket(ctx context.Context, st *runningPeer) (end func(), err error) {
	var d net.Dialer
	c, err := d.DialContext(ctx, "tcp", st.addr)
	if err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			c.Close()
		}
	}()
	if err := c.SetDeadline(time.Now().Add(10 * time.Second)); err != nil {
		return nil, err
	}
	const key = "dGhlIHNhbXBsZSBub25jZQ=="
	if _, err := io.WriteString(c, "GET /ws HTTP/1.1\r\nHost: shop.example.com\r\nConnection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\nSec-WebSocket-Key: "+key+"\r\n\r\n"); err != nil {
		return nil, err
	}
	in := bufio.NewReaderSize(c, 1024)
	r, err := http.ReadResponse(in, nil)
	if err != nil {
		return nil, err
	}
	r.Body.Close()
	if r.StatusCode != http.StatusSwitchingProtocols || r.Header.Get("Sec-WebSocket-Accept") != accept(key) {
		return nil, fmt.Errorf("no WebSocket: %s", r.Status)
	}
	if _, err := c.Write(message); err != nil {
		return nil, err
	}
	back := make([]byte, len(message))
	if _, err := io.ReadFull(in, back); err != nil {
		return nil, err
	}
	if string(back) != string(message) {
		return nil, fmt.Errorf("%x came back", back)
	}
	return func() { c.Close() }, nil
}

// message is a text frame, masked with zeros, which is valid in both directions.
var message = []byte{0x81, 0x84, 0, 0, 0, 0, 'p', 'i', 'n', 'g'}

func accept(key string) string {
	h := sha1.Sum([]byte(key + "258EAFA5-E914-47DA-95CA-C5AB0DC85B11")) //nolint:gosec // likewise
	return base64.StdEncoding.EncodeToString(h[:])
}
