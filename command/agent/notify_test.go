package agent

import (
	"context"
	"net"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
)

type idleAgent struct {
	Agent
	closed chan struct{}
}

func (a idleAgent) Run(context.Context) error   { <-a.closed; return nil }
func (a idleAgent) Close(context.Context) error { close(a.closed); return nil }

func TestNotify(t *testing.T) {
	path := filepath.Join(t.TempDir(), "notify")
	manager, err := net.ListenPacket("unixgram", path)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = manager.Close() }()
	t.Setenv("NOTIFY_SOCKET", path)

	signals := make(chan os.Signal, 1)
	signals <- syscall.SIGTERM
	if _, err := supervise(idleAgent{closed: make(chan struct{})}, &reloader{}, hclog.NewNullLogger(), signals, nil); err != nil {
		t.Fatal(err)
	}
	_ = manager.SetReadDeadline(time.Now().Add(time.Minute))
	for _, want := range []string{"READY=1", "STOPPING=1"} {
		got := make([]byte, 64)
		if n, _, err := manager.ReadFrom(got); err != nil || string(got[:n]) != want {
			t.Fatalf("got %q, %v, want %s", got[:n], err, want)
		}
	}
}
