package command_test

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/rondel-project/rondel/agent/redis/resp"
	"github.com/rondel-project/rondel/internal/needtest"
)

// redis is a connection to a real Redis.
type redis struct {
	conn net.Conn
	in   *bufio.Reader
}

// server starts one redis-server for all tests, and returns its socket.
var server = sync.OnceValues(func() (string, error) {
	dir, err := os.MkdirTemp("", "rondel-")
	if err != nil {
		return "", err
	}
	socket := filepath.Join(dir, "socket")
	// The shell ends the server when this process ends in any way, since its input ends then.
	cmd := exec.Command("sh", "-c", `redis-server "$@" >&2 & cat; kill $!; wait; rm -rf "$PWD"`, "sh",
		"--port", "0", "--unixsocket", socket, "--save", "", "--appendonly", "no", "--databases", "100",
		"--hash-max-listpack-value", "1000", "--dir", dir)
	cmd.Dir = dir
	if lifeline, err = cmd.StdinPipe(); err != nil {
		return "", err
	}
	var log strings.Builder
	cmd.Stderr = &log
	return socket, cmd.Start()
})

var lifeline io.Closer

var databases struct {
	sync.Mutex
	used int
}

// connect returns a connection to an empty database of its own, in a version of the protocol.
func connect(t *testing.T, version int) *redis {
	t.Helper()
	needtest.Program(t, "redis-server", "redis-server")
	socket, err := server()
	if err != nil {
		t.Fatal(err)
	}
	r := &redis{}
	deadline, tick := time.Now().Add(time.Minute), time.NewTicker(10*time.Millisecond)
	defer tick.Stop()
	for ; ; <-tick.C {
		if r.conn, err = net.Dial("unix", socket); err == nil {
			break
		}
		if time.Now().After(deadline) {
			t.Fatalf("redis-server does not start: %v", err)
		}
	}
	t.Cleanup(func() { r.conn.Close() })
	r.in = bufio.NewReader(r.conn)
	databases.Lock()
	databases.used++
	number := databases.used
	databases.Unlock()
	r.do(t, "HELLO", strconv.Itoa(version))
	r.do(t, "SELECT", strconv.Itoa(number))
	return r
}

// fataler is a *testing.T or a *rapid.T.
type fataler interface {
	Helper()
	Fatal(...any)
	Fatalf(string, ...any)
}

// do returns the bytes of the reply to a command.
func (r *redis) do(t fataler, args ...string) string {
	t.Helper()
	var b strings.Builder
	fmt.Fprintf(&b, "*%d\r\n", len(args))
	for _, a := range args {
		fmt.Fprintf(&b, "$%d\r\n%s\r\n", len(a), a)
	}
	if _, err := io.WriteString(r.conn, b.String()); err != nil {
		t.Fatal(err)
	}
	b.Reset()
	if err := r.copyReply(&b); err != nil {
		t.Fatalf("%q: %v", args, err)
	}
	return b.String()
}

func (r *redis) copyReply(to *strings.Builder) error {
	line, err := r.in.ReadString('\n')
	if err != nil {
		return err
	}
	to.WriteString(line)
	n, _ := strconv.Atoi(strings.TrimSpace(line[1:]))
	switch line[0] {
	case '$', '=':
		if n >= 0 {
			_, err = io.CopyN(to, r.in, int64(n)+2)
		}
		return err
	case '%':
		n *= 2
	case '*', '~', '>', resp.Pairs, resp.Pair:
	default:
		return nil
	}
	for range n {
		if err := r.copyReply(to); err != nil {
			return err
		}
	}
	return nil
}
