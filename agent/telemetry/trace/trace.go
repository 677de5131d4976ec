package trace

import (
	"bytes"
	"encoding/hex"
	"math/rand/v2"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	commonpb "go.opentelemetry.io/proto/otlp/common/v1"
	tracepb "go.opentelemetry.io/proto/otlp/trace/v1"

	"github.com/rondel-project/rondel/agent/internal/throttle"
	"github.com/rondel-project/rondel/agent/telemetry/accesslog"
)

const waiting = 4096 // spans that wait to be sent

// Options are what a Tracer is built from.
type Options struct {
	URL     string // of the collector, with its path
	Percent int    // of requests without a trace that get one
	Member  string
	Headers map[string]string // of requests to the collector
	Log     hclog.Logger
}

// Tracer sends spans. Nil traces nothing.
type Tracer struct {
	Options
	spans    chan *tracepb.Span
	dropped  atomic.Uint64
	client   *http.Client
	stopTime time.Duration

	failing, retrying throttle.Log
}

// New returns a Tracer that sends nothing before Run.
func New(o Options) *Tracer {
	o.Log = o.Log.Named("trace")
	t := &Tracer{Options: o, spans: make(chan *tracepb.Span, waiting), stopTime: stopTime}
	t.client = &http.Client{Timeout: sendTime, CheckRedirect: t.checkRedirect, Transport: &http.Transport{Proxy: http.ProxyFromEnvironment}}
	return t
}

// Span is a request's place in a trace.
type Span struct {
	trace, id [16]byte // of which a span's id has 8 bytes
	parent    []byte   // nil: the trace begins here
	sampled   bool
}

// Sampled reports whether the collector gets the span, which may be nil.
func (s *Span) Sampled() bool { return s != nil && s.sampled }

// Replaces reports whether a header of the client is kept from the instance. A tracestate belongs
// to the client's trace, and not to a new one.
func (s *Span) Replaces(header []byte) bool {
	return bytes.EqualFold(header, []byte("traceparent")) || s.parent == nil && bytes.EqualFold(header, []byte("tracestate"))
}

// Begin returns the span of a request, nil if the client's trace is not sampled and passes
// unchanged. Parent is the client's traceparent, request the hexadecimal id of the request.
func (t *Tracer) Begin(parent, request []byte) *Span {
	s := &Span{sampled: true}
	switch sampled, ok := s.continues(parent); {
	case !ok:
		// The instance learns of a decision against sampling too, or it would make its own.
		s.sampled = rand.IntN(100) < t.Percent
		_, _ = hex.Decode(s.trace[:], request) // the proxy has written it
	case !sampled:
		return nil
	}
	for i := range 8 {
		s.id[i] = byte(rand.Uint32())
	}
	return s
}

// continues reads a traceparent: version, trace, parent and flags in hexadecimal digits.
func (s *Span) continues(parent []byte) (sampled, ok bool) {
	if len(parent) < 55 || parent[2] != '-' || parent[35] != '-' || parent[52] != '-' || string(parent[:2]) == "ff" {
		return false, false
	}
	// Only later versions may have more fields, and all write their digits in lower case.
	if len(parent) > 55 && (string(parent[:2]) == "00" || parent[55] != '-') || bytes.ContainsAny(parent[:55], "ABCDEF") {
		return false, false
	}
	var id [8]byte
	var version, flags [1]byte
	for _, part := range []struct{ to, from []byte }{{version[:], parent[:2]}, {s.trace[:], parent[3:35]}, {id[:], parent[36:52]}, {flags[:], parent[53:55]}} {
		if _, err := hex.Decode(part.to, part.from); err != nil {
			return false, false
		}
	}
	if s.trace == [16]byte{} || id == [8]byte{} {
		return false, false
	}
	s.parent = id[:]
	return flags[0]&1 != 0, true
}

// AppendHeader adds the traceparent for the instance.
func (s *Span) AppendHeader(dst []byte) []byte {
	dst = hex.AppendEncode(append(dst, "traceparent: 00-"...), s.trace[:])
	dst = hex.AppendEncode(append(dst, '-'), s.id[:8])
	if !s.sampled {
		return append(dst, "-00\r\n"...)
	}
	return append(dst, "-01\r\n"...)
}

// End hands over a sampled span. The entry is the request's line in the access log.
func (t *Tracer) End(s *Span, e *accesslog.Entry) {
	out := &tracepb.Span{
		TraceId: s.trace[:], SpanId: s.id[:8], ParentSpanId: s.parent, Flags: 1, Kind: tracepb.Span_SPAN_KIND_SERVER,
		Name: string(e.Method) + " " + e.Route, StartTimeUnixNano: uint64(e.Time.UnixNano()), EndTimeUnixNano: uint64(time.Now().UnixNano()),
		Attributes: []*commonpb.KeyValue{
			text("http.request.method", string(e.Method)), number("http.response.status_code", e.Status), text("url.scheme", e.Scheme),
			text("rondel.route", e.Route), text("rondel.service", e.Service), text("rondel.instance", e.Instance),
			text("rondel.chosen", e.Why), number("rondel.tries", e.Tries),
		},
	}
	if e.Status >= 500 {
		out.Status = &tracepb.Status{Code: tracepb.Status_STATUS_CODE_ERROR}
	}
	select {
	case t.spans <- out:
	default:
		t.dropped.Add(1)
	}
}

func text(key, value string) *commonpb.KeyValue {
	return &commonpb.KeyValue{Key: key, Value: &commonpb.AnyValue{Value: &commonpb.AnyValue_StringValue{StringValue: value}}}
}

func number(key string, value int) *commonpb.KeyValue {
	return &commonpb.KeyValue{Key: key, Value: &commonpb.AnyValue{Value: &commonpb.AnyValue_IntValue{IntValue: int64(value)}}}
}

// Dropped returns how many spans were lost.
func (t *Tracer) Dropped() uint64 { return t.dropped.Load() }
