package sessions_test

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"net"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"github.com/rondel-project/rondel/internal/agents"
	"github.com/rondel-project/rondel/scripts/bench/peers"
)

// clients is how many connections a load has.
const clients = 64

// line is one connection of a load client: a request out, a whole response in.
type line struct {
	conn net.Conn
	in   *bufio.Reader
}

// dialLine connects to a TCP address, or to the path of a unix socket.
func dialLine(b *testing.B, addr string) *line {
	network := "tcp"
	if filepath.IsAbs(addr) {
		network = "unix"
	}
	c, err := net.Dial(network, addr)
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { c.Close() })
	return &line{c, bufio.NewReaderSize(c, 8<<10)}
}

// http sends a request and reads the response, which must be 200.
func (l *line) http(request []byte) error {
	if _, err := l.conn.Write(request); err != nil {
		return err
	}
	first, err := l.in.ReadSlice('\n')
	if err != nil {
		return err
	}
	ok, status := bytes.HasPrefix(first, []byte("HTTP/1.1 200")), string(first)
	length := 0
	for {
		f, err := l.in.ReadSlice('\n')
		if err != nil {
			return err
		}
		if len(f) == 2 {
			break
		}
		if v, is := bytes.CutPrefix(f, []byte("Content-Length: ")); is {
			if length, err = strconv.Atoi(string(bytes.TrimSpace(v))); err != nil {
				return err
			}
		}
	}
	if !ok {
		body := make([]byte, length)
		io.ReadFull(l.in, body)
		return fmt.Errorf("%s%s", status, body)
	}
	_, err = l.in.Discard(length)
	return err
}

// resp sends a Redis request and reads n replies.
func (l *line) resp(request []byte, n int) error {
	if _, err := l.conn.Write(request); err != nil {
		return err
	}
	for range n {
		first, err := l.in.ReadSlice('\n')
		if err != nil {
			return err
		}
		switch first[0] {
		case '$':
			size, err := strconv.Atoi(string(bytes.TrimSpace(first[1:])))
			if err != nil || size < 0 {
				return fmt.Errorf("redis replies %q", first)
			}
			if _, err := l.in.Discard(size + 2); err != nil {
				return err
			}
		case ':':
			if string(first) != ":2\r\n" {
				return fmt.Errorf("WAIT 2 came to %q", first)
			}
		case '+':
		default:
			return fmt.Errorf("redis replies %q", first)
		}
	}
	return nil
}

func command(args ...string) []byte {
	var out bytes.Buffer
	fmt.Fprintf(&out, "*%d\r\n", len(args))
	for _, a := range args {
		fmt.Fprintf(&out, "$%d\r\n%s\r\n", len(a), a)
	}
	return out.Bytes()
}

// redisPeers is a Redis and its two replicas.
type redisPeers struct {
	agents.Cluster
	addr  string // of the primary
	lines []*line
	sets  [][]byte
	gets  [][]byte
}

// startRedis starts a Redis and its two replicas. With encrypted these use TLS for what they send each
// other, as agents do.
func startRedis(b *testing.B, encrypted bool) *redisPeers {
	prepare := peers.EncryptedRedis
	if !encrypted {
		prepare = func(dir string) (agents.Cluster, error) { return peers.Redis(dir) }
	}
	cluster, err := prepare(b.TempDir())
	must(b, err)
	b.Cleanup(cluster.Close)
	must(b, cluster.Start(b.Context()))
	r := &redisPeers{Cluster: cluster, addr: cluster[0].Place.Redis()}
	for i := range 1536 {
		key := fmt.Sprintf("session:%020d", i)
		r.sets = append(r.sets, append(command("SET", key, text(1024)), command("WAIT", "2", "1000")...))
		r.gets = append(r.gets, command("GET", key))
	}
	for range clients {
		r.lines = append(r.lines, dialLine(b, r.addr))
	}
	for _, s := range r.sets {
		if err := r.lines[0].resp(s, 2); err != nil {
			b.Fatal(err)
		}
	}
	return r
}

func (r *redisPeers) set(b *testing.B, d time.Duration) tally {
	return r.run(b, d, r.sets, 2)
}
func (r *redisPeers) get(b *testing.B, d time.Duration) tally {
	return r.run(b, d, r.gets, 1)
}

func (r *redisPeers) run(b *testing.B, d time.Duration, requests [][]byte, replies int) tally {
	var workers []func() error
	for i, l := range r.lines {
		at := i * 24
		workers = append(workers, func() error {
			at = (at + 7) % len(requests)
			return l.resp(requests[at], replies)
		})
	}
	lats, err := drive(d, workers)
	if err != nil {
		b.Fatal("redis: ", err)
	}
	return tallyOf(lats)
}
