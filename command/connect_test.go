package command

import (
	"bufio"
	"bytes"
	"crypto/tls"
	"encoding/pem"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/rondel-project/rondel/command/term"
)

// agentCommands has a valid command line for every command that connects to an agent.
func agentCommands() []string {
	return []string{
		"members", "top", "join a", "leave", "force-leave a", "ring", "ring locate a", "services list", "services balance", "services deregister a", "services maint -enable -id=a",
		"services drain -enable -id=a", "session create", "session get a", "session put a b=1", "session delete a", "session locate a", "session explain a", "session list", "session export testdata/never-written", "session import testdata/exported",
		"session stats", "operator raft list-peers", "operator raft recover", "operator raft remove-peer a", "operator raft transfer-leader", "operator show", "operator set a=1", "health", "info", "monitor", "reload", "token create -role=read", "config list", "config read route a", "config versions route a", "config restore route a 1", "config delete route a", "info -config", "token list", "token revoke a", "keyring list", "keyring install testdata/secret", "keyring use a", "keyring remove a",
		"snapshot save testdata/ring.snapshot", "snapshot restore testdata/ring.snapshot",
	}
}

func TestCommands_noAgentIsOneLine(t *testing.T) {
	t.Parallel()
	const address = "127.0.0.1:1"
	for _, line := range agentCommands() {
		got := run(t, "", append(strings.Fields(line), "-http-addr="+address)...)
		if got.code != 1 || got.stdout != "" || strings.Count(got.stderr, "\n") != 1 || !strings.Contains(got.stderr, address) {
			t.Errorf("%s: exit %d, stdout %q, stderr %q", line, got.code, got.stdout, got.stderr)
		}
	}
}

func TestCommands_silentAgentIsGivenUp(t *testing.T) {
	t.Parallel()
	listener, err := net.Listen("tcp", "127.0.0.1:0") // accepts connections, never responds
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	start := time.Now()
	got := run(t, "", "members", "-http-addr="+listener.Addr().String())
	if took := time.Since(start); got.code != 1 || took > time.Minute || strings.Count(got.stderr, "\n") != 1 {
		t.Errorf("after %s: %+v", took, got)
	}
}

// The proxy's port responds with a page, the gossip port with binary data.
func TestCommands_wrongPort(t *testing.T) {
	t.Parallel()
	for _, response := range []string{"HTTP/1.1 503 Busy\r\nContent-Length: 6\r\n\r\n<html>", "HTTP/1.1 200 OK\r\nContent-Length: 6\r\n\r\n<html>", "\x01\x02\x03\x04\r\n\r\n"} {
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		defer listener.Close()
		go func() {
			for {
				conn, err := listener.Accept()
				if err != nil {
					return
				}
				_, _ = http.ReadRequest(bufio.NewReader(conn))
				_, _ = io.WriteString(conn, response)
				conn.Close()
			}
		}()
		got := run(t, "", "members", "-http-addr="+listener.Addr().String())
		if got.code != 1 || !strings.Contains(got.stderr, "not the HTTP API of an agent, whose port is 8700 by default") || strings.Contains(got.stderr, "<html>") {
			t.Errorf("%q: %+v", response, got)
		}
	}
}

// An error of TLS names the options that it needs.
func TestCommands_certificates(t *testing.T) {
	t.Parallel()
	agent := httptest.NewUnstartedServer(http.NotFoundHandler())
	agent.TLS = &tls.Config{ClientAuth: tls.RequireAnyClientCert}
	agent.Config.ErrorLog = log.New(io.Discard, "", 0)
	agent.StartTLS()
	defer agent.Close()
	authority := filepath.Join(t.TempDir(), "ca.pem")
	if err := os.WriteFile(authority, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: agent.Certificate().Raw}), 0o600); err != nil {
		t.Fatal(err)
	}
	for option, want := range map[string]string{"": "-ca-file or RONDEL_CACERT", "-ca-file=" + authority: "use -client-cert and -client-key"} {
		got := run(t, "", append(strings.Fields("members "+option), "-http-addr="+agent.URL)...)
		if got.code != 1 || !strings.Contains(got.stderr, want) || strings.Contains(got.stderr, "is an agent running") {
			t.Errorf("%q: %+v", option, got)
		}
	}
}

func TestCommands_addressForms(t *testing.T) {
	t.Parallel()
	handler := fakeAgent(map[string]string{"GET /v1/agent/members": "[]"})
	tcp := httptest.NewServer(handler)
	defer tcp.Close()
	hostPort := strings.TrimPrefix(tcp.URL, "http://")

	for _, form := range []string{hostPort, "http://" + hostPort, "http://" + hostPort + "/", serveSocket(t, handler)} {
		if got := run(t, "", "members", "--http-addr", form, "-format=json"); got.code != 0 || got.stdout != "[]\n" {
			t.Errorf("%s: %+v", form, got)
		}
	}
}

// serveSocket serves the API at a unix socket until the test ends, and returns its address.
func serveSocket(t *testing.T, handler http.Handler) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "s")
	l, err := net.Listen("unix", path)
	if err != nil {
		t.Fatal(err)
	}
	server := httptest.NewUnstartedServer(handler)
	server.Listener.Close()
	server.Listener = l
	server.Start()
	t.Cleanup(server.Close)
	return "unix://" + path
}

// brokenPipe is a reader that has ended, as with `| head -1`.
type brokenPipe struct{}

func (brokenPipe) Write([]byte) (int, error) { return 0, syscall.EPIPE }

func TestCommands_brokenPipeIsSilent(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(fakeAgent(map[string]string{"GET /v1/agent/members": threeMembers}))
	defer server.Close()
	for _, format := range []string{"table", "json"} {
		var errs bytes.Buffer
		Run([]string{"members", "-format=" + format, "-http-addr=" + server.URL}, term.Streams{Out: brokenPipe{}, Err: &errs})
		if errs.Len() > 0 {
			t.Errorf("%s: stderr %q", format, errs.String())
		}
	}
}

func TestMonitor_saysThatItsTokenHasEnded(t *testing.T) {
	t.Parallel()
	var ended atomic.Bool
	denying := fakeAgent(map[string]string{"GET /v1/agent/monitor?loglevel=info": `401 {"Error":"the token was revoked","Code":"unauthorized"}`})
	address := serveSocket(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if ended.Swap(true) {
			denying.ServeHTTP(w, r)
		}
	}))
	if got := run(t, "", "monitor", "-http-addr="+address); got.code != 1 || !strings.Contains(got.stderr, "closed its log: the token was revoked") {
		t.Errorf("%+v", got)
	}
}
