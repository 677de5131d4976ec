package sessions_test

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/gob"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/http/cookiejar"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/rondel-project/rondel/api"
	"github.com/rondel-project/rondel/api/sessions"
	"github.com/rondel-project/rondel/internal/agents"
	"github.com/rondel-project/rondel/internal/programtest"
)

// program is the path of rondel's executable.
var program string

func TestMain(m *testing.M) { programtest.Main(m, &program) }

// startAgents starts three agents with a route to each shop.
func startAgents(t *testing.T) agents.Cluster {
	t.Helper()
	dir, config := t.TempDir(), ""
	for _, name := range append(slices.Collect(maps.Keys(shops)), "steps", "echo") {
		config += fmt.Sprintf("route %q {\n  host = \"%[1]s.example\"\n  service = %[1]q\n}\n", name)
	}
	file := filepath.Join(dir, "rondel.hcl")
	if err := os.WriteFile(file, []byte(config), 0o600); err != nil {
		t.Fatal(err)
	}
	c, err := agents.New(program, dir, 3, "-config-file="+file)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	for _, a := range c {
		if err := a.Start(); err != nil {
			t.Fatal(err)
		}
	}
	whole(t, c)
	return c
}

func whole(t *testing.T, c agents.Cluster) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	if err := c.AwaitHealthy(ctx); err != nil {
		t.Fatal(err)
	}
}

// newManager returns a manager that asks agents at these addresses.
func newManager(t *testing.T, addresses ...string) *sessions.Manager {
	t.Helper()
	m, err := sessions.New(sessions.Config{Site: "shop", Addresses: addresses, Timeout: time.Minute})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(m.Close)
	return m
}

func serve(t *testing.T, h http.Handler) *httptest.Server {
	t.Helper()
	server := httptest.NewServer(h)
	t.Cleanup(server.Close)
	return server
}

// browser is a user of a shop.
type browser struct {
	http.Client
	url, proxy string
}

// newBrowser returns a user of the shop at url, whose requests go to a proxy if there is one.
func newBrowser(t *testing.T, url, proxy string) *browser {
	t.Helper()
	jar, err := cookiejar.New(nil)
	if err != nil {
		t.Fatal(err)
	}
	transport := &http.Transport{}
	if proxy != "" {
		transport.DialContext = func(ctx context.Context, network, _ string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, network, proxy)
		}
	}
	t.Cleanup(transport.CloseIdleConnections)
	return &browser{http.Client{Jar: jar, Transport: transport}, url, proxy}
}

func (b *browser) get(path string) (status int, body string, err error) {
	resp, err := b.Get(b.url + path)
	if err != nil {
		return 0, "", err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	return resp.StatusCode, strings.TrimSpace(string(text)), err
}

// sees checks the values that the shop responds with.
func (b *browser) sees(t *testing.T, path, want string) {
	t.Helper()
	if status, got, err := b.get(path); err != nil || status != http.StatusOK || got != want {
		t.Fatalf("%s: %d %s %v, want %s", path, status, got, err, want)
	}
}

func (b *browser) cookies(t *testing.T) (*url.URL, []*http.Cookie) {
	t.Helper()
	u, err := url.Parse(b.url)
	if err != nil {
		t.Fatal(err)
	}
	return u, b.Jar.Cookies(u)
}

// clone returns somebody else who knows the browser's cookies.
func (b *browser) clone(t *testing.T) *browser {
	t.Helper()
	other := newBrowser(t, b.url, b.proxy)
	u, cookies := b.cookies(t)
	other.Jar.SetCookies(u, cookies)
	return other
}

func TestSessions(t *testing.T) {
	t.Parallel()
	c := startAgents(t)
	addresses := []string{c[0].Place.HTTP(), c[1].Place.HTTP(), c[2].Place.HTTP()}
	browsers := map[string]*browser{}
	for name, open := range shops {
		server := serve(t, open(newManager(t, addresses...)))
		port := server.Listener.Addr().(*net.TCPAddr).Port
		if _, err := c[1].API.Agent().Register(t.Context(), api.ServiceRegistration{Name: name, Address: "127.0.0.1", Port: port, Checks: []api.ServiceCheck{}}); err != nil {
			t.Fatal(err)
		}
		browsers[name] = newBrowser(t, server.URL, "")
		browsers[name+" behind the proxy"] = newBrowser(t, "http://"+name+".example", c[1].Place.Proxy())
	}
	t.Run("with all agents", func(t *testing.T) {
		for name, b := range browsers {
			t.Run(name, func(t *testing.T) { t.Parallel(); useShop(t, b) })
		}
		t.Run("sends what changed", func(t *testing.T) { t.Parallel(); sendsChanges(t, addresses[1]) })
		t.Run("repeated requests", func(t *testing.T) { t.Parallel(); repeats(t, newManager(t, addresses...), c[1]) })
		t.Run("types", func(t *testing.T) { t.Parallel(); keepsTypes(t, newManager(t, addresses...), c[2].API.Sessions()) })
		t.Run("like the own stores", func(t *testing.T) { t.Parallel(); matchesPlatforms(t, c[1]) })
		t.Run("failed save", func(t *testing.T) { t.Parallel(); failsToSave(t, newManager(t, addresses...)) })
		t.Run("planted cookie", func(t *testing.T) {
			t.Parallel()
			refusesCookie(t, browsers["sessions"], browsers["sessions behind the proxy"])
		})
		t.Run("iterate scs", func(t *testing.T) {
			t.Parallel()
			iterates(t, newManager(t, "unix://"+filepath.Join(filepath.Dir(c[0].Log), c[0].Name, "api.sock")))
		})
	})

	for _, b := range browsers {
		b.sees(t, "/set?a=kept", `{"a":"kept"}`)
	}
	if err := c[0].Run.End(t.Context(), syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	for _, b := range browsers {
		b.sees(t, "/set?b=new", `{"a":"kept","b":"new"}`)
	}
}

// useShop does what a user does, and checks what must not happen to them.
func useShop(t *testing.T, b *browser) {
	b.sees(t, "/", `{}`)
	b.sees(t, "/set?a=1", `{"a":"1"}`)
	b.sees(t, "/", `{"a":"1"}`)

	var both sync.WaitGroup
	for _, query := range []string{"a=2", "b=2"} {
		both.Go(func() {
			if status, body, err := b.get("/overlap?" + query); err != nil || status != http.StatusOK {
				t.Errorf("%d %s %v", status, body, err)
			}
		})
	}
	both.Wait()
	b.sees(t, "/", `{"a":"2","b":"2"}`)

	before := b.clone(t)
	b.sees(t, "/login?user=ada", `{"a":"2","b":"2","user":"ada"}`)
	b.sees(t, "/", `{"a":"2","b":"2","user":"ada"}`)
	before.sees(t, "/", `{}`)

	last := b.clone(t)
	b.sees(t, "/logout", `{}`)
	b.sees(t, "/", `{}`)
	last.sees(t, "/", `{}`)
}

// sendsChanges checks that a request sends what it has changed and nothing else, to an agent that takes it.
func sendsChanges(t *testing.T, address string) {
	var mu sync.Mutex // guards changes
	var changes []string
	agent := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: address})
	recorder := serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodGet {
			body, _ := io.ReadAll(r.Body)
			r.Body = io.NopCloser(bytes.NewReader(body))
			mu.Lock()
			changes = append(changes, r.Method+" "+string(body))
			mu.Unlock()
		}
		r.Host = address
		agent.ServeHTTP(w, r)
	}))
	leaving := serve(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		http.Error(w, `{"Error":"the agent is leaving the cluster; use another one","Code":"leaving"}`, http.StatusServiceUnavailable)
	}))
	b := newBrowser(t, serve(t, shops["sessions"](newManager(t, leaving.URL, recorder.URL))).URL, "")
	b.sees(t, "/set?a=1&b=1", `{"a":"1","b":"1"}`)
	changes = nil
	b.sees(t, "/set?a=1&b=2", `{"a":"1","b":"2"}`)
	b.sees(t, "/set?a=1&b=2", `{"a":"1","b":"2"}`)
	if want := []string{`PATCH {"Attributes":{"b":"2"}}`}; fmt.Sprint(changes) != fmt.Sprint(want) {
		t.Errorf("sent %q, want %q", changes, want)
	}
}

// send sends a request for the session with an id, and with the header Rondel-Request-Key.
func send(t *testing.T, url, id, key string) {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, url, nil)
	if err != nil {
		t.Fatal(err)
	}
	req.AddCookie(&http.Cookie{Name: "rondel_session", Value: id[strings.IndexByte(id, '-')+1:]})
	req.Header.Set("Rondel-Request-Key", key)
	resp, err := http.DefaultTransport.RoundTrip(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	if text, err := io.ReadAll(resp.Body); err != nil || resp.StatusCode != http.StatusOK {
		t.Fatalf("%d %s %v", resp.StatusCode, text, err)
	}
}

// idOf returns the id in Rondel for the value of a cookie of the site "shop".
func idOf(token string) string {
	site := sha256.Sum256([]byte("site shop"))
	return fmt.Sprintf("app:%x-%s", site[:8], token)
}

func create(t *testing.T, agent api.Sessions, attributes map[string]any) string {
	t.Helper()
	created, err := agent.CreateAs(t.Context(), idOf(rand.Text()), api.SessionCreate{Attributes: attributes})
	if err != nil {
		t.Fatal(err)
	}
	return created.ID
}

// contains checks the contents of a session.
func contains(t *testing.T, agent api.Sessions, id, want string) (version uint64) {
	t.Helper()
	got, err := agent.Get(t.Context(), id)
	if err != nil {
		t.Fatal(err)
	}
	text, err := json.Marshal(got.Attributes)
	if err != nil || want != "" && string(text) != want {
		t.Errorf("%s %v, want %s", text, err, want)
	}
	return got.Version
}

// repeats checks that what a request does happens once if Rondel's proxy repeats it, and that a visitor cannot pretend that.
func repeats(t *testing.T, m *sessions.Manager, a *agents.Agent) {
	agent := a.API.Sessions()
	echo := serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.WriteString(w, r.Header.Get("Rondel-Request-Key"))
	}))
	port := echo.Listener.Addr().(*net.TCPAddr).Port
	if _, err := a.API.Agent().Register(t.Context(), api.ServiceRegistration{Name: "echo", Address: "127.0.0.1", Port: port, Checks: []api.ServiceCheck{}}); err != nil {
		t.Fatal(err)
	}
	_, genuine, err := newBrowser(t, "http://echo.example", a.Place.Proxy()).get("/")
	if err != nil {
		t.Fatal(err)
	}
	server := serve(t, m.Handler(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		s, err := sessions.Get(r.Context())
		if err != nil {
			t.Error(err)
			return
		}
		var attempt int
		err = errors.Join(s.Get("attempt", &attempt), s.Set("attempt", attempt+1), s.Append("cart", "book"))
		if _, failure := s.Increment("visits", 2); err != nil || failure != nil {
			t.Error(err, failure)
		}
	})))
	for key, want := range map[string]string{
		genuine:                 `{"attempt":1,"cart":["tea","book"],"visits":2}`,
		strings.Repeat("a", 32): `{"attempt":2,"cart":["tea","book","book"],"visits":4}`,
	} {
		id := create(t, agent, map[string]any{"cart": []string{"tea"}})
		send(t, server.URL, id, key)
		send(t, server.URL, id, key)
		contains(t, agent, id, want)
	}
}

// keepsTypes checks that values have their Go types in the next request, and that equal ones are not
// sent again.
func keepsTypes(t *testing.T, m *sessions.Manager, agent api.Sessions) {
	gob.Register(map[string]int{})
	gob.Register(time.Time{})
	counts := map[string]int{}
	for i := range 20 {
		counts[fmt.Sprint(i)] = i
	}
	values := map[string]any{
		"map": counts, "time": time.Date(2026, 2, 3, 4, 5, 6, 7, time.UTC), "int": 3, "int64": int64(4), "float": 5.0, "bool": true,
		"text": "<é>", "binary": "\xff", "bytes": []byte("ab"),
	}
	server := serve(t, m.Handler(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		s, err := sessions.Get(r.Context())
		if err != nil {
			t.Error(err)
			return
		}
		got, err := s.Values("go")
		if err != nil || len(got) > 0 && !reflect.DeepEqual(got, values) {
			t.Errorf("%#v %v", got, err)
		}
		if err := s.SetValues("go", values); err != nil {
			t.Error(err)
		}
	})))
	id := create(t, agent, nil)
	send(t, server.URL, id, "r1")
	version := contains(t, agent, id, "")
	send(t, server.URL, id, "r2")
	if now := contains(t, agent, id, ""); version != 2 || now != version {
		t.Errorf("version %d after the first request, %d after the second, want 2", version, now)
	}
}

// failsToSave checks that nobody gets a normal response if the session was not saved, or if no agent
// knows it.
func failsToSave(t *testing.T, m *sessions.Manager) {
	b := newBrowser(t, serve(t, m.Handler(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		s, err := sessions.Get(r.Context())
		if err != nil {
			t.Error(err)
			return
		}
		s.Set("large", strings.Repeat("x", 2<<20))
		fmt.Fprint(w, "it is saved")
	}))).URL, "")
	if status, body, err := b.get("/"); err != nil || status != http.StatusInternalServerError || strings.Contains(body, "saved") {
		t.Errorf("%d %s %v", status, body, err)
	}

	none, err := sessions.New(sessions.Config{Site: "shop", Addresses: []string{"127.0.0.1:1", "127.0.0.1:2"}, Timeout: 100 * time.Millisecond})
	if err != nil {
		t.Fatal(err)
	}
	for name, open := range shops {
		b := newBrowser(t, serve(t, open(none)).URL, "")
		u, _ := b.cookies(t)
		b.Jar.SetCookies(u, []*http.Cookie{{Name: "session", Value: "anything"}, {Name: "rondel_session", Value: "anything"}, {Name: "shop", Value: "anything"}})
		if status, body, err := b.get("/"); err != nil || status < 500 {
			t.Errorf("%s without an agent: %d %s %v", name, status, body, err)
		}
	}
}

// refusesCookie checks that a cookie without a session does not decide the id of a new one. The id of
// this cookie is from the agents, but only their proxy may use it.
func refusesCookie(t *testing.T, direct, proxied *browser) {
	proxied = newBrowser(t, proxied.url, proxied.proxy)
	proxied.sees(t, "/", `{}`)
	_, cookies := proxied.cookies(t)
	id, _, _ := strings.Cut(cookies[0].Value, ".")
	b := newBrowser(t, direct.url, "")
	u, _ := b.cookies(t)
	b.Jar.SetCookies(u, []*http.Cookie{{Name: "rondel_session", Value: id}})
	b.sees(t, "/set?a=1", `{"a":"1"}`)
	if _, cookies := b.cookies(t); cookies[0].Value == id {
		t.Error("the session has the id from the cookie")
	}
}

// iterates checks that scs can go through all sessions, and end one.
func iterates(t *testing.T, m *sessions.Manager) {
	store := m.SCS("shop")
	b := newBrowser(t, serve(t, shops["scs"](m)).URL, "")
	b.sees(t, "/set?a=mine", `{"a":"mine"}`)
	all, err := store.All()
	if err != nil {
		t.Fatal(err)
	}
	found := false
	for token, data := range maps.All(all) {
		if bytes.Contains(data, []byte("mine")) {
			found = true
			if err := store.Delete(token); err != nil {
				t.Error(err)
			}
		}
	}
	if !found {
		t.Errorf("the session is not among the %d", len(all))
	}
	b.sees(t, "/", `{}`)
}
