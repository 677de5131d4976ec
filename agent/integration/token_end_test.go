package agent_test

import (
	"bufio"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rondel-project/rondel/agent/agenttest"
	"github.com/rondel-project/rondel/agent/auth/token"
	"github.com/rondel-project/rondel/agent/config"
	"github.com/rondel-project/rondel/api"
)

// opened sends a request over a new connection, and reads the response up to a line with the text.
func opened(t *testing.T, network, addr string, secure bool, request, until string) net.Conn {
	t.Helper()
	c, err := net.Dial(network, addr)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	if err := c.SetDeadline(time.Now().Add(time.Minute)); err != nil {
		t.Fatal(err)
	}
	conn := c
	if secure {
		conn = tls.Client(c, &tls.Config{InsecureSkipVerify: true})
	}
	_, err = io.WriteString(conn, request)
	for r, line := bufio.NewReader(conn), ""; err == nil && !strings.Contains(line, until); {
		line, err = r.ReadString('\n')
	}
	if err != nil {
		t.Fatalf("no %q from %s: %v", until, addr, err)
	}
	return conn
}

func TestToken_takesItsConnectionsWithIt(t *testing.T) {
	t.Parallel()
	dir, s := socketDir(t), &site{}
	cert, key := writeCertificate(t, dir, "agent")
	redisSocket := filepath.Join(dir, "redis.sock")
	s.addAgent(t, 1, func(c *config.Runtime) { c.Redis.Address, c.Redis.Socket = c.Network.HTTP, redisSocket })
	s.addAgent(t, 0, func(c *config.Runtime) {
		c.API.CertFile, c.API.KeyFile, c.Redis.Address = cert, key, netip.MustParseAddrPort("0.0.0.0:0")
	})
	s.awaitPorts(t)
	a, b := s.agents[0], s.agents[1]
	operator, err := api.NewClient(api.Config{Address: "unix://" + a.API.Socket})
	if err != nil {
		t.Fatal(err)
	}
	create := func(name string, ttl time.Duration) (made *api.Token) {
		s.await(t, "a token", func() bool {
			made, err = operator.Operator().CreateToken(t.Context(), api.TokenCreate{Role: "service", Name: name, TTL: api.Duration(ttl)})
			return err == nil
		})
		return made
	}
	old, next := create("old", 6*24*time.Hour), create("next", 8*24*time.Hour)
	plain := a.Status.Self().Stats["redis"]["address"]
	_, port, _ := net.SplitHostPort(b.Status.Self().Stats["redis"]["address"])
	secure, login := "127.0.0.1:"+port, "AUTH "+old.Token+"\r\n"
	request := func(line, rest string) string {
		return fmt.Sprintf("%s HTTP/1.1\r\nHost: localhost\r\nX-Rondel-Token: %s\r\n%s\r\n", line, old.Token, rest)
	}
	apiA, apiB := a.API.All[0].Addr().String(), b.API.All[0].Addr().String()
	ending := map[string]net.Conn{
		"log":                 opened(t, "tcp", apiA, false, request("GET /v1/agent/monitor", ""), "200"),
		"log at the socket":   opened(t, "unix", a.API.Socket, false, request("GET /v1/agent/monitor", ""), "200"),
		"events with TLS":     opened(t, "tcp", apiB, true, request("GET /v1/event/stream", ""), "200"),
		"unsent body":         opened(t, "tcp", apiB, true, request("PUT /v1/agent/service/register", "Content-Length: 50\r\nExpect: 100-continue\r\n"), "100"),
		"idle Redis":          opened(t, "tcp", plain, false, login, "+OK"),
		"subscribed Redis":    opened(t, "tcp", plain, false, login+"SUBSCRIBE news\r\n", ":1"),
		"Redis at the socket": opened(t, "unix", redisSocket, false, login+"MULTI\r\nGET a\r\n", "+QUEUED"),
		"idle Redis with TLS": opened(t, "tcp", secure, true, "HELLO 3 AUTH x "+old.Token+"\r\n", "modules"),
		"monitor with TLS":    opened(t, "tcp", secure, true, login+"MONITOR\r\nECHO done\r\n", "done"),
	}
	staying := map[string]net.Conn{
		"a new login": opened(t, "tcp", secure, true, login+"AUTH "+next.Token+"\r\nPING\r\n", "+PONG"),
		"a reset":     opened(t, "tcp", plain, false, login+"RESET\r\n", "+RESET"),
	}
	warns := func(words ...string) bool {
		return slices.ContainsFunc(a.Status.Warnings(), func(w string) bool {
			return !slices.ContainsFunc(words, func(word string) bool { return !strings.Contains(w, word) })
		})
	}
	s.await(t, "a warning of both agents", func() bool { return warns(old.ID, `"old"`, "expires at", "(at "+a.Name+", "+b.Name+")") })
	if warns(next.ID) {
		t.Errorf("a warning eight days ahead: %q", a.Status.Warnings())
	}

	if err := operator.Operator().RevokeToken(t.Context(), old.ID); err != nil {
		t.Fatal(err)
	}
	for name, c := range ending {
		if _, err := io.Copy(io.Discard, c); errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("%s stays open", name)
		}
	}
	for name, c := range staying {
		_, _ = io.WriteString(c, "PING\r\n") // the read fails too
		if line, err := bufio.NewReader(c).ReadString('\n'); line != "+PONG\r\n" {
			t.Errorf("after %s: %q, %v", name, line, err)
		}
	}
	s.await(t, "the end of the warning", func() bool { return !warns(old.ID) })
}

// In fake time, so the second can be asserted.
func TestToken_waitingRequestsEndWithTheirRight(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		m := agenttest.NewCluster(t, 1).Members()[0]
		time.Sleep(time.Minute) // until the table changes no more
		cfg := m.Cluster.Config()
		index := m.Get("/v1/ring").Header.Get("X-Rondel-Index")
		ends := func(what string, at time.Time, header ...string) {
			t.Helper()
			got := m.Do("GET", "/v1/ring?index="+index, nil, header...)
			if late := time.Since(at); got.OK() || late < 0 || late > time.Second {
				t.Errorf("%v after %s: %s", late, what, got)
			}
		}
		cfg.Join.Insecure, cfg.API.Anonymous = false, config.None
		at := time.Now().Add(3 * time.Second)
		time.AfterFunc(time.Until(at), func() {
			if err := m.Reload(cfg); err != nil {
				t.Error(err)
			}
		})
		ends("the reload", at, "X-Rondel-Token", "none")
		short := token.New(token.Read, time.Now().Add(3*time.Second))
		ends("the expiry", short.Expires, "X-Rondel-Token", short.Sign(cfg.Join.Secrets[0]))
	})
}
