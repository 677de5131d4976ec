package e2e

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/rondel-project/rondel/api"
	"github.com/rondel-project/rondel/internal/agents"
	"github.com/rondel-project/rondel/internal/needtest"
	"github.com/rondel-project/rondel/internal/programtest"
)

// examples are the shops of examples/ by their folder, with the command that runs each at
// a port.
var examples = map[string]string{
	"go":     "shop %d",
	"java":   "java -XX:TieredStopAtLevel=1 -XX:+UseSerialGC Shop.java %d",
	"node":   "node shop.js %d",
	"php":    "php -S 127.0.0.1:%d shop.php",
	"python": "python3 shop.py %d",
}

// The shops keep a cart across a login, give the session a new id there, end it at logout,
// report why a write failed, and accept requests without a session.
func TestExamples(t *testing.T) {
	t.Parallel()
	programtest.Uses(t, "../../examples", "../../api/php")
	agent := newNode(t, "m1", freePlaces(t, 1)[0])
	config := "session {\n  max_size = \"8KiB\"\n}\n"
	var shops []*exampleShop
	for language, command := range examples {
		port := freePort(t)
		config += fmt.Sprintf("service %q {\n  address = \"127.0.0.1\"\n  port = %d\n  check {\n    http = \"/health\"\n    interval = \"4s\"\n    timeout = \"3900ms\"\n    fall = 5\n  }\n}\n"+
			"route %[1]q {\n  host = \"%[1]s.example\"\n  service = %[1]q\n}\n", language, port)
		args := strings.Fields(fmt.Sprintf(command, port))
		n := newNode(t, language, agents.Place{})
		n.Path, n.Args, n.Dir = args[0], args[1:], "../../examples/"+language
		n.Env = []string{"RONDEL_HTTP_ADDR=" + agent.Place.HTTP()}
		if language == "go" {
			n.Path = programtest.Build(t, n.Dir)
		}
		shops = append(shops, &exampleShop{node: n, agent: agent})
	}
	agent.Args = append([]string{"agent", "-dev", withConfig(t, config)}, agent.Place.Flags()...)
	client, err := api.NewClient(api.Config{Address: agent.url()})
	if err != nil {
		t.Fatal(err)
	}
	agent.API = client
	t.Cleanup(func() {
		agent.Close()
		if t.Failed() {
			t.Logf("the end of the agent's log:\n%s", agent.Tail(25))
		}
	})
	agent.start(t)
	for _, s := range shops {
		if _, err := exec.LookPath(s.Path); err == nil { // else its subtest says what is missing
			t.Cleanup(s.Close)
			s.start(t)
		}
	}
	for _, s := range shops {
		t.Run(s.Name, func(t *testing.T) {
			needtest.Language(t, s.Name)
			s.test(t)
		})
	}
}

func freePort(t *testing.T) int {
	t.Helper()
	port, err := agents.FreePort()
	if err != nil {
		t.Fatal(err)
	}
	return port
}

// exampleShop is a running example, and one user of it.
type exampleShop struct {
	*node
	agent  *node
	cookie string
}

func (s *exampleShop) sessions() api.Sessions { return s.agent.API.Sessions() }

// usesClient reports whether the shop has a language client, and so a cookie of its own.
func (s *exampleShop) usesClient() bool { return s.Name == "go" || s.Name == "php" }

// id returns the session id: the proxy's cookie up to the dot, or the shop's own after the hash of its site.
func (s *exampleShop) id() string {
	_, value, _ := strings.Cut(s.cookie, "=")
	if site := sha256.Sum256([]byte("site shop")); s.usesClient() {
		return fmt.Sprintf("app:%x-%s", site[:8], value)
	}
	id, _, _ := strings.Cut(value, ".")
	return id
}

// ask sends a request with the user's cookie, and keeps the cookie of the response.
func (s *exampleShop) ask(ctx context.Context, method, path, value string) (status int, body string, err error) {
	req, err := http.NewRequestWithContext(ctx, method, "http://"+s.agent.Place.Proxy()+path, strings.NewReader(value))
	if err != nil {
		return 0, "", err
	}
	req.Host = s.Name + ".example" // the route uses the Host field
	if s.cookie != "" {
		req.Header.Set("Cookie", s.cookie)
	}
	resp, err := http.DefaultTransport.RoundTrip(req)
	if err != nil {
		return 0, "", err
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	for _, c := range resp.Cookies() {
		if s.usesClient() && c.Name == "RONDEL" {
			continue
		}
		if s.cookie = c.Name + "=" + c.Value; c.MaxAge < 0 {
			s.cookie = ""
		}
	}
	return resp.StatusCode, string(b), err
}

// post sends a POST request that must succeed.
func (s *exampleShop) post(t *testing.T, path, value string) {
	t.Helper()
	if status, body, err := s.ask(t.Context(), "POST", path, value); err != nil || status != 200 {
		t.Fatalf("%s: %d %q %v", path, status, body, err)
	}
}

// shows checks the cart and the user in the shop's JSON response.
func (s *exampleShop) shows(t *testing.T, cart, user string) {
	t.Helper()
	status, body, err := s.ask(t.Context(), "GET", "/", "")
	var got struct{ Cart, User json.RawMessage }
	if err == nil && status == 200 {
		err = json.Unmarshal([]byte(body), &got)
	}
	text := func(b json.RawMessage) string {
		return strings.ReplaceAll(strings.TrimPrefix(string(b), "null"), " ", "")
	}
	if err != nil || text(got.Cart) != cart || text(got.User) != user {
		t.Errorf("want cart %s of user %s, got %d %s %v", cart, user, status, body, err)
	}
}

var complaint = regexp.MustCompile(`(?i)warning|notice|deprecated|error|exception|traceback`)

func (s *exampleShop) test(t *testing.T) {
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("its log:\n%s", s.Tail(25))
		}
	})
	until(t, soon, "its check passes", func(ctx context.Context) error {
		status, _, err := s.ask(ctx, "GET", "/", "")
		if err == nil && status != 200 {
			err = fmt.Errorf("status %d", status)
		}
		return err
	})
	s.shows(t, "", "")
	s.post(t, "/add", `"tea"`)
	s.shows(t, `["tea"]`, "")

	if _, err := s.sessions().PutAttribute(t.Context(), s.id(), "other", []byte("1"), ""); err != nil {
		t.Fatal(err)
	}
	before := *s
	s.post(t, "/login", `"ada"`)
	s.shows(t, `["tea"]`, `"ada"`)
	if before.cookie == s.cookie {
		t.Error("the id is the same after log-in")
	}
	if _, _, err := s.sessions().Attribute(t.Context(), s.id(), "other"); err != nil && !s.usesClient() {
		t.Errorf("after log-in another application of the host misses its data: %v", err)
	}
	before.shows(t, "", "")
	s.post(t, "/add", `"book"`)
	s.shows(t, `["tea","book"]`, `"ada"`)

	last := *s
	s.post(t, "/logout", `null`)
	if s.cookie != "" {
		t.Error("the cookie is there after log-out")
	}
	s.shows(t, "", "")
	last.shows(t, "", "")
	s.post(t, "/login", `"bob"`) // before the first write
	s.shows(t, "", `"bob"`)

	if complaint.MatchString(s.Tail(25)) {
		t.Error("it complains")
	}
	if status, _, err := s.ask(t.Context(), "POST", "/add", `"`+strings.Repeat("x", 9<<10)+`"`); err != nil || status < 500 {
		t.Errorf("a write that must fail: %d %v", status, err)
	}
	until(t, soon, "it says why", func(context.Context) error {
		if text := s.Tail(25); !strings.Contains(text, "max_size") {
			return fmt.Errorf("it says %q", text)
		}
		return nil
	})
	s.shows(t, "", `"bob"`)
}
