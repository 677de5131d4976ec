package telemetry

import (
	"context"
	"errors"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	dto "github.com/prometheus/client_model/go"
	"golang.org/x/net/netutil"
)

// maxConnections are served at the same time; others wait, so that they use no descriptors.
const maxConnections = 32

// MetricsHandler serves metrics in the format of Prometheus. It logs the metrics that cannot be read. It does not log
// a failure to send them, which means only that the client has hung up.
func MetricsHandler(metrics prometheus.Gatherer, log hclog.Logger) http.Handler {
	gather := func() ([]*dto.MetricFamily, error) {
		families, err := metrics.Gather()
		if err != nil {
			log.Error("cannot read some metrics", "error", err)
		}
		return families, err
	}
	return promhttp.HandlerFor(prometheus.GathererFunc(gather), promhttp.HandlerOpts{ErrorHandling: promhttp.ContinueOnError, MaxRequestsInFlight: 8})
}

// Serve answers /metrics and /health on a listener until ctx ends. Health returns why this
// agent does not pass the check that a query asks for. /health?alive always passes.
func (m *Metrics) Serve(ctx context.Context, l net.Listener, health func(url.Values) []string, log hclog.Logger) error {
	log = log.Named("telemetry")
	mux := http.NewServeMux()
	mux.Handle("GET /metrics", MetricsHandler(m, log))
	mux.HandleFunc("GET /health", func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Query().Has("alive") {
			return
		}
		if why := health(r.URL.Query()); len(why) > 0 {
			http.Error(w, strings.Join(why, "\n"), http.StatusServiceUnavailable)
		}
	})
	s := http.Server{
		Handler: mux, ReadTimeout: 10 * time.Second, WriteTimeout: time.Minute, MaxHeaderBytes: 8 << 10,
		ErrorLog: log.StandardLogger(&hclog.StandardLoggerOptions{ForceLevel: hclog.Debug}),
	}
	s.SetKeepAlivesEnabled(false) // idle connections would keep others out
	defer context.AfterFunc(ctx, func() { s.Close() })()
	if err := s.Serve(netutil.LimitListener(l, maxConnections)); !errors.Is(err, http.ErrServerClosed) {
		return err
	}
	return nil
}
