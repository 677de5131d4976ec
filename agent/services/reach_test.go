package services

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/rondel-project/rondel/agent/config"
	"github.com/rondel-project/rondel/agent/mesh/tunnel"
	"github.com/rondel-project/rondel/agent/proxy/fastcgi"
	"github.com/rondel-project/rondel/api"
	"github.com/rondel-project/rondel/internal/agents"
	"github.com/rondel-project/rondel/internal/needtest"
)

// saveLength is a script that writes to its client while it reads the body, and saves the body's length.
const saveLength = `<?php
ignore_user_abort(true);
$in = fopen('php://input', 'r');
for ($length = 0; !feof($in); $length += strlen(fread($in, 8192))) {
    echo str_repeat('.', 1000);
    flush();
}
file_put_contents(__DIR__ . '/saved-' . $_GET['mark'], "$length");`

// relayedPHP is an agent with a php-fpm that has one worker.
type relayedPHP struct {
	*Services
	dir string
}

func newRelayedPHP(t *testing.T, network string) relayedPHP {
	t.Helper()
	dir, err := os.MkdirTemp("", "php") //nolint:usetesting // the path of a socket has to be short
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	addr := dir + "/sock"
	instance := api.ServiceRegistration{ID: "php", Name: "shop", Socket: addr, Protocol: "fastcgi"}
	if network == "tcp" {
		if instance.Port, err = agents.FreePort(); err != nil {
			t.Fatal(err)
		}
		instance.Socket, instance.Address, addr = "", "127.0.0.1", fmt.Sprint("127.0.0.1:", instance.Port)
	}
	conf := fmt.Appendf(nil, "error_log = %s/log\n[www]\nlisten = %s\npm = static\npm.max_children = 1\n", dir, addr)
	if err := errors.Join(os.WriteFile(dir+"/conf", conf, 0o600), os.WriteFile(dir+"/index.php", []byte(saveLength), 0o600)); err != nil {
		t.Fatal(err)
	}
	fpm, err := agents.Program{Name: "php-fpm", Path: needtest.Program(t, "php-fpm", "php-fpm"), Args: []string{"-nFR", "-y", dir + "/conf"}, Log: dir + "/log"}.Start()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = syscall.Kill(-fpm.Pid, syscall.SIGKILL) // with its worker
		<-fpm.Ended()
	})
	await(t, "php-fpm listens", func() bool {
		nc, err := net.Dial(network, addr)
		return err == nil && nc.Close() == nil
	})
	s := newServices(t, t.Output(), config.Runtime{})
	if _, err := s.Register(instance); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { await(t, "all bodies are freed", func() bool { return s.Spool.Used() == 0 }) })
	return relayedPHP{s, dir}
}

func await(t *testing.T, what string, done func() bool) {
	t.Helper()
	for deadline := time.Now().Add(time.Minute); !done(); <-time.After(10 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("timed out: %s", what)
		}
	}
}

// send opens a tunnel as another agent does, and sends a request with so many bytes of its body.
// The channel reports the end of that write.
func (p relayedPHP) send(t *testing.T, method, mark string, length, sent int) (net.Conn, <-chan error) {
	t.Helper()
	near, far := net.Pipe()
	ended := make(chan error)
	go func() { ended <- tunnel.Serve(t.Context(), far, p.dialLocal, nil) }()
	t.Cleanup(func() { <-ended })
	if err := errors.Join(near.SetDeadline(time.Now().Add(time.Minute)), tunnel.Open(t.Context(), near, "php")); err != nil {
		t.Fatal(err)
	}
	call := fastcgi.Call{Root: p.dir, Scripts: []string{"/index.php"}, Protocol: "HTTP/1.1", RemoteAddr: []byte("192.0.2.1")}
	request := fmt.Appendf(call.Append(nil), "%s /?mark=%s HTTP/1.1\r\nHost: x\r\nContent-Length: %d\r\n\r\n%s", method, mark, length, strings.Repeat("x", sent))
	written := make(chan error, 1)
	go func() {
		_, err := near.Write(request)
		written <- err
	}()
	return near, written
}

func (p relayedPHP) awaitSaved(t *testing.T, mark string, length int) {
	t.Helper()
	var text []byte
	await(t, "the script's end", func() bool {
		text, _ = os.ReadFile(p.dir + "/saved-" + mark)
		return len(text) > 0
	})
	if string(text) != fmt.Sprint(length) {
		t.Errorf("%s: the script has saved %s bytes, want %d", mark, text, length)
	}
}

func TestTunnel_noScriptRunsOnHalfARequest(t *testing.T) {
	t.Parallel()
	p := newRelayedPHP(t, "unix")
	for _, method := range []string{"POST", "PUT"} {
		for _, sent := range []int{0, 10, 99_999} {
			nc, written := p.send(t, method, fmt.Sprint("half-", method, sent), 100_000, sent)
			if err := errors.Join(<-written, nc.Close()); err != nil {
				t.Fatal(err)
			}
		}
	}
	for _, length := range []int{0, 10, 1000, 1 << 20} {
		nc, _ := p.send(t, "POST", fmt.Sprint(length), length, length)
		go io.Copy(io.Discard, nc) //nolint:errcheck // until the tunnel ends
		p.awaitSaved(t, fmt.Sprint(length), length)
	}
	// The only worker has handled later requests, so it is done with any that it got before.
	if ran, _ := filepath.Glob(p.dir + "/saved-half*"); len(ran) > 0 {
		t.Errorf("scripts have run: %v", ran)
	}
}

func TestTunnel_scriptGetsItsBodyAfterTheTunnelHasFailed(t *testing.T) {
	t.Parallel()
	const size = 8 << 20
	for _, network := range []string{"unix", "tcp"} {
		p := newRelayedPHP(t, network)
		nc, _ := p.send(t, "PUT", "failed", size, size)
		_, err := nc.Read(make([]byte, 1))
		if err = errors.Join(err, nc.Close()); err != nil {
			t.Fatal(err)
		}
		p.awaitSaved(t, "failed", size)
	}
}

func TestTunnel_rejectsABodyWithoutRoom(t *testing.T) {
	t.Parallel()
	nc, _ := newRelayedPHP(t, "unix").send(t, "PUT", "huge", 1<<59, 10)
	resp, err := http.ReadResponse(bufio.NewReader(nc), nil)
	if err != nil {
		t.Fatal(err)
	}
	if err := resp.Body.Close(); err != nil || resp.StatusCode != http.StatusInsufficientStorage {
		t.Error(resp.Status, err)
	}
}
