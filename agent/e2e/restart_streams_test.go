package e2e

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/coder/websocket"
	"github.com/gomodule/redigo/redis"

	"github.com/rondel-project/rondel/internal/needtest"
)

// A stopping agent serves new requests while it waits for a slow one, and waits for no stream.
func TestRestart_withOpenStreams(t *testing.T) {
	t.Parallel()
	began, finish := make(chan struct{}), make(chan struct{})
	shop := withShop(t, func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/socket":
			if ws, err := websocket.Accept(w, r, nil); err == nil {
				<-ws.CloseRead(context.Background()).Done()
			}
		case "/events":
			w.Header().Set("Content-Type", "text/event-stream")
			w.(http.Flusher).Flush()
			<-r.Context().Done()
		case "/slow":
			close(began)
			select {
			case <-finish:
			case <-r.Context().Done():
			}
		}
	})
	c := unstarted(t, 2, withConfig(t, "proxy {\n  timeouts {\n    drain = \"10m\"\n  }\n}\n"))
	c[0].Args = append(c[0].Args, shop)
	results := make(chan error, 5)
	for _, n := range c.startAll(t) {
		n.awaitVisit(t)
		ws, _, err := websocket.Dial(t.Context(), "ws://"+n.Place.Proxy()+"/socket", nil) //nolint:bodyclose // the library closes it
		if err != nil {
			t.Fatal(err)
		}
		go func() {
			_, _, err := ws.Read(t.Context())
			if websocket.CloseStatus(err) == websocket.StatusGoingAway {
				err = nil
			}
			results <- err
		}()
		events, err := http.Get("http://" + n.Place.Proxy() + "/events")
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = events.Body.Close() })
		go func() {
			_, err := io.Copy(io.Discard, events.Body)
			results <- err
		}()
	}
	go func() { results <- c[0].visit(t.Context(), "/slow") }()
	<-began
	if err := c[0].Run.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	c[0].logs(t, "new ones are still served")
	if err := c[0].visit(t.Context(), "/"); err != nil {
		t.Errorf("a request during the stop: %v", err)
	}
	close(finish)
	c[0].wait(t)
	for range cap(results) {
		if err := <-results; err != nil {
			t.Error(err)
		}
	}
}

// The sockets outlive the agent in a shell, as they do in systemd.
func TestRestart_withSocketsFromSystemd(t *testing.T) {
	t.Parallel()
	activate := needtest.Program(t, "systemd-socket-activate", "systemd")
	socket := filepath.Join(t.TempDir(), "r")
	c := unstarted(t, 2, withShop(t, func(http.ResponseWriter, *http.Request) {}))
	tcp, udp := c[0], c[1] // the program passes sockets of one type
	tcp.Args = append([]string{
		"-l", tcp.Place.Proxy(), "-l", tcp.Place.HTTP(), "-l", tcp.Place.Gossip(), "-l", socket, "-l", tcp.Place.App(), "/bin/sh", "-c",
		`sh -c 'LISTEN_PID=$$ exec setpriv --pdeathsig KILL "$0" "$@"' "$0" "$@" & trap 'kill $!' TERM; wait; wait; exec "$0" "$@"`, program,
	}, append(tcp.Args, withConfig(t, "redis {\n  socket = \""+socket+"\"\n}\n"))...)
	udp.Args = append([]string{"--datagram", "-l", udp.Place.Gossip(), program}, udp.Args...)
	tcp.Path, udp.Path = activate, activate
	tcp.start(t)
	udp.start(t)
	udp.logs(t, "Listening on")
	wake, err := net.Dial("udp", udp.Place.Gossip())
	if err != nil {
		t.Fatal(err)
	}
	_, _ = wake.Write([]byte{0})
	_ = wake.Close()
	c.whole(t)
	tcp.awaitVisit(t)
	tcp.logs(t, "socket unit: addr="+tcp.Place.App())

	if err := tcp.Run.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	until(t, later, "the agent has restarted", func(ctx context.Context) error {
		restarted := strings.Count(tcp.Tail(1000), "agent starting") == 2
		if err := tcp.visit(ctx, "/"); errors.Is(err, syscall.ECONNREFUSED) {
			t.Fatal(err)
		} else if err != nil || !restarted {
			return errors.Join(errors.New("not yet"), err)
		}
		return nil
	})
	conn, err := redis.Dial("unix", socket)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = conn.Close() }()
	if _, err := conn.Do("PING"); err != nil {
		t.Error(err)
	}
}
