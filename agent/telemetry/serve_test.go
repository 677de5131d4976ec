package telemetry

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"
)

// counted counts the connections that it accepts.
type counted struct {
	net.Listener
	accepted *atomic.Int32
}

func (c counted) Accept() (net.Conn, error) {
	conn, err := c.Listener.Accept()
	if err == nil {
		c.accepted.Add(1)
	}
	return conn, err
}

func TestServe(t *testing.T) {
	t.Parallel()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(t.Context())
	var accepted atomic.Int32
	var why atomic.Pointer[[]string]
	why.Store(&[]string{})
	done := make(chan error, 1)
	go func() {
		done <- New().Serve(ctx, counted{l, &accepted}, func(url.Values) []string { return *why.Load() }, hclog.NewNullLogger())
	}()
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	get := func(path string, status int, part string) {
		t.Helper()
		r, err := client.Get("http://" + l.Addr().String() + path)
		if err != nil {
			t.Fatal(err)
		}
		defer r.Body.Close()
		if text, err := io.ReadAll(r.Body); r.StatusCode != status || !strings.Contains(string(text), part) {
			t.Errorf("%s: %d %s, %v", path, r.StatusCode, text, err)
		}
	}
	get("/metrics", 200, "go_goroutines")
	get("/health", 200, "")
	get("/v1/agent/members", 404, "")
	why.Store(&[]string{"this agent is stopping"})
	get("/health", 503, "this agent is stopping")
	get("/health?alive", 200, "")
	accepted.Store(0)
	for range 2 * maxConnections {
		c, err := net.Dial("tcp", l.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
	}
	for end := time.Now().Add(time.Minute); accepted.Load() < maxConnections; <-time.After(time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("%d connections are served", accepted.Load())
		}
	}
	<-time.After(20 * time.Millisecond) // one more would be accepted at once
	if got := accepted.Load(); got != maxConnections {
		t.Errorf("%d connections are served at the same time", got)
	}
	stop()
	if err := <-done; err != nil {
		t.Error(err)
	}
}

// departed is the response to a client that has hung up.
type departed struct{ http.ResponseWriter }

func (departed) Write([]byte) (int, error) { return 0, io.ErrClosedPipe }

func TestMetricsHandler_logsBrokenMetricsButNoDepartedClient(t *testing.T) {
	t.Parallel()
	var logged strings.Builder
	log := hclog.New(&hclog.LoggerOptions{Output: &logged})
	request := httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/metrics", nil)
	MetricsHandler(New(), log).ServeHTTP(departed{httptest.NewRecorder()}, request)
	if logged.Len() > 0 {
		t.Errorf("a client that hangs up is logged: %s", &logged)
	}
	broken := prometheus.GathererFunc(func() ([]*dto.MetricFamily, error) { return nil, errors.New("a collector has failed") })
	response := httptest.NewRecorder()
	MetricsHandler(prometheus.Gatherers{New(), broken}, log).ServeHTTP(response, request)
	if !strings.Contains(logged.String(), "a collector has failed") || !strings.Contains(response.Body.String(), "go_goroutines") {
		t.Errorf("with a broken collector, the log has %q and the response %q", &logged, response.Body)
	}
}
