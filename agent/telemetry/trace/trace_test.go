package trace

import (
	"bytes"
	"context"
	"encoding/hex"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	tracepb "go.opentelemetry.io/proto/otlp/trace/v1"
	"google.golang.org/protobuf/proto"

	"github.com/rondel-project/rondel/agent/telemetry/accesslog"
	"github.com/rondel-project/rondel/internal/leaktest"
)

func TestMain(m *testing.M) { leaktest.Main(m) }

const (
	request = "0123456789abcdef0123456789abcdef"
	parent  = "00-aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa-bbbbbbbbbbbbbbbb-01"
)

// A collector gets the spans of requests, also those that end with the agent.
func TestTracer(t *testing.T) {
	t.Parallel()
	got := make(chan *tracepb.Span, 10)
	var refuses atomic.Bool
	collector := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if refuses.Load() {
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		var data tracepb.TracesData
		body, err := io.ReadAll(r.Body)
		if err == nil {
			err = proto.Unmarshal(body, &data)
		}
		if err != nil {
			t.Error(err)
			return
		}
		for _, s := range data.ResourceSpans[0].ScopeSpans[0].Spans {
			got <- s
		}
	}))
	defer collector.Close()
	var log bytes.Buffer
	tracer := New(Options{URL: strings.Replace(collector.URL, "//", "//user:pa55word@", 1), Percent: 100, Member: "web1", Log: hclog.New(&hclog.LoggerOptions{Output: &log})})
	tracer.stopTime = time.Minute
	ctx, stop := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- tracer.Run(ctx) }()
	entry := &accesslog.Entry{Time: time.Now().Add(-time.Second), Method: []byte("GET"), Route: "shop", Status: 502}
	for _, c := range []struct{ parent, trace, from string }{
		{"", request, ""},
		{parent, strings.Repeat("a", 32), strings.Repeat("b", 16)},
		{"00-" + strings.Repeat("0", 32) + "-bbbbbbbbbbbbbbbb-01", request, ""}, // invalid
	} {
		s := tracer.Begin([]byte(c.parent), []byte(request))
		header := string(s.AppendHeader(nil))
		tracer.End(s, entry)
		span := <-got
		if hex.EncodeToString(span.TraceId) != c.trace || hex.EncodeToString(span.ParentSpanId) != c.from || span.Name != "GET shop" || span.Status.Code != tracepb.Status_STATUS_CODE_ERROR {
			t.Errorf("after %q: %v", c.parent, span)
		}
		if want := "traceparent: 00-" + c.trace + "-" + hex.EncodeToString(span.SpanId) + "-01\r\n"; header != want {
			t.Errorf("the instance gets %q, want %q", header, want)
		}
	}
	if s := tracer.Begin([]byte(strings.TrimSuffix(parent, "1")+"0"), []byte(request)); s != nil {
		t.Error("a trace that is not recorded continues")
	}
	tracer.End(tracer.Begin(nil, []byte(request)), entry)
	stop()
	if err := <-done; err != nil || len(got) != 1 {
		t.Errorf("%v, %d spans at the end", err, len(got))
	}
	refuses.Store(true)
	tracer.End(tracer.Begin(nil, []byte(request)), entry)
	if err := tracer.Run(ctx); err != nil || tracer.Dropped() != 1 {
		t.Errorf("%v, %d spans dropped", err, tracer.Dropped())
	}
	if text := log.String(); !strings.Contains(text, "spans are lost") || strings.Contains(text, "pa55word") {
		t.Errorf("log: %s", text)
	}
}

func TestBegin_share(t *testing.T) {
	t.Parallel()
	traced := 0
	for range 1000 {
		if New(Options{Percent: 10, Log: hclog.NewNullLogger()}).Begin(nil, []byte(request)).Sampled() {
			traced++
		}
	}
	if traced < 40 || traced > 200 {
		t.Errorf("%d of 1000 requests are traced, want about 100", traced)
	}
}

func FuzzBegin(f *testing.F) {
	f.Add([]byte(parent))
	f.Add([]byte(""))
	t := New(Options{Percent: 100, Log: hclog.NewNullLogger()})
	f.Fuzz(func(_ *testing.T, b []byte) {
		if s := t.Begin(b, []byte(request)); s != nil {
			s.AppendHeader(nil)
		}
	})
}
