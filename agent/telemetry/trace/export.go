package trace

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"time"

	commonpb "go.opentelemetry.io/proto/otlp/common/v1"
	resourcepb "go.opentelemetry.io/proto/otlp/resource/v1"
	tracepb "go.opentelemetry.io/proto/otlp/trace/v1"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"github.com/rondel-project/rondel/agent/version"
)

const (
	batch       = 512
	sendEvery   = time.Second
	sendTime    = 5 * time.Second
	stopTime    = 500 * time.Millisecond // for the last spans: a silent collector must not prolong a restart
	retryFor    = 5 * time.Minute
	firstPause  = time.Second
	maxPause    = 30 * time.Second
	maxResponse = 64 << 10
)

// retryable lists the statuses after which OTLP repeats a request. It forbids that after all others.
var retryable = []int{http.StatusTooManyRequests, http.StatusBadGateway, http.StatusServiceUnavailable, http.StatusGatewayTimeout}

// Run sends spans until ctx ends, and then those that are left.
func (t *Tracer) Run(ctx context.Context) error {
	defer t.client.CloseIdleConnections()
	sending, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	defer context.AfterFunc(ctx, func() { time.AfterFunc(t.stopTime, cancel) })()
	tick := time.NewTicker(sendEvery)
	defer tick.Stop()
	var ready []*tracepb.Span
	for ended := false; !ended; {
		select {
		case s := <-t.spans:
			if ready = append(ready, s); len(ready) < batch {
				continue
			}
		case <-tick.C:
		case <-ctx.Done():
			for ended = true; len(t.spans) > 0; {
				ready = append(ready, <-t.spans)
			}
		}
		if len(ready) > 0 {
			t.export(sending, ctx.Done(), ready)
			ready = nil
		}
	}
	return nil
}

// export sends a batch, and repeats that with growing pauses until stop is closed.
func (t *Tracer) export(ctx context.Context, stop <-chan struct{}, spans []*tracepb.Span) {
	end := time.Now().Add(retryFor)
	for pause := firstPause; ; pause = min(2*pause, maxPause) {
		response, body, err := t.post(ctx, spans)
		wait, again := pause/2+rand.N(pause/2), true
		switch {
		case err != nil:
		case response.StatusCode/100 == 2:
			if n, why := rejected(body); n > 0 {
				t.lose(min(n, uint64(len(spans))), fmt.Errorf("it rejects some: %.200q", why))
			}
			return
		default:
			err = fmt.Errorf("it responds with status %d", response.StatusCode)
			wait, again = max(wait, retryAfter(response.Header.Get("Retry-After"))), slices.Contains(retryable, response.StatusCode)
		}
		if again {
			if t.retrying.Allow() {
				t.Log.Warn("cannot send spans, retrying", "collector", t.host(), "error", err)
			}
			select {
			case <-stop:
			case <-time.After(min(wait, retryFor)): // also if the batch is given up: the next one has to wait too
				if time.Now().Before(end) {
					continue
				}
			}
		}
		t.lose(uint64(len(spans)), err)
		return
	}
}

func (t *Tracer) lose(spans uint64, why error) {
	t.dropped.Add(spans)
	if t.failing.Allow() {
		t.Log.Warn("spans are lost", "collector", t.host(), "error", why)
	}
}

// host names the collector in the log. Any other part of its URL may be an API key.
func (t *Tracer) host() string {
	u, err := url.Parse(t.URL)
	if err != nil {
		return ""
	}
	return u.Host
}

// post makes one request, and returns the response with the beginning of its body.
func (t *Tracer) post(ctx context.Context, spans []*tracepb.Span) (*http.Response, []byte, error) {
	body, err := proto.Marshal(&tracepb.TracesData{ResourceSpans: []*tracepb.ResourceSpans{{
		Resource:   &resourcepb.Resource{Attributes: []*commonpb.KeyValue{text("service.name", "rondel"), text("service.instance.id", t.Member)}},
		ScopeSpans: []*tracepb.ScopeSpans{{Spans: spans}},
	}}})
	if err != nil {
		return nil, nil, err
	}
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, t.URL, bytes.NewReader(body))
	if err != nil {
		return nil, nil, err
	}
	r.Header.Set("User-Agent", "rondel/"+version.Release)
	for name, value := range t.Headers {
		r.Header.Set(name, value)
	}
	r.Header.Set("Content-Type", "application/x-protobuf")
	response, err := t.client.Do(r)
	if err != nil {
		return nil, nil, errors.Unwrap(err) // a *url.Error, which quotes the URL
	}
	defer func() { _ = response.Body.Close() }()
	body, _ = io.ReadAll(io.LimitReader(response.Body, maxResponse)) // the status counts without it
	return response, body, nil
}

// checkRedirect follows only redirects that repeat the POST, and takes no API key to another server.
func (t *Tracer) checkRedirect(next *http.Request, via []*http.Request) error {
	elsewhere := next.URL.Host != via[0].URL.Host || next.URL.Scheme != via[0].URL.Scheme
	if next.Method != http.MethodPost || len(via) >= 10 || elsewhere && len(t.Headers) > 0 {
		return http.ErrUseLastResponse
	}
	return nil
}

// retryAfter reads seconds or a date. It returns 0 for other text.
func retryAfter(text string) time.Duration {
	if at, err := http.ParseTime(text); err == nil {
		return time.Until(at)
	}
	seconds, _ := strconv.ParseUint(text, 10, 32)
	return time.Duration(seconds) * time.Second
}

// rejected reads the partial success in an ExportTraceServiceResponse. The generated type would
// link gRPC into the binary.
func rejected(response []byte) (spans uint64, why string) {
	partial, _ := protowire.ConsumeBytes(field(response, 1, protowire.BytesType))
	spans, _ = protowire.ConsumeVarint(field(partial, 1, protowire.VarintType))
	why, _ = protowire.ConsumeString(field(partial, 2, protowire.BytesType))
	return spans, why
}

// field returns the encoded value of a field of a message, or nil.
func field(message []byte, number protowire.Number, kind protowire.Type) []byte {
	for {
		n, k, size := protowire.ConsumeField(message)
		if size < 0 {
			return nil
		}
		if n == number && k == kind {
			_, _, tag := protowire.ConsumeTag(message)
			return message[tag:size]
		}
		message = message[size:]
	}
}
