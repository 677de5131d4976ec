package proxy

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/fcgi"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/rondel-project/rondel/agent/proxy/balance"
	"github.com/rondel-project/rondel/agent/proxy/upstream"
)

// worker is an instance with max_connections = 1 that finishes a request for /slow only when the test says so.
type worker struct {
	came, noticed, finish chan struct{}
}

func (k *worker) ServeHTTP(w http.ResponseWriter, q *http.Request) {
	if q.URL.Path != "/slow" {
		return
	}
	k.came <- struct{}{}
	if q.ContentLength != 0 { // package fcgi shares one empty body between requests
		_, _ = io.Copy(io.Discard, q.Body) // the server watches the connection only after the body
	}
	select {
	case <-q.Context().Done():
		k.noticed <- struct{}{}
		w.WriteHeader(http.StatusEarlyHints) // which is not the response yet
		<-k.finish
	case <-k.finish:
	}
}

func startWorker(t *testing.T, protocol string) (*worker, setup) {
	k := &worker{make(chan struct{}, 100), make(chan struct{}, 100), make(chan struct{})}
	in := balance.Info{Service: "shop", ID: "w", Member: "m1", Weight: 100, Health: balance.Passing, Protocol: protocol, MaxConnections: 1}
	if protocol == upstream.FastCGI {
		ln := listen(t)
		t.Cleanup(func() { _ = ln.Close() })
		go fcgi.Serve(ln, k) //nolint:errcheck // until ln is closed
		in.Addr = ln.Addr().String()
	} else {
		in.Addr = startH2App(t, protocol == upstream.HTTPS, k.ServeHTTP).Listener.Addr().String()
	}
	t.Cleanup(func() { close(k.finish) })
	cfg := h2cConfig()
	cfg.InstanceTLS.SkipVerify = true
	cfg.Routes[0].Queue.Timeout = eventTimeout
	if protocol == upstream.FastCGI {
		cfg.Routes[0].Files.Root, cfg.Routes[0].FastCGI.Scripts = t.TempDir(), []string{"/index.php"}
	}
	return k, setup{cfg: cfg, apps: []balance.Info{in}}
}

// leave sends a request for /slow, and hangs up when the instance has it. It returns when the exchange has ended.
func (k *worker) leave(t *testing.T, r *rig, v version, body io.Reader) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	var client sync.WaitGroup
	c := v.client(t)
	client.Go(func() {
		if resp, err := c.Do(h2Request(t, "POST", v.scheme+"://"+r.addr+"/slow", body).WithContext(ctx)); err == nil {
			t.Errorf("the client got %s", resp.Status)
			_ = resp.Body.Close()
		}
	})
	receive(t, "the request", k.came)
	cancel()
	if pipe, ok := body.(io.Closer); ok {
		_ = pipe.Close()
	}
	client.Wait()
	eventually(t, "the exchange ends", func() bool { return !r.HasRequestBefore(time.Now()) })
}

var overHTTP1 = version{name: "HTTP1", scheme: "http", start: startRig, client: func(testing.TB) *http.Client {
	return &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
}}

func TestAbandoned_keepsItsPlaceUntilTheResponse(t *testing.T) {
	t.Parallel()
	ways := map[string]func(*testing.T, *setup){
		"loops":                func(*testing.T, *setup) {},
		"goroutines":           func(_ *testing.T, s *setup) { s.loops = -1 },
		"tunnel":               func(t *testing.T, s *setup) { startRelay(t, s) },
		"tunnel without loops": func(t *testing.T, s *setup) { startRelay(t, s).noLoops.Store(true) },
	}
	run := func(t *testing.T, v version) {
		for _, protocol := range []string{upstream.HTTP1, upstream.HTTPS, upstream.FastCGI} {
			for way, change := range ways {
				if protocol == upstream.FastCGI && strings.HasPrefix(way, "tunnel") { // this relay does not translate
					continue
				}
				t.Run(protocol+"/"+way, func(t *testing.T) {
					t.Parallel()
					k, s := startWorker(t, protocol)
					change(t, &s)
					r := v.start(t, s)
					next := func() <-chan error {
						done, c := make(chan error, 1), v.client(t)
						go func() {
							resp, err := c.Get(v.scheme + "://" + r.addr + "/")
							if err == nil && (resp.Body.Close() != nil || resp.StatusCode != http.StatusOK) {
								err = fmt.Errorf("status %s", resp.Status)
							}
							done <- err
						}()
						return done
					}
					for _, size := range []int{0, 100 << 10, 0} { // the last one finds an idle connection
						k.leave(t, r, v, bytes.NewReader(make([]byte, size)))
						if protocol != upstream.FastCGI {
							receive(t, "the instance notices", k.noticed)
						}
						done := next()
						eventually(t, "the next request waits", func() bool { return r.queueLength("shop") == 1 })
						k.finish <- struct{}{}
						if err := receive(t, "the next response", done); err != nil {
							t.Fatal(err)
						}
					}
					eventually(t, "all places are free", func() bool { return r.counters("w").InFlight == 0 })
					if c := r.counters("w"); c.Failures > 0 {
						t.Errorf("%+v", c)
					}
				})
			}
		}
	}
	t.Run(overHTTP1.name, func(t *testing.T) { t.Parallel(); run(t, overHTTP1) })
	overStreams(t, run)
}

// Only a reset tells an HTTP/2 instance that the client has left. It comes after 3 s, and frees the place.
func TestAbandoned_atAnHTTP2Instance(t *testing.T) {
	t.Parallel()
	run := func(t *testing.T, v version) {
		for _, whole := range []bool{true, false} {
			t.Run(fmt.Sprint("whole body ", whole), func(t *testing.T) {
				t.Parallel()
				k, s := startWorker(t, upstream.H2C)
				r := v.start(t, s)
				h2Get(t, v.client(t), v.scheme+"://"+r.addr+"/") // an event loop needs an open connection
				var body io.Reader
				if !whole {
					pr, pw := io.Pipe()
					go pw.Write([]byte("half")) //nolint:errcheck // leave closes the pipe
					body = pr
				}
				began := time.Now()
				k.leave(t, r, v, body)
				eventually(t, "the place is free", func() bool { return r.counters("w").InFlight == 0 })
				if took := time.Since(began); took < 3*time.Second {
					t.Errorf("the place was free after %s", took)
				}
				receive(t, "the instance notices", k.noticed)
			})
		}
	}
	t.Run(overHTTP1.name, func(t *testing.T) { t.Parallel(); run(t, overHTTP1) })
	overStreams(t, run)
}

func TestAbandoned_ends(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]func(*setup){
		"without the option": func(s *setup) { s.apps[0].MaxConnections = 0 },
		"timeouts.response":  func(s *setup) { s.cfg.Routes[0].Timeouts.Response = 5 * time.Second },
		"the member fails":   func(s *setup) { s.cfg.Routes[0].Timeouts.Response = time.Hour },
		"stop":               func(s *setup) { s.cfg.Routes[0].Timeouts.Response, s.cfg.Timeouts.Drain = time.Hour, time.Hour },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			k, s := startWorker(t, upstream.HTTP1)
			change(&s)
			r := startRig(t, s)
			k.leave(t, r, overHTTP1, nil)
			if name == "stop" {
				stopped := make(chan error, 1)
				go func() { stopped <- r.stop() }()
				if err := receive(t, "the stop", stopped); err != nil {
					t.Error(err)
				}
			}
			if name == "the member fails" {
				dead := s.apps[0]
				dead.Dead = true
				r.SetInstances([]balance.Info{dead})
			}
			eventually(t, "the place is free", func() bool { return r.Totals().InFlight == 0 })
			if c := r.counters("w"); c.Failures > 0 {
				t.Errorf("%+v", c)
			}
		})
	}
}

// Servers such as nginx ask the kernel whether a client has left, and so miss the closing message of TLS.
func TestAbandoned_closesTheHalfBelowTLS(t *testing.T) {
	t.Parallel()
	for _, tunnel := range []bool{false, true} {
		k, s := startWorker(t, upstream.HTTPS)
		ends := make(chan error, 2)
		s.apps[0].Addr = startH2App(t, true, func(w http.ResponseWriter, _ *http.Request) {
			nc, rw, err := http.NewResponseController(w).Hijack()
			if err != nil {
				t.Error(err)
				return
			}
			defer nc.Close() //nolint:errcheck // the test has ended
			k.came <- struct{}{}
			for _, layer := range []io.Reader{rw, nc.(*tls.Conn).NetConn()} {
				_, err := io.Copy(io.Discard, layer)
				ends <- err
			}
			<-t.Context().Done()
		}).Listener.Addr().String()
		s.cfg.Routes[0].Timeouts.Response = time.Hour
		if tunnel {
			startRelay(t, &s)
		}
		r := startRig(t, s)
		k.leave(t, r, overHTTP1, nil)
		if err := errors.Join(receive(t, "the end of TLS", ends), receive(t, "the end of TCP", ends)); err != nil {
			t.Error(err)
		}
		if c := r.counters("w"); c.InFlight != 1 {
			t.Errorf("%+v", c)
		}
	}
}

// A drain and a deployment wait until Traffic is empty, so they do not stop an instance in the middle of its work.
func TestAbandoned_isTrafficAfterTheInstanceHasGone(t *testing.T) {
	t.Parallel()
	k, s := startWorker(t, upstream.HTTP1)
	r := startRig(t, s)
	k.leave(t, r, overHTTP1, nil)
	receive(t, "the instance notices", k.noticed)
	r.SetInstances(nil)
	if got := r.Traffic("m1")["w"]; got.InFlight != 1 || got.Open {
		t.Errorf("%+v", got)
	}
	k.finish <- struct{}{}
	eventually(t, "no traffic is left", func() bool { return len(r.Traffic("m1")) == 0 })
	if n := r.Totals().InFlight; n != 0 {
		t.Errorf("%d requests are in flight", n)
	}
}

// A client also ends its request by a body that is cut off or invalid.
func TestAbandoned_withinTheBodyUntilTheInstanceCloses(t *testing.T) {
	t.Parallel()
	for _, rest := range []string{"", "no chunk\r\n"} {
		came, noticed, closes := make(chan struct{}), make(chan struct{}), make(chan struct{}, 1)
		in := instanceOf(startApp(t, "w", func(nc net.Conn) {
			_, _ = nc.Read(make([]byte, 1))
			close(came)
			_, _ = io.Copy(io.Discard, nc)
			close(noticed)
			<-closes
		}), "m1")
		t.Cleanup(func() { close(closes) })
		in.MaxConnections = 1
		r := startRig(t, setup{apps: []balance.Info{in}})
		nc, br := r.send(t, "POST / HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\n1\r\na\r\n")
		receive(t, "the request", came)
		if rest != "" {
			_, _ = io.WriteString(nc, rest)
			if resp, _ := read(t, br, "POST"); resp.StatusCode != http.StatusBadRequest {
				t.Error(resp.Status)
			}
		}
		_ = nc.Close()
		receive(t, "the instance notices", noticed)
		if c := r.counters("w"); c.InFlight != 1 {
			t.Errorf("after %q: %+v", rest, c)
		}
		closes <- struct{}{}
		eventually(t, "the place is free", func() bool { return r.counters("w").InFlight == 0 })
	}
}
