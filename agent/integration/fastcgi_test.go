package agent_test

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/rondel-project/rondel/agent/config"
	"github.com/rondel-project/rondel/agent/internal/endpoint"
	"github.com/rondel-project/rondel/agent/proxy/route"
	"github.com/rondel-project/rondel/api"
	"github.com/rondel-project/rondel/internal/agents"
	"github.com/rondel-project/rondel/internal/needtest"
)

// phpSite is two agents and a php-fpm at the first. It has one worker, which any connection that
// stays open would block.
type phpSite struct {
	site
	dir string
}

func newPHPSite(t *testing.T, configure ...func(*config.Runtime)) *phpSite {
	t.Helper()
	s := &phpSite{dir: socketDir(t)}
	s.deploy(t, "first")
	for expect := range 2 {
		s.addAgent(t, 1-expect, func(c *config.Runtime) {
			r := route.DefaultRoute("shop")
			r.Files.Root, r.Retry.Within = s.dir+"/current", time.Minute
			c.Routes = []route.Route{r}
			for _, change := range configure {
				change(c)
			}
		})
	}
	s.addPHP(t, "php1", 0)
	return s
}

// deploy points the root's link to a new release.
func (s *phpSite) deploy(t *testing.T, release string) {
	t.Helper()
	script, err := os.ReadFile("testdata/index.php")
	dir := filepath.Join(s.dir, release)
	if err := errors.Join(err, os.Mkdir(dir, 0o700), os.WriteFile(dir+"/index.php", script, 0o600),
		os.Symlink(release, s.dir+"/next"), os.Rename(s.dir+"/next", s.dir+"/current")); err != nil {
		t.Fatal(err)
	}
}

// serve starts a server that listens on NAME.sock, with its configuration's file as the last argument.
func (s *phpSite) serve(t *testing.T, name, conf, program string, args ...string) (kill func()) {
	t.Helper()
	base := filepath.Join(s.dir, name)
	if err := os.WriteFile(base+".conf", []byte(strings.NewReplacer("{dir}", s.dir, "{name}", name).Replace(conf)), 0o600); err != nil {
		t.Fatal(err)
	}
	p, err := agents.Program{Name: name, Path: program, Args: append(args, base+".conf"), Log: base + ".log"}.Start()
	if err != nil {
		t.Fatal(err)
	}
	listens := func() bool {
		nc, err := net.Dial("unix", base+".sock")
		return err == nil && nc.Close() == nil
	}
	s.await(t, name+" listens", func() bool { return !p.Alive() || listens() })
	if !p.Alive() {
		t.Fatal(p.Tail(10))
	}
	kill = func() {
		if p.Alive() {
			_ = syscall.Kill(-p.Pid, syscall.SIGKILL) // with its workers
			<-p.Ended()
			s.await(t, name+" is gone", func() bool { return !listens() })
		}
	}
	t.Cleanup(kill)
	return kill
}

func (s *phpSite) addPHP(t *testing.T, name string, agent int) (kill func()) {
	t.Helper()
	kill = s.serve(t, name, `error_log = {dir}/{name}.log
[www]
listen = {dir}/{name}.sock
pm = static
pm.max_children = 1
ping.path = /ping
env[SHOP] = {name}
env[MARKS] = {dir}
`, needtest.Program(t, "php-fpm", "php-fpm"), "-nFR", "-d", "display_errors=0", "-d", "log_errors=1", "-y")
	sh := &shop{name: name, id: name, agent: s.agents[agent]}
	s.register(t, sh, api.ServiceCheck{TTL: api.Duration(time.Hour)})
	sh.feels(t, "passing")
	s.shops = append(s.shops, sh)
	s.ready(t)
	return kill
}

func (s *phpSite) register(t *testing.T, sh *shop, checks ...api.ServiceCheck) {
	t.Helper()
	r := api.ServiceRegistration{ID: sh.id, Name: "shop", Socket: filepath.Join(s.dir, sh.name+".sock"), Protocol: "fastcgi", Checks: checks}
	if _, err := sh.agent.Services.Register(r); err != nil {
		t.Fatal(err)
	}
}

// askPHP sends a request line and what follows the Host header. It returns the final response, of
// whose body it reads at most 2 MiB.
func askPHP(t *testing.T, addr, line, rest string) reply {
	t.Helper()
	nc, err := endpoint.Dialer{}.Dial(t.Context(), addr)
	if err != nil {
		t.Fatal(err)
	}
	defer nc.Close() //nolint:errcheck // the response has arrived
	_ = nc.SetDeadline(time.Now().Add(time.Minute))
	go io.WriteString(nc, line+"\r\nHost: shop.test\r\n"+rest) //nolint:errcheck // a failure shows in the response
	for in := bufio.NewReader(nc); ; {
		resp, err := http.ReadResponse(in, &http.Request{Method: strings.Fields(line)[0]}) //nolint:bodyclose // with nc
		if err != nil {
			t.Fatalf("%s: %v", line, err)
		}
		limit := int64(2 << 20)
		if strings.Contains(line, "stream") {
			limit = 12 // it has no end
		}
		body, err := io.ReadAll(io.LimitReader(resp.Body, limit))
		if err != nil {
			t.Fatalf("%s: %v", line, err)
		}
		if resp.StatusCode != http.StatusContinue {
			return reply{status: resp.StatusCode, shop: resp.Header.Get("Shop"), body: string(body), header: resp.Header}
		}
	}
}

// addNginx puts nginx before the first php-fpm, at nginx.sock.
func (s *phpSite) addNginx(t *testing.T) {
	t.Helper()
	s.serve(t, "nginx", `daemon off; master_process off; pid {dir}/pid; error_log stderr; events {}
http {
  access_log off; client_max_body_size 0;
  client_body_temp_path {dir}/t; fastcgi_temp_path {dir}/t; proxy_temp_path {dir}/t; uwsgi_temp_path {dir}/t; scgi_temp_path {dir}/t;
  server {
    listen unix:{dir}/nginx.sock; server_name shop.test; root {dir}/first;
    location / { try_files $uri /index.php$is_args$args; }
    location /index.php {
      include /etc/nginx/fastcgi.conf;
      fastcgi_split_path_info ^(/index.php)(.*)$; fastcgi_param PATH_INFO $fastcgi_path_info if_not_empty;
      fastcgi_buffering off; fastcgi_pass unix:{dir}/php1.sock;
    }
  }
}`, needtest.Program(t, "nginx", "nginx"), "-c")
}

func TestFastCGI_likeNginx(t *testing.T) {
	t.Parallel()
	s := newPHPSite(t)
	s.addNginx(t)

	// These differ by design, or because nginx listens on a unix socket.
	differs := regexp.MustCompile(`(?m)^(HTTP_(X_FORWARDED_\w+|FORWARDED|X_REAL_IP|VIA|RONDEL_\w+)|REMOTE_\w+|SERVER_(ADDR|PORT|SOFTWARE))=.*\n`)
	describe := func(r reply) string {
		cookies := slices.DeleteFunc(r.header["Set-Cookie"], func(c string) bool { return strings.HasPrefix(c, "RONDEL") })
		return fmt.Sprintln(r.status, r.shop, cookies, r.header["Location"], r.header["Content-Type"], differs.ReplaceAllString(r.body, ""))
	}
	large := strings.Repeat("0123456", 40_000)
	for line, rest := range map[string]string{
		"GET / HTTP/1.0":                         "\r\n",
		"GET /a%20b/c?d=%26&e HTTP/1.1":          "Cookie: a=1\r\nAuthorization: Basic YTpi\r\nX_Y: 1\r\nProxy: x\r\n\r\n",
		"GET /index.php/a%20b//%C3%A4? HTTP/1.1": "\r\n",
		"HEAD / HTTP/1.1":                        "\r\n",
		"POST /form HTTP/1.1":                    "Content-Type: application/x-www-form-urlencoded\r\nContent-Length: 3\r\n\r\na=1",
		"POST /echo HTTP/1.1":                    "Expect: 100-continue\r\nContent-Length: 280000\r\n\r\n" + large,
		"PUT /echo HTTP/1.1":                     fmt.Sprintf("Transfer-Encoding: chunked\r\n\r\n%x\r\n%s\r\n0\r\n\r\n", len(large), large),
		"PATCH /echo HTTP/1.1":                   "Transfer-Encoding: chunked\r\n\r\n0\r\n\r\n",
		"GET /?do=status&code=404 HTTP/1.1":      "\r\n",
		"GET /?do=status&code=304 HTTP/1.1":      "\r\n",
		"GET /redirect HTTP/1.1":                 "\r\n",
		"GET /large HTTP/1.1":                    "\r\n",
		"GET /fatal HTTP/1.1":                    "\r\n",
		"GET /stream HTTP/1.1":                   "\r\n",
	} {
		want := describe(askPHP(t, s.dir+"/nginx.sock", line, rest))
		for _, a := range s.agents {
			if got := describe(askPHP(t, proxyOf(a), line, rest)); got != want {
				t.Errorf("%s at %s:\n%.2000s\nnginx:\n%.2000s", line, a.Name, got, want)
			}
		}
	}

	if r, _ := s.ask(t, s.agents[0], "/index.php?do=large&after=1200000", ""); !strings.HasSuffix(r.body, ",200000") {
		t.Errorf("a page that is too slow for an event loop: %d with %d bytes", r.status, len(r.body))
	}

	s.deploy(t, "second")
	for _, a := range s.agents {
		for path, want := range map[string]string{"/file": "/second/index.php", "/": "\nREMOTE_ADDR=127.", "/index.php?do=file": "/second/index.php", "/%00": "control character"} {
			if r, _ := s.ask(t, a, path, ""); !strings.Contains(r.body, want) {
				t.Errorf("%s at %s: %q, want %q", path, a.Name, r.body, want)
			}
		}
	}

	s.register(t, s.shops[0], api.ServiceCheck{HTTP: "/ping", Contains: "pong"}, api.ServiceCheck{HTTP: "/up", Contains: "is up"},
		api.ServiceCheck{HTTP: "/fatal"}, api.ServiceCheck{HTTP: "/missing.php"})
	s.await(t, "the results of the checks", func() bool {
		return slices.EqualFunc(s.agents[0].Services.Services()[0].Checks, []string{"status 200", "status 200", "status 500", "status 404"},
			func(c api.CheckStatus, want string) bool { return strings.HasPrefix(c.Output, want) })
	})
}

func TestFastCGI_sticksAndRetriesSafely(t *testing.T) {
	t.Parallel()
	s := newPHPSite(t)
	kill := s.addPHP(t, "php2", 1)
	var cookie string
	s.await(t, "a client of php2", func() bool {
		value, r := s.client(t, s.agents[0])
		cookie = "Cookie: RONDEL=" + value + "\r\nContent-Length: 2\r\n\r\nhi"
		return r.shop == "php2"
	})
	want := func(request string, status int, shop string) {
		t.Helper()
		for _, a := range s.agents {
			if r := askPHP(t, proxyOf(a), request+a.Name+" HTTP/1.1", cookie); r.status != status || r.shop != shop {
				t.Errorf("%s at %s: %d from %q, want %d from %q", request, a.Name, r.status, r.shop, status, shop)
			}
		}
	}
	want("GET /?do=crash&mark=get", 200, "php1")
	want("GET /", 200, "php2")
	want("POST /?do=crash&mark=post", 502, "") // the script may have done its work
	want("POST /", 200, "php2")
	kill()
	want("POST /", 200, "php1")
}
