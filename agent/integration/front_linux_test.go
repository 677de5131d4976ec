package agent_test

import (
	"bufio"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/rondel-project/rondel/internal/needtest"
)

// blockOfManual returns the first block of code in a language after a heading.
func blockOfManual(t *testing.T, page, heading, language string) string {
	t.Helper()
	text, err := os.ReadFile("../../website/content/docs/" + page)
	if err != nil {
		t.Fatal(err)
	}
	m := regexp.MustCompile("(?s)# " + heading + "\n.*?```" + language + "\n(.*?)```").FindSubmatch(text)
	if m == nil {
		t.Fatalf("%s has no %s below %q", page, language, heading)
	}
	return string(m[1])
}

// startHAProxy runs a configuration that binds ":80", and returns its address. It connects from 127.0.0.5.
func startHAProxy(t *testing.T, text string) string {
	t.Helper()
	program, path := needtest.Program(t, "haproxy", "haproxy"), filepath.Join(t.TempDir(), "haproxy.cfg")
	ln, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	socket, err := ln.File()
	if err = errors.Join(err, ln.Close()); err != nil {
		t.Fatal(err)
	}
	writeSiteFile(t, path, "global\nmaxconn 50\n"+strings.NewReplacer("bind :80", "bind fd@3", "mode http", "mode http\nsource 127.0.0.5").Replace(text))
	cmd := exec.CommandContext(t.Context(), program, "-db", "-f", path)
	cmd.ExtraFiles, cmd.Stderr = []*os.File{socket}, t.Output()
	if err := errors.Join(cmd.Start(), socket.Close()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cmd.Wait() })
	return ln.Addr().String()
}

// cdnStandIn sets the headers that Cloudflare documents, and passes on all others.
const cdnStandIn = `defaults
  mode http
  timeout connect 1m
  timeout client 1m
  timeout server 1m
listen cdn
  bind :80
  option forwardfor
  http-request set-header CF-Connecting-IP %[src]
  http-request set-header X-Forwarded-Proto http
  server web1 10.0.0.11:80
`

// The names come in two groups, since HAProxy accepts only 101 headers.
const (
	addressHeaders = `X-Forwarded-For X-Forwarded-Host X-Forwarded-Port X-Forwarded-Prefix X-Forwarded-Ssl X-Forwarded-Server X-Forwarded
		Forwarded-For X-Real-IP CF-Connecting-IP CF-Connecting-IPv6 True-Client-IP X-Client-IP Client-IP X-Cluster-Client-IP Fastly-Client-IP X-Original-Forwarded-For`
	urlHeaders = "X-Scheme X-Url-Scheme Front-End-Https X-Host X-Original-Host X-Original-URL X-Rewrite-URL X-Script-Name"
)

// forgedHeaders has each of these forwarding headers in several spellings, with values that contain "6.6.6.6" or "https".
func forgedHeaders(names string) string {
	lines := "Forwarded: for=6.6.6.6;proto=https\r\nX-Forwarded-Proto: https\r\nX_Forwarded_Proto: https\r\n"
	for _, name := range strings.Fields(names) {
		for _, spelling := range []string{name, strings.ToLower(name), strings.ReplaceAll(name, "-", "_"), strings.ReplaceAll(name, "-", ".")} {
			lines += spelling + ": 6.6.6.6\r\n"
		}
	}
	return lines
}

func visitWithHeaders(t *testing.T, addr, path, lines string) *http.Response {
	t.Helper()
	nc, err := net.Dial("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = nc.Close() }()
	_, err = fmt.Fprintf(nc, "GET %s HTTP/1.1\r\nHost: shop.test\r\n%s\r\n", path, lines)
	if err = errors.Join(err, nc.SetDeadline(time.Now().Add(time.Minute))); err != nil {
		t.Fatal(err)
	}
	resp, err := http.ReadResponse(bufio.NewReader(nc), nil)
	if err != nil {
		t.Fatal(err)
	}
	return resp
}

// The visitor is at 127.0.0.1, and the proxy in front at 127.0.0.5.
func TestInFront_visitorChoosesNoForwardingHeader(t *testing.T) {
	t.Parallel()
	for heading, front := range map[string]string{"A load balancer": blockOfManual(t, "in-front.md", "A load balancer", "haproxy"), "A cache or CDN": cdnStandIn} {
		t.Run(heading, func(t *testing.T) {
			t.Parallel()
			// This is the login server, and also responds to HAProxy's checks.
			other := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
				w.Header().Set("Remote-User", fmt.Sprint(q.Header))
			}))
			t.Cleanup(other.Close)
			root := t.TempDir()
			writeSiteFile(t, root+"/index.php", "")
			recipe := strings.NewReplacer("10.0.0.5", "127.0.0.5", "198.51.100.0/24", "127.0.0.5").Replace(blockOfManual(t, "in-front.md", heading, "hcl"))
			s := &site{}
			s.addAgent(t, 1, standInSite(t, recipe+fmt.Sprintf(frontSite, other.URL, root)))
			s.awaitPorts(t)
			agent := proxyOf(s.agents[0])
			for _, path := range []string{"/", "/index.php"} {
				s.await(t, "an instance", func() bool { return visitWithHeaders(t, agent, path, "").StatusCode == http.StatusOK })
			}
			front := regexp.MustCompile(`10\.0\.0\.1\d:80`).ReplaceAllString(front, agent)
			front = strings.NewReplacer("inter 1s", "inter 1m", "connect 2s", "connect 1m").Replace(front) // for a busy machine
			balancer := startHAProxy(t, strings.Replace(front, "8704", other.URL[strings.LastIndexByte(other.URL, ':')+1:], 1))
			for addr, chain := range map[string]string{balancer: "127.0.0.1, 127.0.0.5", agent: "127.0.0.1"} {
				for path, want := range map[string][2]string{
					"/":          {"Got-X-Forwarded-For", chain},
					"/git/":      {"Got-X-Forwarded-Prefix", "/git"},
					"/index.php": {"Got-Remote-Addr", "127.0.0.1:"},
					"/sso":       {"Got-Remote-User", "X-Forwarded-For:[127.0.0.1] X-Forwarded-Host:[shop.test]"},
					"/office":    {"Got-X-Forwarded-Host", "shop.test"},
				} {
					for _, lines := range []string{"", forgedHeaders(urlHeaders), forgedHeaders(addressHeaders),
						forgedHeaders(addressHeaders) + "Connection: X-Forwarded-For, CF-Connecting-IP, X-Real-IP, X-Forwarded-Proto\r\n"} {
						resp := visitWithHeaders(t, addr, path, lines)
						got := fmt.Sprint(resp.Header)
						if strings.Contains(got, "6.6.6.6") || strings.Contains(got, "https") || resp.StatusCode != http.StatusOK ||
							resp.Header.Get("Got-X-Real-Ip") != "127.0.0.1" || !strings.Contains(resp.Header.Get(want[0]), want[1]) {
							t.Errorf("%s by way of %s: %d %s", path, chain, resp.StatusCode, got)
						}
					}
				}
			}
		})
	}
}

const frontSite = `
service "shop" { port = 1 }
service "php" {
  port     = 2
  protocol = "fastcgi"
}
route "shop" {}
route "git" {
  path         = "/git"
  service      = "shop"
  strip_prefix = true
}
route "office" {
  path    = "/office"
  service = "shop"
  allow   = ["127.0.0.1"]
}
route "sso" {
  path    = "/sso"
  service = "shop"
  forward_auth { url = %q }
}
route "php" {
  path = "/index.php"
  files { root = %q }
}
`
