package config

import (
	"bytes"
	"errors"
	"net/netip"
	"net/url"
	"strings"
	"unicode"

	"github.com/rondel-project/rondel/agent/internal/option"
)

// Telemetry holds the options about monitoring.
type Telemetry struct {
	Address netip.AddrPort `opt:"telemetry.address"`              // not valid: no listener
	Traces  string         `opt:"telemetry.traces" secret:"path"` // URL of a collector; empty: requests are not traced
	Percent int            `opt:"telemetry.trace_percent" default:"100" rule:"0..100"`
	Headers []TraceHeader  `opt:"telemetry.trace_headers" secret:"value"`
}

// TraceHeader is a header of the requests to the collector. Its value, usually an API key, is never shown.
type TraceHeader struct{ name, value string }

// UnmarshalText reads "Name: value", or "name=value" with percent-encoding, the form of
// OTEL_EXPORTER_OTLP_HEADERS.
func (h *TraceHeader) UnmarshalText(text []byte) (err error) {
	if i := bytes.IndexAny(text, ":="); i >= 0 {
		h.name, h.value = string(bytes.TrimSpace(text[:i])), string(bytes.TrimSpace(text[i+1:]))
		if text[i] == '=' {
			h.value, err = url.PathUnescape(h.value)
		}
	}
	if err != nil || !option.IsToken(h.name) || strings.ContainsFunc(h.value, unicode.IsControl) {
		return errors.New(`must be a list of headers, as in ["Authorization: Bearer KEY"] or "api-key=KEY,team=shop"`)
	}
	return nil
}

// MarshalText returns the header without its value.
func (h TraceHeader) MarshalText() ([]byte, error) { return []byte(h.name + ": (hidden)"), nil }

// HeaderValues returns the values of Headers by name.
func (t Telemetry) HeaderValues() map[string]string {
	values := map[string]string{}
	for _, h := range t.Headers {
		values[h.name] = h.value
	}
	return values
}

func (t *Telemetry) check(l *loader) {
	if t.Traces == "" {
		return
	}
	u, err := url.Parse(t.Traces)
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == "" {
		l.fail("telemetry.traces", t.Traces, `must be the address of an OpenTelemetry collector that accepts OTLP by HTTP, as in "http://127.0.0.1:4318"`)
		return
	}
	if u.Path == "" || u.Path == "/" {
		t.Traces = u.JoinPath("v1", "traces").String()
	}
}
