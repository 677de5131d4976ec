package listener

import (
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/hashicorp/go-hclog"

	"github.com/rondel-project/rondel/agent/config"
)

// Commands find the socket by the path that the agent names, so it must not depend on the directory
// in which the agent was started.
func TestAddSocket_namesAnAbsolutePath(t *testing.T) {
	t.Chdir(t.TempDir())
	var l Listeners
	if err := l.AddSocket(config.API{SocketMode: 0o600}, "api.sock", hclog.NewNullLogger()); err != nil {
		t.Fatal(err)
	}
	defer l.All[0].Close()
	if !filepath.IsAbs(l.Socket) {
		t.Errorf("the socket is at %q", l.Socket)
	}
	if _, err := os.Stat(l.Socket); err != nil {
		t.Error(err)
	}
}

func TestListenSocket_replacesAStaleSocket(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "api.sock")
	if err := os.WriteFile(path, nil, 0o666); err != nil { // as left by a killed process
		t.Fatal(err)
	}
	l, err := listenSocket(path, 0o660)
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	if info, err := os.Stat(path); err != nil || info.Mode() != os.ModeSocket|0o660 {
		t.Errorf("the socket is %v, %v", info, err)
	}
	if files, err := os.ReadDir(filepath.Dir(path)); err != nil || len(files) != 1 {
		t.Errorf("%d files beside the socket, %v", len(files)-1, err)
	}
	if _, err := listenSocket(path, 0o600); err == nil {
		t.Error("a second program took the socket")
	}
	if c, err := net.Dial("unix", path); err != nil {
		t.Errorf("after that: %v", err)
	} else {
		c.Close()
	}
}

func TestListenUnix_group(t *testing.T) {
	path := filepath.Join(t.TempDir(), "s")
	if _, err := ListenUnix(path, 0o660, "no-such-group"); err == nil || !strings.Contains(err.Error(), "no-such-group") {
		t.Errorf("an unknown group: %v", err)
	}
	l, err := ListenUnix(path, 0o660, strconv.Itoa(os.Getgid()))
	if err != nil {
		t.Fatal(err)
	}
	if err := l.Close(); err != nil {
		t.Error(err)
	}
}
