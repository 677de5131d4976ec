package e2e

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/rondel-project/rondel/internal/needtest"
)

// gunicorn has one worker, so probes wait behind a slow request. Users wait too, as they would with nginx.
func TestCheck_busyInstanceFailsNoRequest(t *testing.T) {
	t.Parallel()
	gunicorn := needtest.Program(t, "gunicorn", "gunicorn")
	for name, c := range map[string]struct{ check, health string }{
		"defaults":                {"", "passing"},
		"its probes all time out": {"timeout = \"500ms\"\ninterval = \"500ms\"", "critical"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n, hold := unstarted(t, 1)[0], filepath.Join(t.TempDir(), "hold")
			app := newNode(t, "gunicorn", n.Place)
			app.Path, app.Dir, app.Args = gunicorn, "testdata", []string{"--timeout=300", "--bind=" + n.Place.App(), "versioned"}
			app.Env = []string{"VERSION=one", "AGENT=" + n.Place.HTTP(), "HOLD=" + hold, "PYTHONDONTWRITEBYTECODE=1"}
			app.start(t)
			t.Cleanup(app.Close)
			host, port, _ := net.SplitHostPort(n.Place.App())
			n.Args = append(n.Args, withConfig(t, fmt.Sprintf("service \"shop\" {\naddress = %q\nport = %s\ncheck {\nhttp = \"/\"\n%s\n}\n}", host, port, c.check)))
			cluster{n}.startAll(t)
			n.shows(t, "/v1/catalog/services", `"Health":"passing"`)
			n.awaitVisit(t)

			var users sync.WaitGroup
			defer func() { _ = os.Remove(hold); users.Wait() }()
			visit := func(path string) {
				users.Go(func() {
					if err := n.visit(t.Context(), path); err != nil {
						t.Error(err)
					}
				})
			}
			visit("/slow")
			until(t, soon, "the worker is busy", func(context.Context) error { _, err := os.Stat(hold); return err })
			for range 8 { // longer than three default intervals
				<-time.After(time.Second)
				visit("/")
			}
			n.shows(t, "/v1/catalog/services", `"Health":"`+c.health+`"`)
		})
	}
}

// The application is like Django with ALLOWED_HOSTS and SECURE_SSL_REDIRECT.
func TestCheck_posesAsAUser(t *testing.T) {
	t.Parallel()
	n := unstarted(t, 1)[0]
	shop := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Host != "shop.example" || r.Header.Get("X-Forwarded-Proto") != "https" {
			w.WriteHeader(http.StatusBadRequest)
		}
	}))
	t.Cleanup(shop.Close)
	n.Args = append(n.Args, withConfig(t, fmt.Sprintf(`
		proxy {
		  https = "%[1]s:9443"
		  acme {
		    hosts     = ["shop.example"]
		    agree     = true
		    directory = "https://%[1]s:9444/"
		  }
		}
		route "shop" { host = "shop.example" }
		service "shop" {
		  address = "127.0.0.1"
		  port    = %[2]d
		  check { http = "/" }
		}`, n.Place.Addr, shop.Listener.Addr().(*net.TCPAddr).Port)))
	cluster{n}.startAll(t)
	n.shows(t, "/v1/catalog/services", `"Health":"passing"`)
}

func TestProxy_closesAndOpensWithAReload(t *testing.T) {
	t.Parallel()
	n, closed := unstarted(t, 1, withShop(t, func(http.ResponseWriter, *http.Request) {}))[0], filepath.Join(t.TempDir(), "closed.hcl")
	set := func(to bool) {
		t.Helper()
		if err := os.WriteFile(closed, fmt.Appendf(nil, "proxy { closed = %t }", to), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	set(true)
	n.Args = append(n.Args, "-config-file="+closed)
	cluster{n}.startAll(t)
	for range 2 {
		until(t, soon, "the port is closed", func(ctx context.Context) error {
			if err := n.visit(ctx, "/"); !errors.Is(err, syscall.ECONNREFUSED) {
				return fmt.Errorf("a visitor gets %w", err)
			}
			return nil
		})
		set(false)
		n.says(t, "reload", 0)
		n.awaitVisit(t)
		set(true)
		n.says(t, "reload", 0)
	}
}

// This is the readiness probe of the chart.
func TestReadiness_waitsForTheApplicationOnce(t *testing.T) {
	t.Parallel()
	n := unstarted(t, 1)[0]
	var status atomic.Int32
	status.Store(http.StatusInternalServerError)
	shop := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(int(status.Load())) }))
	t.Cleanup(shop.Close)
	n.Args = append(n.Args, withConfig(t, fmt.Sprintf(`
		telemetry { address = %q }
		service "shop" {
		  address = "127.0.0.1"
		  port    = %d
		  check {
		    http     = "/"
		    interval = "100ms"
		  }
		}`, n.Place.App(), shop.Listener.Addr().(*net.TCPAddr).Port)))
	cluster{n}.startAll(t)
	is := func(query string, want int) {
		t.Helper()
		until(t, soon, fmt.Sprint(query, " has status ", want), func(context.Context) error {
			response, err := http.Get("http://" + n.Place.App() + "/health" + query)
			if err != nil {
				return err
			}
			if response.StatusCode != want {
				err = errors.New(response.Status)
			}
			return errors.Join(err, response.Body.Close())
		})
	}
	is("", http.StatusOK)
	is("?restart", http.StatusOK)
	is("?instances", http.StatusServiceUnavailable)
	status.Store(http.StatusOK)
	is("?instances", http.StatusOK)
	status.Store(http.StatusInternalServerError)
	if out := n.says(t, "health", 0, "shop has no healthy instance"); strings.Contains(out, "users get errors") {
		t.Errorf("no request has failed:\n%s", out)
	}
	is("?instances", http.StatusOK)
}
