package e2e

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/rondel-project/rondel/internal/agents"
	"github.com/rondel-project/rondel/internal/needtest"
)

// scrapeRedis returns the metrics that the Prometheus exporter for Redis has for a server.
func scrapeRedis(t *testing.T, url string) (metrics string) {
	t.Helper()
	path := needtest.Program(t, "prometheus-redis-exporter", "prometheus-redis-exporter")
	port, err := agents.FreePort()
	if err != nil {
		t.Fatal(err)
	}
	address := fmt.Sprint("127.0.0.1:", port)
	p, err := agents.Program{
		Name: "exporter", Path: path, Log: t.TempDir() + "/log",
		Args: []string{"-redis.addr", url, "-web.listen-address", address, "-include-system-metrics", "-export-client-list"},
	}.Start()
	if err != nil {
		t.Fatal(err)
	}
	defer p.Close()
	until(t, later, "the exporter responds", func(ctx context.Context) error {
		req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+address+"/metrics", nil)
		if err != nil {
			return err
		}
		req.Close = true
		res, err := http.DefaultClient.Do(req)
		if err != nil {
			return err
		}
		defer func() { _ = res.Body.Close() }()
		body, err := io.ReadAll(res.Body)
		metrics = string(body)
		return err
	})
	if log := p.Tail(20); strings.Contains(log, "level=error") {
		t.Errorf("the exporter's log for %s: %s", url, log)
	}
	return metrics
}

// No agent of the three holds every key. Redis is the control.
func TestRedisExporter_readsAnAgent(t *testing.T) {
	t.Parallel()
	c, s := newCluster(t), startServer(t, "redis", "--slowlog-log-slower-than", "-1") // on a busy machine any command is slow
	for url, e := range map[string]end{s.url(): s.end(t), "redis://" + c[0].Place.Redis(): c[0].end(t)} {
		e.do(t, setAll(50, "v"))
		wantAll(t, scrapeRedis(t, url), "\nredis_up 1\n", `redis_exporter_last_scrape_error{err=""} 0`, `redis_db_keys{db="db0"} 50`,
			"\nredis_net_input_bytes_total ", "\nredis_memory_used_rss_bytes ", "\nredis_cpu_user_seconds_total ", "\nredis_slowlog_length 0\n", "\nredis_pubsub_channels 0\n")
	}
	wantAll(t, c[0].end(t).do(t, "INFO stats"), "rondel_rejected_commands:0\r")
}
