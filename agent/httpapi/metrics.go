package httpapi

import (
	"encoding/json"
	"math"
	"strconv"
	"time"

	dto "github.com/prometheus/client_model/go"

	"github.com/rondel-project/rondel/agent/telemetry"
	"github.com/rondel-project/rondel/api/unit"
)

// metrics is the JSON form of all metrics.
type metrics struct {
	Timestamp  time.Time   `json:"Timestamp"`
	Gauges     []value     `json:"Gauges"`
	Counters   []value     `json:"Counters"`
	Histograms []histogram `json:"Histograms"`
}

type value struct {
	Name   string            `json:"Name"`
	Labels map[string]string `json:"Labels"`
	Value  number            `json:"Value"`
}

type histogram struct {
	Name    string            `json:"Name"`
	Labels  map[string]string `json:"Labels"`
	Count   uint64            `json:"Count"`
	Sum     number            `json:"Sum"`
	Buckets []bucket          `json:"Buckets"`
}

// bucket counts the observations up to a bound, including those of smaller buckets.
type bucket struct {
	Bound number `json:"Bound"`
	Count uint64 `json:"Count"`
}

// number is a float. JSON has no numbers for some: those are strings.
type number float64

// MarshalJSON writes "NaN" and "+Inf" as strings.
func (n number) MarshalJSON() ([]byte, error) {
	f := float64(n)
	if math.IsNaN(f) || math.IsInf(f, 0) {
		return strconv.AppendQuote(nil, strconv.FormatFloat(f, 'g', -1, 64)), nil
	}
	return json.Marshal(f)
}

func (s *Server) agentMetrics(r *request) (any, error) {
	switch format, _ := unit.Choose(r.query.Get("format"), "json", "prometheus"); format {
	case "prometheus":
		telemetry.MetricsHandler(s.o.Metrics, s.log).ServeHTTP(r.w, r.Request)
		return nil, nil
	case "", "json":
	default:
		return nil, badRequest("?format=%q: want json or prometheus", format)
	}
	families, err := s.o.Metrics.Gather()
	if err != nil && len(families) == 0 {
		return nil, err
	} else if err != nil {
		s.log.Error("cannot read some metrics", "error", err)
	}
	out := metrics{Timestamp: time.Now().UTC(), Gauges: []value{}, Counters: []value{}, Histograms: []histogram{}}
	for _, family := range families {
		for _, m := range family.Metric {
			out.add(family.GetName(), m)
		}
	}
	return out, nil
}

func (out *metrics) add(name string, m *dto.Metric) {
	labels := make(map[string]string, len(m.Label))
	for _, l := range m.Label {
		labels[l.GetName()] = l.GetValue()
	}
	switch {
	case m.Gauge != nil:
		out.Gauges = append(out.Gauges, value{name, labels, number(m.Gauge.GetValue())})
	case m.Untyped != nil:
		out.Gauges = append(out.Gauges, value{name, labels, number(m.Untyped.GetValue())})
	case m.Counter != nil:
		out.Counters = append(out.Counters, value{name, labels, number(m.Counter.GetValue())})
	case m.Histogram != nil:
		h := histogram{name, labels, m.Histogram.GetSampleCount(), number(m.Histogram.GetSampleSum()), []bucket{}}
		for _, b := range m.Histogram.Bucket {
			h.Buckets = append(h.Buckets, bucket{number(b.GetUpperBound()), b.GetCumulativeCount()})
		}
		out.Histograms = append(out.Histograms, h)
	case m.Summary != nil:
		h := histogram{name, labels, m.Summary.GetSampleCount(), number(m.Summary.GetSampleSum()), []bucket{}}
		out.Histograms = append(out.Histograms, h)
	}
}
