package access

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rondel-project/rondel/internal/agents"
)

const patience = time.Minute

// proxy is a cluster of one or two agents, and a client of the first. Only the last agent has the
// files and the instances.
type proxy struct {
	t        *testing.T
	backends *backends
	cluster  agents.Cluster
	dir      string

	conn      net.Conn
	reader    *bufio.Reader
	cookie    string                      // the proxy's own, so that not every request creates a session
	addresses map[netip.Prefix]netip.Addr // the last client of each network
}

func startProxy(t *testing.T, binary string, b *backends, size int) *proxy {
	return startMixedProxy(t, b, slices.Repeat([]string{binary}, size)...)
}

// startMixedProxy starts an agent for each binary.
func startMixedProxy(t *testing.T, b *backends, binaries ...string) *proxy {
	p := &proxy{t: t, backends: b, dir: t.TempDir(), addresses: map[netip.Prefix]netip.Addr{}}
	for _, network := range []netip.Prefix{office, outside, banned} {
		p.addresses[network] = network.Addr()
	}
	var err error
	p.cluster, err = agents.New(binaries[0], p.dir, len(binaries))
	must(t, err)
	t.Cleanup(p.cluster.Close)
	t.Cleanup(p.disconnect)
	for i, a := range p.cluster {
		a.Path, a.Args, a.Dir = binaries[i], append(a.Args, "-config-file="+p.configFile(a)), p.dir
	}
	p.cluster[len(binaries)-1].Dir = b.dir
	p.configure(&site{})
	must(t, p.cluster.Start(t.Context()))
	p.awaitServices(standardServices)
	return p
}

// awaitServices registers services, and waits until the first agent reaches them. A reload returns
// before that. It replaces the installed site.
func (p *proxy) awaitServices(services map[string]backend) {
	probe := &site{title: "the probe", tree: newTree(), services: services}
	probe.tree.files["/www/index.php"] = true
	for name := range services {
		probe.routes = append(probe.routes, parseRoute(p.t, block(`route "`+name+`"`, `path = "/`+name+`"`, `files { root = "$SITE/www" }`)))
	}
	p.backends.install(p.t, probe)
	p.load(probe)
	must(p.t, agents.Await(p.t.Context(), agents.StartLimit, func(context.Context) error {
		for name := range services {
			if got := p.send(request{method: "GET", host: siteHost, path: "/" + name, network: outside}); !got.isServed() {
				return fmt.Errorf("service %s: the response is %v", name, got)
			}
		}
		return nil
	}))
}

func (p *proxy) isRemote() bool { return len(p.cluster) > 1 }

func (p *proxy) configFile(a *agents.Agent) string { return filepath.Join(p.dir, a.Name+".hcl") }

func (p *proxy) configure(s *site) {
	siteDir := p.backends.siteDir
	if p.isRemote() {
		// Both agents need the same root. This path leads to the files only for the one that runs beside them.
		siteDir = "/proc/self/cwd/" + filepath.Base(siteDir)
	}
	for i, a := range p.cluster {
		text := fmt.Sprintf("encrypt = %q\n%s\n", strings.Repeat("A", 43)+"=", block("proxy", `trusted_proxies = ["127.0.0.0/8"]`, s.options))
		if i == len(p.cluster)-1 {
			text += p.services(s)
		}
		text += strings.NewReplacer("$SITE", siteDir, "$USERS", p.backends.users(), "$SSO", p.backends.ssoURL).Replace(s.config())
		must(p.t, os.WriteFile(p.configFile(a), []byte(text), 0o600))
	}
}

func (p *proxy) services(s *site) (text string) {
	for _, name := range slices.Sorted(maps.Keys(s.services)) {
		port, protocol := p.backends.appPort, ""
		switch s.services[name] {
		case fastCGI:
			port, protocol = p.backends.phpPort, `protocol = "fastcgi"`
		case pagesOnly:
			port = p.backends.pagesPort
		}
		text += block(`service "`+name+`"`, `address = "127.0.0.1"`, fmt.Sprint("port = ", port), protocol, "default_check = false") + "\n"
	}
	return text
}

// load makes the agents serve a site whose files are installed.
func (p *proxy) load(s *site) {
	p.configure(s)
	for _, a := range p.cluster {
		if _, err := a.API.Agent().Reload(p.t.Context()); err != nil {
			p.t.Fatalf("%s: %v\n%s", s.title, err, s.config())
		}
	}
}

// send sends a request from an address that no rate limit has seen.
func (p *proxy) send(r request) response {
	p.addresses[r.network] = p.addresses[r.network].Next()
	lines := append([]string{r.method + " " + r.target() + " HTTP/1.1", "Host: " + r.host, "X-Forwarded-For: " + p.addresses[r.network].String()}, r.headers...)
	if p.cookie != "" {
		lines = append(lines, "Cookie: "+p.cookie)
	}
	if r.method == "POST" {
		lines = append(lines, "Content-Length: 0")
	}
	text := strings.Join(lines, "\r\n") + "\r\n\r\n"
	got, err := p.exchange(text)
	if err == nil && r.repeated {
		got, err = p.exchange(text)
	}
	if err != nil {
		p.t.Fatalf("%v: %v; the agent's log:\n%s", r, err, p.cluster[0].Tail(20))
	}
	return got
}

// exchange writes the request itself, since Go's client would change paths and names of headers.
func (p *proxy) exchange(text string) (response, error) {
	if p.conn == nil {
		conn, err := net.DialTimeout("tcp", p.cluster[0].Place.Proxy(), patience)
		if err != nil {
			return response{}, err
		}
		p.conn, p.reader = conn, bufio.NewReader(conn)
	}
	if err := p.conn.SetDeadline(time.Now().Add(patience)); err != nil {
		return response{}, err
	}
	if _, err := io.WriteString(p.conn, text); err != nil {
		return response{}, err
	}
	reply, err := http.ReadResponse(p.reader, nil)
	if err != nil {
		return response{}, err
	}
	body, err := io.ReadAll(reply.Body)
	err = errors.Join(err, reply.Body.Close())
	if reply.Close {
		p.disconnect()
	}
	for _, cookie := range reply.Cookies() {
		p.cookie = cookie.Name + "=" + cookie.Value
	}
	got := parseBody(reply.StatusCode, string(body))
	got.location = reply.Header.Get("Location")
	return got, err
}

func (p *proxy) disconnect() {
	if p.conn != nil {
		must(p.t, p.conn.Close())
		p.conn = nil
	}
}
