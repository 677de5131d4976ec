package dispatch

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/rondel-project/rondel/agent/internal/netloop"
	"github.com/rondel-project/rondel/agent/protocol/http1"
)

// operations handles requests below /operation/. Handlers of net/http handle the others.
type operations struct {
	response func(c *Conn, path string) // nil: at once, with the path
	body     []byte                     // the body of responses, instead of the path

	mu      sync.Mutex // guards all below
	started []func()   // responses that wait for release
	flushes int
}

const prefix = "/operation/"

func (o *operations) Start(c *Conn, head *http1.Request, body []byte) bool {
	path := string(head.Path)
	if !strings.HasPrefix(path, prefix) {
		return false
	}
	if o.response != nil {
		o.response(c, path)
		return true
	}
	text := o.body
	if text == nil {
		text = append([]byte(path), body...)
	}
	c.Reply(http.StatusOK, []byte("X-Carrier: operation\r\n"), text)
	return true
}

func (o *operations) Flush() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.flushes++
}

func (o *operations) MaxBody() int { return 1 << 20 }

// hold delays responses until release.
func (o *operations) hold(c *Conn, path string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.started = append(o.started, func() { c.Reply(http.StatusOK, nil, []byte(path)) })
}

// waiting returns how many responses are delayed, and how often operations were flushed.
func (o *operations) waiting() (started, flushes int) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return len(o.started), o.flushes
}

func (o *operations) release() {
	o.mu.Lock()
	all := o.started
	o.started = nil
	o.mu.Unlock()
	for _, response := range all {
		response()
	}
}

// site is a dispatcher with one listener.
type site struct {
	*Dispatcher
	t        testing.TB
	listener net.Listener
	stopped  func() error // waits until Run has returned
	cancel   context.CancelFunc
}

// inBoth runs a test with connections in event loops and in goroutines.
func inBoth(t *testing.T, test func(t *testing.T, prepare func(*Dispatcher))) {
	t.Run("loops", func(t *testing.T) { t.Parallel(); test(t, func(*Dispatcher) {}) })
	t.Run("goroutines", func(t *testing.T) { t.Parallel(); test(t, func(d *Dispatcher) { d.o.Loops = nil }) })
}

func newSite(t testing.TB, o Operations, handler http.HandlerFunc, prepare ...func(*Dispatcher)) *site {
	t.Helper()
	loops := netloop.NewPool(netloop.Options{Round: o.Flush})
	s := &site{
		Dispatcher: New(Options{Log: hclog.NewNullLogger(), Operations: o, Handler: handler, Loops: loops}),
		t:          t, listener: listen(t, "tcp", "127.0.0.1:0"),
	}
	for _, f := range prepare {
		f(s.Dispatcher)
	}
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	s.cancel, s.stopped = cancel, sync.OnceValue(func() error { return <-ended })
	go func() { ended <- s.Run(ctx, s.listener) }()
	t.Cleanup(func() {
		cancel()
		if err := s.stopped(); err != nil {
			t.Error(err)
		}
		if err := loops.Close(); err != nil {
			t.Error(err)
		}
	})
	return s
}

func listen(t testing.TB, network, address string) net.Listener {
	t.Helper()
	l, err := net.Listen(network, address)
	if err != nil {
		t.Fatal(err)
	}
	return l
}

func (s *site) dial() net.Conn {
	s.t.Helper()
	return dial(s.t, s.listener)
}

func dial(t testing.TB, l net.Listener) net.Conn {
	t.Helper()
	c, err := net.Dial(l.Addr().Network(), l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	c.SetDeadline(time.Now().Add(time.Minute))
	return c
}

// carried returns how many connections carry operations and how many net/http serves.
func (s *site) carried() (operations, nethttp int) {
	for _, c := range s.all() {
		if _, ok := c.(*Conn); ok {
			operations++
		} else {
			nethttp++
		}
	}
	return operations, nethttp
}

func get(path string) string { return "GET " + path + " HTTP/1.1\r\nHost: a\r\n\r\n" }

// readResponse reads one response as text.
func readResponse(t testing.TB, c net.Conn) string {
	t.Helper()
	var head bytes.Buffer
	for one := make([]byte, 1); !bytes.HasSuffix(head.Bytes(), []byte("\r\n\r\n")); head.Write(one) {
		if _, err := io.ReadFull(c, one); err != nil {
			t.Fatalf("%v after %q", err, head.String())
		}
	}
	length := 0
	if _, rest, ok := strings.Cut(head.String(), "Content-Length: "); ok {
		fmt.Sscan(rest, &length)
	}
	body := make([]byte, length)
	if _, err := io.ReadFull(c, body); err != nil {
		t.Fatal(err)
	}
	return head.String() + string(body)
}

func waitFor(t testing.TB, what string, holds func() bool) {
	t.Helper()
	for end := time.Now().Add(time.Minute); !holds(); {
		if time.Now().After(end) {
			t.Fatal("no " + what + " within a minute")
		}
		<-time.After(time.Millisecond)
	}
}

// mirror responds with the whole content of a request. It has one form for each carrier.
type mirror struct{ operations }

func (m *mirror) Start(c *Conn, head *http1.Request, body []byte) bool {
	header := http.Header{}
	for _, f := range head.Fields.Fields {
		if f.Known != http1.Host {
			header.Add(string(f.Name), string(f.Value))
		}
	}
	c.Reply(http.StatusOK, []byte("Content-Type: text/x-mirror\r\n"), reflection(string(head.Method), string(head.Target), string(head.Host), header, body))
	return true
}

func mirrorHTTP(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		panic(http.ErrAbortHandler)
	}
	text := reflection(r.Method, r.RequestURI, r.Host, r.Header, body)
	w.Header().Set("Content-Type", "text/x-mirror")
	w.Header().Set("Content-Length", fmt.Sprint(len(text)))
	w.Write(text)
}

func reflection(method, target, host string, header http.Header, body []byte) []byte {
	var b bytes.Buffer
	fmt.Fprintf(&b, "%s %q %q\n", method, target, host)
	names := make([]string, 0, len(header))
	for name := range header {
		names = append(names, name)
	}
	slices.Sort(names)
	for _, name := range names {
		fmt.Fprintf(&b, "%s: %q\n", name, header[name])
	}
	b.Write(body)
	return b.Bytes()
}

// responsesTo sends bytes, closes its half of the connection, and returns the responses
// without the parts that may differ.
func responsesTo(t testing.TB, l net.Listener, text []byte) (out []string) {
	c := dial(t, l)
	defer c.Close()
	go func() {
		c.Write(text) // the other side may close before it has read everything
		c.(*net.TCPConn).CloseWrite()
	}()
	for in := bufio.NewReader(c); ; {
		resp, err := http.ReadResponse(in, nil)
		if err != nil {
			return out
		}
		body, err := io.ReadAll(resp.Body)
		out = append(out, fmt.Sprint(resp.Status, resp.Header["Content-Type"], string(body), err))
	}
}
