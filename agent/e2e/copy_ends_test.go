package e2e

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"sync"
	"testing"

	"github.com/rondel-project/rondel/internal/agents"
	"github.com/rondel-project/rondel/internal/needtest"
)

// server is a real Redis or Valkey.
type server struct {
	*agents.Process
	socket string
}

// eachServer runs a test with Redis and with Valkey.
func eachServer(t *testing.T, test func(t *testing.T, product string)) {
	t.Helper()
	for _, product := range []string{"redis", "valkey"} {
		t.Run(product, func(t *testing.T) {
			t.Parallel()
			test(t, product)
		})
	}
}

// socketDir returns a folder whose path is short enough for a socket.
func socketDir(t *testing.T) string {
	t.Helper()
	dir, err := os.MkdirTemp("", "redis")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	return dir
}

func startServer(t *testing.T, product string, args ...string) *server {
	t.Helper()
	path, err := needtest.Find(product + "-server")
	if err != nil {
		needtest.Missing(t, product+"-server", map[string]string{
			"redis": "sudo apt-get install redis-server", "valkey": "micromamba install -c conda-forge valkey-server",
		}[product])
	}
	dir := socketDir(t)
	s := &server{socket: dir + "/s"}
	s.run(t, agents.Program{
		Name: product, Path: path, Log: dir + "/log",
		Args: append(args, "--port", "0", "--bind", "127.0.0.1", "--unixsocket", s.socket, "--save", "", "--dir", dir, "--databases", "32"),
	})
	return s
}

func (s *server) run(t *testing.T, p agents.Program) {
	t.Helper()
	var err error
	if s.Process, err = p.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.Close)
	until(t, later, "the server listens", func(context.Context) error {
		nc, err := net.Dial("unix", s.socket)
		if err != nil {
			return fmt.Errorf("%w: %s", err, s.Tail(3))
		}
		return nc.Close()
	})
}

func (s *server) url() string { return "unix://" + s.socket }

// end is the source or the destination of a copy.
type end struct {
	network, address string
	// crash kills the process, and starts it again.
	crash func()
}

func (s *server) end(t *testing.T) end {
	return end{"unix", s.socket, func() {
		s.Close()
		s.run(t, s.Program)
	}}
}

func (n *node) end(t *testing.T) end {
	return end{"tcp", n.Place.Redis(), func() {
		n.kill(t)
		n.start(t)
		n.awaitSessions(t)
		until(t, later, "the agent serves keys", func(ctx context.Context) error { return n.Healthy(ctx) })
	}}
}

// do sends commands on a new connection, and returns the last reply.
func (e end) do(t *testing.T, commands ...string) string {
	t.Helper()
	return redisAt(t, e.network, e.address)(commands...)
}

// setAll returns a command that sets the keys k0, k1 and so on.
func setAll(keys int, value string) string {
	var command strings.Builder
	command.WriteString("MSET")
	for i := range keys {
		fmt.Fprintf(&command, " k%d %s", i, value)
	}
	return command.String()
}

// count returns how many of the keys of setAll have a value.
func (e end) count(t *testing.T, keys int, value string) int {
	t.Helper()
	get := strings.ReplaceAll(strings.Replace(setAll(keys, "?"), "MSET", "MGET", 1), " ?", "")
	return strings.Count(e.do(t, get), value)
}

// relay stands between a command and a server, and holds a request back at a chosen moment.
type relay struct {
	socket string
	held   chan struct{} // gets a value when it holds a request, and waits for one to go on

	mu     sync.Mutex // guards the following
	passed int        // bytes of requests
	when   func(passed int, request []byte) bool
}

func newRelay(t *testing.T, network, address string) *relay {
	t.Helper()
	r := &relay{socket: socketDir(t) + "/s", held: make(chan struct{})}
	l, err := net.Listen("unix", r.socket)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	go func() {
		for client, err := l.Accept(); err == nil; client, err = l.Accept() {
			go r.serve(t.Context(), client, network, address)
		}
	}()
	return r
}

func (r *relay) url() string { return "unix://" + r.socket }

func (r *relay) serve(ctx context.Context, client net.Conn, network, address string) {
	defer func() { _ = client.Close() }()
	upstream, err := net.Dial(network, address)
	if err != nil {
		return
	}
	defer func() { _ = upstream.Close() }()
	go func() {
		_, _ = io.Copy(client, upstream)
		_ = client.Close()
	}()
	for request := make([]byte, 4096); err == nil; {
		var n int
		if n, err = client.Read(request); r.holds(request[:n]) {
			select {
			case r.held <- struct{}{}:
				<-r.held
			case <-ctx.Done():
			}
		}
		_, _ = upstream.Write(request[:n]) // the other direction notices a failure
	}
}

func (r *relay) holds(request []byte) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.passed += len(request); r.when == nil || !r.when(r.passed, request) {
		return false
	}
	r.when = nil
	return true
}

// holdWhen chooses the next moment, and returns the bytes of the requests since the last call.
func (r *relay) holdWhen(when func(passed int, request []byte) bool) (passed int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	passed, r.passed, r.when = r.passed, 0, when
	return passed
}

func (r *relay) holdAfter(bytes int) {
	r.holdWhen(func(passed int, _ []byte) bool { return passed > bytes })
}

// holdAt chooses the first request with a text.
func (r *relay) holdAt(text string) {
	r.holdWhen(func(_ int, request []byte) bool { return bytes.Contains(request, []byte(text)) })
}

// interfere calls fault at the chosen moment of a command, and returns its exit code and its output. It
// ends a -follow as soon as that has begun.
func (r *relay) interfere(t *testing.T, p *agents.Process, fault func()) (code int, out string) {
	t.Helper()
	var happened, interrupted bool
	until(t, later, "the command exits", func(context.Context) error {
		select {
		case <-r.held:
			defer func() { r.held <- struct{}{} }()
			fault()
			happened = true
		case <-p.Ended():
			return nil
		default:
		}
		if !interrupted && strings.Contains(p.Tail(5), "Following") {
			interrupted = p.Signal(os.Interrupt) == nil
		}
		return errors.New(p.Tail(5))
	})
	if !happened {
		t.Fatalf("the command has ended before the fault: %s", p.Tail(5))
	}
	return p.State().ExitCode(), p.Tail(50)
}

// awaitExit waits for a command's exit code, and returns its output.
func awaitExit(t *testing.T, p *agents.Process, want int) string {
	t.Helper()
	until(t, later, "the command exits", func(context.Context) error {
		if p.Alive() {
			return errors.New(p.Tail(5))
		}
		return nil
	})
	if code := p.State().ExitCode(); code != want {
		t.Fatalf("exit code %d: %s", code, p.Tail(50))
	}
	return p.Tail(50)
}

// interrupt presses Ctrl-C, and is awaitExit.
func interrupt(t *testing.T, p *agents.Process, want int) string {
	t.Helper()
	if err := p.Signal(os.Interrupt); err != nil && !errors.Is(err, os.ErrProcessDone) {
		t.Fatal(err)
	}
	return awaitExit(t, p, want)
}

// awaitReply waits until the reply to a command has a text.
func awaitReply(t *testing.T, send func(...string) string, command, text string) {
	t.Helper()
	until(t, later, command+" has "+text, func(context.Context) error {
		if got := send(command); !strings.Contains(got, text) {
			return errors.New(got)
		}
		return nil
	})
}
