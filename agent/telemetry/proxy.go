package telemetry

import (
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// Proxy counts proxied requests.
type Proxy struct {
	requests, retries, bytes *prometheus.CounterVec
	times, queued            *prometheus.HistogramVec
	sums                     *sums
}

// sums are those of all routes, also of removed ones. They are read each second, which must not cost
// something for each route.
type sums struct {
	classes [6]atomic.Uint64
	busy    atomic.Int64 // nanoseconds
}

func newProxy(r prometheus.Registerer) Proxy {
	times := prometheus.NewHistogramVec(prometheus.HistogramOpts{
		Name: "rondel_proxy_request_seconds", Buckets: seconds(),
		Help: "Time from the end of a request's head to the last byte of its response.",
	}, []string{"route"})
	queued := prometheus.NewHistogramVec(prometheus.HistogramOpts{
		Name: "rondel_proxy_queue_seconds", Buckets: seconds(),
		Help: "Time that queued requests waited for an instance.",
	}, []string{"route"})
	r.MustRegister(times, queued)
	return Proxy{
		requests: counters(r, "rondel_proxy_requests_total", "Proxied requests by status class.", "route", "class"),
		retries:  counters(r, "rondel_proxy_retries_total", "Attempts after the first one.", "route"),
		bytes:    counters(r, "rondel_proxy_bytes_total", "Bytes from (in) and to (out) clients, without TLS.", "route", "direction"),
		times:    times,
		queued:   queued,
		sums:     new(sums),
	}
}

// Route returns the metrics of one route, which the caller keeps: then
// a request looks nothing up.
func (p *Proxy) Route(name string) *Route {
	r := &Route{retries: p.retries.WithLabelValues(name), time: p.times.WithLabelValues(name), queue: p.queued.WithLabelValues(name),
		in: p.bytes.WithLabelValues(name, "in"), out: p.bytes.WithLabelValues(name, "out"), sums: p.sums}
	for i, class := range classes() {
		r.classes[i] = p.requests.WithLabelValues(name, class)
	}
	return r
}

// Outcomes returns how many requests of all routes have failed, and the sum of the times of
// all responses.
func (p *Proxy) Outcomes() (failed uint64, busy time.Duration) {
	return p.sums.classes[0].Load() + p.sums.classes[5].Load(), time.Duration(p.sums.busy.Load())
}

// Responses returns how many responses clients have got, and how many of them had a status from 500.
func (p *Proxy) Responses() (all, failed uint64) {
	failed = p.sums.classes[5].Load()
	for class := 1; class < 5; class++ {
		all += p.sums.classes[class].Load()
	}
	return all + failed, failed
}

// Forget removes the figures of a route that is gone.
func (p *Proxy) Forget(name string) {
	p.retries.DeleteLabelValues(name)
	p.times.DeleteLabelValues(name)
	p.queued.DeleteLabelValues(name)
	p.bytes.DeleteLabelValues(name, "in") // DeletePartialMatch would look at all routes
	p.bytes.DeleteLabelValues(name, "out")
	for _, class := range classes() {
		p.requests.DeleteLabelValues(name, class)
	}
}

// classes are the values of the label: the first digit of the status, or none if the client
// got no response.
func classes() [6]string { return [6]string{"none", "1xx", "2xx", "3xx", "4xx", "5xx"} }

// Route counts the requests of one route.
type Route struct {
	classes [6]prometheus.Counter
	retries prometheus.Counter
	in, out prometheus.Counter
	time    prometheus.Observer
	queue   prometheus.Observer
	sums    *sums
}

// Done counts a request that ended with a status after d; 0 means that the client got no
// response.
func (r *Route) Done(status int, d time.Duration) {
	class := status / 100
	if class < 1 || class > 5 {
		class = 0
	}
	r.classes[class].Inc()
	r.time.Observe(d.Seconds())
	r.sums.classes[class].Add(1)
	r.sums.busy.Add(int64(d))
}

// Passed counts bytes from the client and to it.
func (r *Route) Passed(in, out int64) {
	r.in.Add(float64(max(in, 0)))
	r.out.Add(float64(max(out, 0)))
}

// Queued counts a request that was in a queue for d.
func (r *Route) Queued(d time.Duration) { r.queue.Observe(d.Seconds()) }

// Retried counts one more try of a request.
func (r *Route) Retried() { r.retries.Inc() }
