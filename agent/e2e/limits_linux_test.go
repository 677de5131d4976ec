package e2e

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"syscall"
	"testing"
)

// warnings returns those of `rondel health` as one text.
func (n *node) warnings(ctx context.Context) (string, error) {
	h, err := n.API.Health().Agent(ctx)
	if err != nil {
		return "", err
	}
	return strings.Join(h.Warnings, " "), nil
}

// reports waits until health has a warning, and a metric is above 0.
func (n *node) reports(t *testing.T, warning, metric string) {
	t.Helper()
	until(t, soon, "health warns: "+warning, func(ctx context.Context) error {
		text, err := n.warnings(ctx)
		if err == nil && !strings.Contains(text, warning) {
			err = errors.New(text)
		}
		return err
	})
	resp, err := http.Get(n.url() + "/v1/agent/metrics?format=prometheus")
	if err != nil {
		t.Fatal(err)
	}
	text, err := io.ReadAll(resp.Body)
	if err = errors.Join(err, resp.Body.Close()); err != nil || !regexp.MustCompile(`(?m)^`+regexp.QuoteMeta(metric)+` [1-9]`).Match(text) {
		t.Errorf("%s is 0 or missing: %v", metric, err)
	}
}

// sendTo opens a connection for the rest of the test, and sends a text.
func sendTo(t *testing.T, address, text string) net.Conn {
	t.Helper()
	c, err := net.Dial("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	_, _ = io.WriteString(c, text) // an agent at its limit closes the connection
	return c
}

func TestLimit_ofProxyConnectionsFailsHealthWhileVisitorsWait(t *testing.T) {
	t.Parallel()
	n := unstarted(t, 1)[0]
	shop := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/poll" {
			<-r.Context().Done()
		}
	}))
	t.Cleanup(shop.Close)
	n.Args = append(n.Args, withConfig(t, fmt.Sprintf(`
		telemetry { address = %q }
		proxy {
		  limits {
		    connections            = 4
		    connections_per_client = 100
		  }
		}
		service "shop" {
		  address = "127.0.0.1"
		  port    = %d
		}`, n.Place.App(), shop.Listener.Addr().(*net.TCPAddr).Port)))
	cluster{n}.startAll(t)
	responds := func(url string, want int) {
		t.Helper()
		until(t, soon, fmt.Sprint(url, " has status ", want), func(context.Context) error {
			resp, err := http.Get(url)
			if err != nil {
				return err
			}
			if resp.StatusCode != want {
				err = errors.New(resp.Status)
			}
			return errors.Join(err, resp.Body.Close())
		})
	}
	responds("http://"+n.Place.Proxy(), http.StatusOK)
	var polls []net.Conn
	for range 4 {
		polls = append(polls, sendTo(t, n.Place.Proxy(), "GET /poll HTTP/1.1\r\nHost: shop\r\n\r\n"))
	}
	n.logs(t, "new connections wait")
	responds("http://"+n.Place.App()+"/health", http.StatusServiceUnavailable)
	n.reports(t, "proxy.limits.connections was reached", `rondel_limit_reached_total{limit="proxy_connections"}`)
	_ = polls[0].Close()
	responds("http://"+n.Place.App()+"/health", http.StatusOK)
}

func TestLimit_ofRedisClientsIsHalfOfTheDescriptorsWhileTheProxyNeedsNone(t *testing.T) {
	t.Parallel()
	const limit = 512
	n := unstarted(t, 1)[0]
	n.Args = append([]string{"-c", fmt.Sprintf(`ulimit -n %d; exec "$0" "$@"`, limit), n.Path}, n.Args...)
	n.Path = "sh"
	cluster{n}.startAll(t)
	clients := 0
	for reply := "+PONG\r\n"; reply == "+PONG\r\n" && clients < limit; clients++ {
		reply, _ = bufio.NewReader(sendTo(t, n.Place.Redis(), "PING\r\n")).ReadString('\n')
	}
	if clients < limit/3 || clients >= limit/2 { // the agent has some descriptors of its own
		t.Errorf("client %d is rejected, with %d descriptors", clients, limit)
	}
	n.logs(t, "too many Redis clients")
	n.reports(t, "Rejected Redis clients", `rondel_limit_reached_total{limit="redis_connections"}`)
}

func TestHealth_reportsThatACrashHasLostSessions(t *testing.T) {
	t.Parallel()
	const lost = "Lost the sessions"
	c := newCluster(t, withConfig(t, `session { durability = "memory" }`))
	restart := func(by syscall.Signal) {
		for _, n := range c {
			n.signal(t, by)
		}
		for _, n := range c {
			<-n.Run.Ended()
		}
		for _, n := range c {
			n.start(t)
		}
		c.whole(t)
	}
	restart(syscall.SIGTERM)
	for _, n := range c {
		if text, err := n.warnings(t.Context()); err != nil || strings.Contains(text, lost) {
			t.Errorf("after an orderly stop: %s %v", text, err)
		}
	}
	restart(syscall.SIGKILL)
	until(t, soon, "health warns", func(ctx context.Context) error {
		text, err := c[0].warnings(ctx)
		if err == nil && !strings.Contains(text, lost) {
			err = errors.New(text)
		}
		return err
	})
}
