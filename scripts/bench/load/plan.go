package load

import (
	"cmp"
	"errors"
	"maps"
	"time"
)

// NameLen is the length of an instance's name, with which its bodies begin.
const NameLen = 4

// Plan is one load.
type Plan struct {
	Addr string // of the proxy
	Path string
	// UserAgent is that of requests over HTTP/1.1; "": a short one.
	UserAgent string
	Conns     int
	Threads   int
	For       time.Duration
	// Clients send the requests. Without clients, each request comes from a new one.
	Clients []Client
	// Shared makes every connection carry the requests of all clients in turn, as
	// behind another proxy; otherwise a connection belongs to one client.
	Shared bool
	Close  bool // a connection for each request
	TLS    bool
	// Streams is the number of simultaneous requests on each HTTP/2 connection, which needs
	// TLS; 0: HTTP/1.1.
	Streams int
	// Upload is the length of each request's body, over HTTP/2.
	Upload int
	// Messages makes each HTTP/2 request a gRPC call with so many messages. The next one is
	// sent when the response to the one before has arrived; each counts as a request.
	Messages int
}

// MessageLen is the length of a gRPC message with its prefix of PrefixLen bytes, after
// which the response has the instance's name.
const (
	PrefixLen  = 5
	MessageLen = 128
)

// Client is a client as a proxy sees it.
type Client struct {
	Cookie string // the value of the Cookie field
	Want   string // the name of the instance that it belongs to; empty: any
}

// Tally is the result of a plan.
type Tally struct {
	Requests  int // with a correct response
	Took      time.Duration
	Latencies Histogram
	Errors    map[string]int // by kind
}

// Add adds another thread's tally to t.
func (t *Tally) Add(o *Tally) {
	t.Requests += o.Requests
	t.Took = max(t.Took, o.Took)
	t.Latencies.Add(&o.Latencies)
	for kind, n := range o.Errors {
		t.fail(kind, n)
	}
}

// Failed returns the number of failed requests.
func (t *Tally) Failed() (n int) {
	for v := range maps.Values(t.Errors) {
		n += v
	}
	return n
}

func (t *Tally) fail(kind string, n int) {
	if t.Errors == nil {
		t.Errors = map[string]int{}
	}
	t.Errors[kind] += n
}

// tooMany errors end a run, because its figures would be meaningless.
const tooMany = 10_000

// silence is the time without any data after which a run is aborted.
const silence = 5 * time.Second

// Run executes a plan.
func Run(p Plan) (*Tally, error) {
	if p.Conns < 1 || p.Threads < 1 || p.For <= 0 {
		return nil, errors.New("a load needs connections, threads and time")
	}
	run := runPlain
	switch {
	case p.Streams > 0:
		run = runHTTP2
	case p.TLS:
		run = runTLS
	}
	type share struct {
		tally *Tally
		err   error
	}
	shares := make(chan share, p.Threads)
	for i := range p.Threads {
		go func() {
			t, err := run(&p, i)
			shares <- share{t, err}
		}()
	}
	sum := &Tally{}
	var errs []error
	for range p.Threads {
		s := <-shares
		if s.err != nil {
			errs = append(errs, s.err)
			continue
		}
		sum.Add(s.tally)
	}
	return sum, errors.Join(errs...)
}

// requests creates the requests of one thread.
type requests struct {
	plan       *Plan
	head, tail string
	next       int
}

func newRequests(p *Plan, thread int) *requests {
	r := &requests{plan: p, head: "GET " + p.Path + " HTTP/1.1\r\nHost: shop.example.com\r\nUser-Agent: " + cmp.Or(p.UserAgent, "bench") + "\r\nAccept: */*\r\n", tail: "\r\n"}
	if p.Close {
		r.tail = "Connection: close\r\n\r\n"
	}
	if n := len(p.Clients); n > 0 {
		r.next = thread * n / p.Threads
	}
	return r
}

// appendTo appends the next request of a connection, and returns the instance that
// must respond.
func (r *requests) appendTo(b []byte, conn int) (request []byte, want string) {
	b = append(b, r.head...)
	cookie, want := r.client(conn)
	if cookie != "" {
		b = append(b, "Cookie: "...)
		b = append(b, cookie...)
		b = append(b, "\r\n"...)
	}
	return append(b, r.tail...), want
}

// client returns the client of a connection's next request.
func (r *requests) client(conn int) (cookie, want string) {
	n := len(r.plan.Clients)
	if n == 0 {
		return "", ""
	}
	c := &r.plan.Clients[conn%n]
	if r.plan.Shared {
		c = &r.plan.Clients[r.next]
		if r.next++; r.next == n {
			r.next = 0
		}
	}
	return c.Cookie, c.Want
}

// share returns the connections of a thread: those from from to to-1.
func (p *Plan) share(thread int) (from, to int) {
	return thread * p.Conns / p.Threads, (thread + 1) * p.Conns / p.Threads
}
