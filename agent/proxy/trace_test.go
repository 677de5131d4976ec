package proxy

import (
	"context"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/hashicorp/go-hclog"
	tracepb "go.opentelemetry.io/proto/otlp/trace/v1"
	"google.golang.org/protobuf/proto"

	"github.com/rondel-project/rondel/agent/proxy/balance"
	"github.com/rondel-project/rondel/agent/proxy/route"
	"github.com/rondel-project/rondel/agent/telemetry/trace"
)

// The instance continues the client's trace below the proxy's span, which the collector gets. In
// event loops and goroutines alike.
func TestTrace(t *testing.T) {
	t.Parallel()
	spans := make(chan *tracepb.Span, 10)
	collector := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		var data tracepb.TracesData
		body, _ := io.ReadAll(r.Body)
		if err := proto.Unmarshal(body, &data); err != nil {
			t.Error(err)
			return
		}
		for _, s := range data.ResourceSpans[0].ScopeSpans[0].Spans {
			spans <- s
		}
	}))
	t.Cleanup(collector.Close)
	for _, loops := range []int{1, -1} {
		tracer := trace.New(trace.Options{URL: collector.URL, Percent: 100, Log: hclog.NewNullLogger()})
		ctx, stop := context.WithCancel(context.Background())
		done := make(chan error, 1)
		go func() { done <- tracer.Run(ctx) }()
		t.Cleanup(func() { stop(); <-done })
		got := make(chan string, 10)
		a := startApp(t, "a1", func(nc net.Conn) { raw(got, "HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n")(nc) })
		cfg := route.Default()
		cfg.Routes = []route.Route{route.DefaultRoute("shop")}
		p, err := New(Options{Loops: newLoops(t, loops), Config: longerTimeouts(cfg), Sessions: newSessions(), TagKey: []byte("k"), Trace: tracer})
		if err != nil {
			t.Fatal(err)
		}
		p.SetInstances([]balance.Info{instanceOf(a, "m1")})
		r := serveRig(t, p)
		const client = "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa"
		nc, br := r.send(t, "GET / HTTP/1.1\r\nHost: x\r\nTraceparent: 00-"+client+"-bbbbbbbbbbbbbbbb-01\r\n\r\n")
		read(t, br, "GET")
		nc.Close()
		head := strings.ToLower(receive(t, "the request", got))
		if strings.Count(head, "traceparent: ") != 1 || !strings.Contains(head, "traceparent: 00-"+client+"-") || strings.Contains(head, "bbbbbbbbbbbbbbbb") {
			t.Errorf("%d loops: the instance got %s", loops, head)
		}
		if s := receive(t, "the span", spans); s.Name != "GET shop" || string(s.ParentSpanId) != strings.Repeat("\xbb", 8) {
			t.Errorf("%d loops: %v", loops, s)
		}
	}
}
