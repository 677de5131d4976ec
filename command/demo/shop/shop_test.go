package shop

import (
	"context"
	"encoding/json"
	"io"
	"net"
	"net/http"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	programs "github.com/rondel-project/rondel/internal/agents"
	"github.com/rondel-project/rondel/internal/leaktest"
	"github.com/rondel-project/rondel/internal/needtest"
)

func TestMain(m *testing.M) { leaktest.Main(m) }

const (
	session   = "s1-an-id-of-the-proxy"
	deadAgent = "http://127.0.0.1:1" // nothing listens there
)

// instance is a running shop in one of the languages.
type instance struct {
	*testing.T
	url string
}

// start starts a shop and waits until it responds.
func start(t *testing.T, language string, urls ...string) instance {
	t.Helper()
	port, err := programs.FreePort()
	if err != nil {
		t.Fatal(err)
	}
	listen := net.JoinHostPort("127.0.0.1", strconv.Itoa(port))
	if language == "go" {
		s, err := New(Config{Listen: listen, Name: "shop-1", Member: "agent-1", Agents: urls})
		if err != nil {
			t.Fatal(err)
		}
		ctx, stop := context.WithCancel(context.Background())
		ended := make(chan error, 1)
		go func() { ended <- s.Run(ctx) }()
		t.Cleanup(func() {
			stop()
			if err := <-ended; err != nil {
				t.Error(err)
			}
		})
	} else {
		needtest.Language(t, language)
		dir := t.TempDir()
		if err := Install(language, dir); err != nil {
			t.Fatal(err)
		}
		command := Command(language, "", dir, append([]string{listen, "shop-1", "agent-1"}, urls...)...)
		p, err := programs.Program{Name: language, Path: command[0], Args: command[1:], Log: filepath.Join(dir, "log")}.Start()
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() {
			_ = p.Kill()
			<-p.Ended()
			if t.Failed() {
				t.Logf("its log:\n%s", p.Tail(25))
			}
		})
	}
	i := instance{t, "http://" + listen}
	deadline := time.NewTimer(time.Minute)
	defer deadline.Stop()
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	for {
		resp, err := http.Get(i.url + "/health")
		if err == nil {
			resp.Body.Close()
			return i
		}
		select {
		case <-deadline.C:
			t.Fatalf("it does not respond: %v", err)
		case <-tick.C:
		}
	}
}

// send sends a request with a session and pairs of header fields.
func (i instance) send(method, path string, header ...string) (status int, body string) {
	i.Helper()
	req, err := http.NewRequestWithContext(i.Context(), method, i.url+path, nil)
	if err != nil {
		i.Fatal(err)
	}
	for h := append([]string{sessionHeader, session, requestHeader, "r-" + path}, header...); len(h) > 0; h = h[2:] {
		if req.Header.Set(h[0], h[1]); h[1] == "" {
			req.Header.Del(h[0])
		}
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		i.Fatal(err)
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err != nil {
		i.Fatal(err)
	}
	return resp.StatusCode, string(text)
}

// cart sends a request, repeats it while the shop has no agent, and returns the cart.
func (i instance) cart(method, path string, header ...string) (out Cart) {
	i.Helper()
	status, body := i.send(method, path, header...)
	for tries := 0; status == http.StatusServiceUnavailable && tries < 5; tries++ {
		status, body = i.send(method, path, header...)
	}
	if err := json.Unmarshal([]byte(body), &out); err != nil || status != http.StatusOK {
		i.Fatalf("%s %s: status %d, %v: %s", method, path, status, err, body)
	}
	if out.ID != session || out.Instance != "shop-1" || out.Member != "agent-1" || out.PID == 0 {
		i.Errorf("%s %s: %+v", method, path, out)
	}
	return out
}

// The shop behaves the same in each language, although the first agent is down.
func TestShop(t *testing.T) {
	t.Parallel()
	for _, language := range Languages {
		t.Run(language, func(t *testing.T) {
			t.Parallel()
			fake, agent := newFakeAgent(t)
			i := start(t, language, deadAgent, agent, agent)

			if status, body := i.send("GET", "/", sessionHeader, ""); status != http.StatusOK || !strings.Contains(body, "<title>Tea shop</title>") {
				t.Errorf("page: status %d: %s", status, body)
			}
			if got := i.cart("GET", "/cart.json"); len(got.Attributes) != 0 {
				t.Errorf("a new cart has %v", got.Attributes)
			}
			for _, c := range []struct{ header, key, want string }{
				{keyHeader, "k1", "1"}, {keyHeader, "k1", "1"}, {keyHeader, "k2", "2"}, {requestHeader, "r1", "3"}, {requestHeader, "r1", "3"},
			} {
				if got := i.cart("POST", "/add?item=tea", c.header, c.key); got.Value.String() != c.want || got.Owner != "m1" {
					t.Errorf("%s %s: %+v, want %s", c.header, c.key, got, c.want)
				}
			}
			fake.fail(2, 1) // two refusals, then a change whose outcome is unknown
			if got := i.cart("POST", "/add?item=tea", keyHeader, "k3"); got.Value != "4" {
				t.Errorf("after retries %s, want 4", got.Value)
			}
			i.cart("POST", "/add?item=cup", keyHeader, "k4")
			i.cart("POST", "/remove?item=tea", keyHeader, "k5")
			i.cart("POST", "/remove?item=tea", keyHeader, "k6")
			if got := i.cart("GET", "/cart.json"); len(got.Attributes) != 1 || string(got.Attributes["cup"]) != "1" || len(got.Replicas) != 2 {
				t.Errorf("%+v, want one cup", got)
			}

			for name, c := range map[string]struct {
				method, path, session string
				want                  int
			}{
				"not through a proxy": {"GET", "/cart.json", "", http.StatusBadRequest},
				"change, not through": {"POST", "/add?item=tea", "", http.StatusBadRequest},
				"no product":          {"POST", "/add", session, http.StatusNotFound},
				"no name":             {"POST", "/add?item=..%2Fx", session, http.StatusNotFound},
				"unknown page":        {"GET", "/gold", session, http.StatusNotFound},
			} {
				if status, body := i.send(c.method, c.path, sessionHeader, c.session); status != c.want {
					t.Errorf("%s: status %d, want %d: %s", name, status, c.want, body)
				}
			}
			if status, _ := i.send("GET", "/add?item=tea"); status < 400 || fake.item("tea") != "" {
				t.Errorf("adding by GET: status %d", status)
			}
		})
	}
}

func TestInstall_missingProgram(t *testing.T) {
	t.Setenv("PATH", t.TempDir())
	if err := Install("python", t.TempDir()); err == nil || !strings.Contains(err.Error(), `"python3"`) {
		t.Errorf("error %v, want one that names the program", err)
	}
	if err := Install("go", t.TempDir()); err != nil {
		t.Error(err)
	}
}

func TestNew_clearErrors(t *testing.T) {
	t.Parallel()
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	for name, cfg := range map[string]Config{
		"no agent":       {Listen: "127.0.0.1:0"},
		"no port":        {Listen: "127.0.0.1", Agents: []string{deadAgent}},
		"taken":          {Listen: taken.Addr().String(), Agents: []string{deadAgent}},
		"no such agent":  {Listen: "127.0.0.1:0", Agents: []string{"ftp://x"}},
		"not an address": {Listen: "nowhere.invalid:1", Agents: []string{deadAgent}},
	} {
		if _, err := New(cfg); err == nil {
			t.Errorf("%s: no error", name)
		}
	}
}
