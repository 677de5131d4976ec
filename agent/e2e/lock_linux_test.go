package e2e

import (
	"bufio"
	"context"
	"crypto/rand"
	"fmt"
	"net"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/rondel-project/rondel/api"
)

func TestLock_isGrantedByAFullStore(t *testing.T) {
	t.Parallel()
	c := unstarted(t, 1)
	c[0].Args = append(c[0].Args, withConfig(t, "session {\n max_count = 1\n eviction = \"noeviction\"\n}"))
	c.startAll(t)
	sessions, id := c[0].API.Sessions(), "app:"+rand.Text()
	if _, err := sessions.CreateAs(t.Context(), id, api.SessionCreate{}); err != nil {
		t.Fatal(err)
	}
	if _, err := sessions.CreateAs(t.Context(), "app:"+rand.Text(), api.SessionCreate{}); !api.HasCode(err, "out_of_memory") {
		t.Fatalf("a second session: %v", err)
	}
	lock, err := sessions.Lock(t.Context(), id)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = lock.Close() }()
	if _, err := sessions.Lock(t.Context(), id); !api.HasCode(err, api.CodeLocked) {
		t.Fatalf("a second lock: %v", err)
	}
}

func TestLock_endsWhenItsMachineFallsSilent(t *testing.T) {
	t.Parallel()
	c := unstarted(t, 1)
	c.startAll(t)
	sessions, id := c[0].API.Sessions(), "app:"+rand.Text()
	holder, err := net.Dial("tcp", c[0].Place.HTTP())
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = holder.Close() }()
	if _, err := fmt.Fprintf(holder, "POST /v1/sessions/%s/lock HTTP/1.1\r\nHost: localhost\r\n\r\n", id); err != nil {
		t.Fatal(err)
	}
	if status, err := bufio.NewReader(holder).ReadString('\n'); status != "HTTP/1.1 200 OK\r\n" {
		t.Fatal(status, err)
	}
	dropAllPackets(t, holder.(*net.TCPConn))
	if _, err := sessions.Lock(t.Context(), id); !api.HasCode(err, api.CodeLocked) {
		t.Fatalf("a second lock: %v", err)
	}
	until(t, soon, "the lock is free", func(ctx context.Context) error {
		lock, err := sessions.Lock(ctx, id)
		if err != nil {
			return err
		}
		return lock.Close()
	})
}

// dropAllPackets makes a connection behave as if its machine had lost power.
func dropAllPackets(t *testing.T, c *net.TCPConn) {
	t.Helper()
	raw, err := c.SyscallConn()
	if err != nil {
		t.Fatal(err)
	}
	var set error
	err = raw.Control(func(fd uintptr) { set = unix.SetsockoptInt(int(fd), unix.IPPROTO_IP, unix.IP_MINTTL, 255) }) // no packet has so much
	if err != nil || set != nil {
		t.Fatal(err, set)
	}
}
