package e2e

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/gomodule/redigo/redis"

	"github.com/rondel-project/rondel/agent/auth/secret"
	"github.com/rondel-project/rondel/api"
)

// Every text that has to stay out of the archive contains "s3cret", or is listed.
func TestDebug_archiveHasNothingSecret(t *testing.T) {
	t.Parallel()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	s := &secrets{said: map[string]string{"s3cret": "a marked text"}}
	n := newNode(t, "web1", freePlaces(t, 1)[0])
	var err error
	n.API, err = api.NewClient(api.Config{Address: n.url()})
	must(err)
	port := shop(t, func() *node { return n }, s)
	n.Args = append([]string{"agent", "-node=web1", "-bootstrap-expect=1", "-data-dir=" + t.TempDir(), withConfig(t, fmt.Sprintf(`
		secret = %q
		session {
		  sql { dsn = "postgres://shop:s3cret@%[3]s/shop?password=s3cret" }
		}
		telemetry {
		  traces        = "http://user:s3cret@%[3]s/s3cret/v1/traces?key=s3cret"
		  trace_headers = ["Api-Key: s3cret"]
		}
		proxy {
		  headers { response = { X-Key = "s3cret" } }
		}
		route "shop" {
		  headers { request = { Authorization = "Bearer s3cret" } }
		}
		service "shop" { port = %[2]d }
		service "sick" {
		  port = %[2]d
		  tags = ["key=s3cret"]
		  check { http = "http://user:s3cret@%[3]s/up?key=s3cret" }
		  check {
		    http     = "/up?key=s3cret"
		    healthy  = "200-599"
		    contains = "s3cret"
		  }
		}`, s.keep("the secret", secret.New().Text()), port, n.Place.App()))}, n.Place.Flags()...)
	n.start(t)
	t.Cleanup(n.Close)
	cluster{n}.whole(t)
	token, err := n.API.Operator().CreateToken(t.Context(), api.TokenCreate{Role: "read"})
	must(err)

	file := filepath.Join(t.TempDir(), "debug.tar.gz")
	debug := newNode(t, "debug", n.Place)
	debug.Args = []string{"debug", "-duration=2m", "-output=" + file, "-http-addr=" + n.url(), "-token=" + s.keep("a token", token.Token)}
	debug.start(t)
	t.Cleanup(debug.Close)
	until(t, soon, "the log is being recorded", func(ctx context.Context) error {
		profiles, err := n.API.Agent().Profiles(ctx)
		if err == nil && !bytes.Contains(gunzip(t, profiles["goroutine"]), []byte("agentMonitor")) {
			err = errors.New("no goroutine serves it")
		}
		return err
	})
	until(t, soon, "a session is used in all ways", func(ctx context.Context) error {
		write(t, n, s.id(create(t, n)), 1)
		conn, err := redis.Dial("tcp", n.Place.Redis())
		must(err)
		_, _ = conn.Do("XADD", "s3cret", "*", "s3cret", "s3cret") // rejected, and reported
		_, stored := conn.Do("SET", "s3cret", "s3cret")
		response, err := http.Get("http://user:s3cret@" + n.Place.Proxy() + "/login?q=s3cret")
		if err != nil { // the port may open a moment after the cluster has formed
			return errors.Join(err, conn.Close())
		}
		return errors.Join(stored, conn.Close(), response.Body.Close())
	})
	n.logs(t, "cannot send spans")
	n.logs(t, "do not contain")
	if debug.signal(t, syscall.SIGINT); !debug.Run.State().Success() {
		t.Fatal(debug.Tail(9))
	}

	zipped, err := os.ReadFile(file)
	must(err)
	s.mu.Lock()
	defer s.mu.Unlock()
	files := map[string]string{}
	archive := tar.NewReader(bytes.NewReader(gunzip(t, zipped)))
	for header, err := archive.Next(); !errors.Is(err, io.EOF); header, err = archive.Next() {
		must(err)
		content, err := io.ReadAll(archive)
		must(err)
		if strings.HasSuffix(header.Name, ".pprof") {
			content = gunzip(t, content)
		}
		files[filepath.Base(header.Name)] = string(content)
		for text, what := range s.said {
			if at := bytes.Index(content, []byte(text)); at >= 0 && text != "" {
				t.Errorf("%s contains %s: %.300s", header.Name, what, content[max(0, at-150):])
			}
		}
	}
	for name, want := range map[string]string{
		"config.json": n.Place.Proxy(), "members.json": "web1", "doctor.json": "sick is not healthy", "agent.log": "/v1/sessions",
		"metrics-after.txt": "rondel_", "goroutine.pprof": "runtime.gopark",
	} {
		if !strings.Contains(files[name], want) {
			t.Errorf("%s lacks %q: %.500s\n%s", name, want, files[name], files["errors.txt"])
		}
	}
}

func gunzip(t *testing.T, zipped []byte) (plain []byte) {
	t.Helper()
	r, err := gzip.NewReader(bytes.NewReader(zipped))
	if err == nil {
		plain, err = io.ReadAll(r)
	}
	if err != nil {
		t.Fatal(err)
	}
	return plain
}
