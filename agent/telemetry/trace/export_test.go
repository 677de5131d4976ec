package trace

import (
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
	tracepb "go.opentelemetry.io/proto/otlp/trace/v1"
)

type roundTrip func(*http.Request) (*http.Response, error)

func (f roundTrip) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

const twoRejected = "\x0a\x07\x08\x02\x12\x03old"

func TestExport_followsOTLP(t *testing.T) {
	for _, c := range []struct {
		status      int // of the first response; 0: the connection breaks
		after, body string
		requests    int
		lost        uint64
		waits       time.Duration
	}{
		{0, "", "", 2, 0, firstPause / 2}, {502, "soon", "", 2, 0, firstPause / 2}, {504, "", "", 2, 0, firstPause / 2},
		{503, "7", "", 2, 0, 7 * time.Second}, {429, "Sat, 01 Jan 2000 00:01:00 GMT", "", 2, 0, time.Minute}, {429, "99999", "", 1, 3, retryFor},
		{400, "", "", 1, 3, 0}, {500, "1", "", 1, 3, 0}, {307, "", "", 1, 3, 0}, {200, "", twoRejected, 1, 2, 0}, {200, "", "{}", 1, 0, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			tracer := New(Options{URL: "http://collector.test", Headers: map[string]string{"api-key": "k"}, Log: hclog.NewNullLogger()})
			requests, began := 0, time.Now()
			tracer.client.Transport = roundTrip(func(r *http.Request) (*http.Response, error) {
				if r.Header.Get("Api-Key") != "k" {
					t.Errorf("headers: %v", r.Header)
				}
				if requests++; requests > 1 {
					return &http.Response{StatusCode: http.StatusOK}, nil
				}
				if c.status == 0 {
					return nil, io.ErrUnexpectedEOF
				}
				return &http.Response{StatusCode: c.status, Header: http.Header{"Retry-After": {c.after}, "Location": {"http://other.test"}}, Body: io.NopCloser(strings.NewReader(c.body))}, nil
			})
			tracer.export(t.Context(), nil, []*tracepb.Span{{}, {}, {}})
			if took := time.Since(began); requests != c.requests || tracer.Dropped() != c.lost || took < c.waits || took > 2*c.waits {
				t.Errorf("%+v: %d requests in %s, %d spans lost", c, requests, took, tracer.Dropped())
			}
		})
	}
}

func TestExport_logsNoKey(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log strings.Builder
		tracer := New(Options{URL: "http://s3cret@collector.test/s3cret/v1/traces?key=s3cret", Log: hclog.New(&hclog.LoggerOptions{Output: &log})})
		tracer.client.Transport = roundTrip(func(*http.Request) (*http.Response, error) { return nil, io.ErrUnexpectedEOF })
		tracer.export(t.Context(), nil, []*tracepb.Span{{}})
		if got := log.String(); strings.Contains(got, "s3cret") || !strings.Contains(got, `collector=collector.test error="unexpected EOF"`) {
			t.Error(got)
		}
	})
}

func TestBegin_followsTraceContext(t *testing.T) {
	tracer := New(Options{Percent: 0, Log: hclog.NewNullLogger()})
	for text, valid := range map[string]bool{
		parent: true, "01" + parent[2:] + "-more": true,
		"": false, parent + "-more": false, "01" + parent[2:] + "x": false, strings.ToUpper(parent): false, "0x" + parent[2:]: false, "ff" + parent[2:]: false,
	} {
		s := tracer.Begin([]byte(text), []byte(request))
		header := string(s.AppendHeader(nil))
		unsampled := strings.Contains(header, request) && strings.HasSuffix(header, "-00\r\n")
		if s.Sampled() != valid || unsampled == valid || s.Replaces([]byte("TraceState")) == valid || !s.Replaces([]byte("traceparent")) {
			t.Errorf("after %q the instance gets %q: %+v", text, header, s)
		}
	}
}

func FuzzRejected(f *testing.F) {
	f.Add([]byte(twoRejected))
	f.Fuzz(func(t *testing.T, b []byte) {
		if _, why := rejected(b); !strings.Contains(string(b), why) {
			t.Fatalf("%q is not in %q", why, b)
		}
	})
}
