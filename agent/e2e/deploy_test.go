package e2e

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/cookiejar"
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

// countingUser is a browser at testdata/versioned.py.
type countingUser struct {
	http.Client
	proxy string
	count int
}

// post returns the version that has responded. A proxy does not repeat a POST, so no failure is hidden.
func (u *countingUser) post(path string) (version string, err error) {
	response, err := u.Post("http://"+u.proxy+path, "", nil)
	if err != nil {
		return "", err
	}
	body, err := io.ReadAll(response.Body)
	if err = errors.Join(err, response.Body.Close()); err != nil || response.StatusCode != http.StatusOK {
		return "", fmt.Errorf("%s: %s: %v", response.Status, body, err)
	}
	var got struct{ Value int }
	if u.count++; u.Jar != nil && (json.Unmarshal(body, &got) != nil || got.Value != u.count) {
		return "", fmt.Errorf("after %d requests the session has %s", u.count, body)
	}
	return response.Header.Get("Version"), nil
}

// The cluster has a single instance, so no other one can cover a gap.
func TestDeploy_gunicornUnderLoad(t *testing.T) {
	t.Parallel()
	gunicorn := needtest.Program(t, "gunicorn", "gunicorn")
	c, dir := newCluster(t), t.TempDir()
	home, hold, socket := c[0], filepath.Join(dir, "hold"), filepath.Join(dir, "s")
	run := func(n *node) *node {
		n.start(t)
		t.Cleanup(n.Close)
		return n
	}
	serve := func(version, bind string) *node {
		n := newNode(t, version, home.Place)
		n.Path, n.Dir, n.Args = gunicorn, "testdata", []string{"--threads=8", "--keep-alive=0", "--bind=" + bind, "versioned"}
		n.Env = []string{"VERSION=" + version, "AGENT=" + home.Place.HTTP(), "HOLD=" + hold, "PYTHONDONTWRITEBYTECODE=1"}
		return run(n)
	}
	deploy := func(flags ...string) *node {
		n := newNode(t, "deploy", home.Place)
		n.Args = append([]string{"deploy", "shop", "-http-addr=" + home.url(), "-timeout=2m", "-drain-timeout=2m", "-watch=500ms"}, flags...)
		return run(n)
	}
	exits := func(n *node, code int, says string) {
		t.Helper()
		if n.wait(t); n.Run.State().ExitCode() != code || !strings.Contains(n.Tail(1), says) {
			t.Fatalf("%v, want code %d and %q:\n%s", n.Run.State(), code, says, n.Tail(9))
		}
	}
	allServe := func(want string) error {
		for _, n := range c {
			if got, err := (&countingUser{proxy: n.Place.Proxy()}).post("/"); got != want {
				return fmt.Errorf("%s serves %q, want %s: %v", n.Name, got, want, err)
			}
		}
		return nil
	}
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}

	old := serve("one", home.Place.App())
	host, port, _ := net.SplitHostPort(home.Place.App())
	home.signal(t, syscall.SIGTERM)
	home.Args = append(home.Args, withConfig(t, fmt.Sprintf("service \"shop\" {\naddress = %q\nport = %s\ncheck {\ntcp = %[2]s\ninterval = \"1m\"\ntimeout = \"50s\"\n}\n}", host, port)))
	old.logs(t, "Booting worker")
	home.start(t)
	c.whole(t)
	until(t, soon, "the first version serves", func(context.Context) error { return allServe("one") })

	var users sync.WaitGroup
	var stopped atomic.Bool
	stop := func() { stopped.Store(true); _ = os.Remove(hold); users.Wait() }
	defer stop()
	for i := range 6 {
		u := &countingUser{proxy: c[i%len(c)].Place.Proxy()}
		u.Jar, _ = cookiejar.New(nil)
		users.Go(func() {
			for ; !stopped.Load(); <-time.After(5 * time.Millisecond) {
				if version, err := u.post("/"); err != nil {
					t.Errorf("version %q: %v", version, err)
					return
				}
			}
			t.Logf("%d requests in one session", u.count)
		})
	}

	// The agent's address is this test's alone, and no place uses ports below 10000.
	serve("broken", host+":9001")
	interrupted := deploy("-port=9001")
	interrupted.logs(t, "500")
	interrupted.signal(t, syscall.SIGINT)
	exits(interrupted, 1, "interrupted; nothing was changed")
	exits(deploy("-port=9001", "-timeout=300ms"), 1, "nothing was changed")
	_, own, _ := net.SplitHostPort(home.Place.Proxy())
	exits(deploy("-port="+own), 1, "the agent itself")
	must(allServe("one"))

	for _, next := range []struct{ version, flag, bind string }{{"two", "-socket=" + socket, "unix:" + socket}, {"three", "-port=9002", host + ":9002"}} {
		users.Go(func() {
			if _, err := (&countingUser{proxy: c[1].Place.Proxy()}).post("/slow"); err != nil {
				t.Errorf("a request across the switch: %v", err)
			}
		})
		until(t, soon, "a slow request runs", func(context.Context) error { _, err := os.Stat(hold); return err })
		deploying := deploy(next.flag)
		app := serve(next.version, next.bind)
		deploying.logs(t, "the proxy on "+c[1].Name+" (running requests: 1)")
		must(os.Remove(hold))
		exits(deploying, 0, "You can stop the old version")
		must(old.Run.Signal(syscall.SIGQUIT)) // does not wait for requests
		must(allServe(next.version))
		old = app
	}
	_, err := home.API.Agent().Reload(t.Context())
	must(errors.Join(err, allServe("three")))
	stop()

	home.kill(t)
	home.start(t)
	until(t, soon, "the restarted agent serves the last version", func(context.Context) error { return allServe("three") })
	exits(deploy("-port=9002"), 0, "already")
}
