package e2e

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/rondel-project/rondel/api"
)

// copyOf starts an agent as from a machine's image: same name, same id, another address.
func (c cluster) copyOf(t *testing.T, original *node, args ...string) *node {
	t.Helper()
	twin, dir := newNode(t, "copy", freePlaces(t, 1)[0]), filepath.Join(t.TempDir(), "copy")
	original.signal(t, syscall.SIGTERM)
	if err := os.CopyFS(dir, os.DirFS(original.dataDir())); err != nil {
		t.Fatal(err)
	}
	original.start(t)
	c.whole(t)
	twin.Args = slices.Concat(original.Args, twin.Place.Flags(), args)
	twin.Args[slices.Index(twin.Args, "-data-dir="+original.dataDir())] = "-data-dir=" + dir
	twin.API, _ = api.NewClient(api.Config{Address: twin.url()})
	twin.start(t)
	t.Cleanup(twin.Close)
	return twin
}

func TestCopyOfAMember_staysOutOfService(t *testing.T) {
	t.Parallel()
	c, _ := newShops(t, "")
	original, twin := c[2], c.copyOf(t, c[2])
	id := create(t, c[0])
	write(t, c[0], id, 1)
	until(t, soon, "the copy says what it is", func(ctx context.Context) error {
		if h, err := twin.API.Health().Serving(ctx); err == nil && h.Healthy {
			t.Fatalf("the copy serves:\n%s", twin.Tail(20))
		}
		if !strings.Contains(twin.Tail(100), "this agent stays out of service") {
			return errors.New(twin.Tail(3))
		}
		return nil
	})
	if out := twin.says(t, "health", 1, "data directory is a copy", "move "+twin.dataDir()+" away"); strings.Contains(out, "recover") {
		t.Errorf("the advice would split the cluster:\n%s", out)
	}
	if _, err := value(t.Context(), twin, id); err == nil || api.HasCode(err, api.CodeNotFound) {
		t.Errorf("a session at the copy: %v", err)
	}
	read(t, original, id, 1)

	// It does not take the place of the member while that one is away, not even after a restart.
	original.signal(t, syscall.SIGTERM)
	twin.signal(t, syscall.SIGTERM)
	twin.start(t)
	for end := time.Now().Add(12 * time.Second); time.Now().Before(end); <-time.After(100 * time.Millisecond) { // two rounds of dialling
		if h, err := twin.API.Health().Serving(t.Context()); err == nil && h.Healthy {
			t.Fatalf("the copy serves without the original:\n%s", twin.Tail(20))
		}
	}
	twin.says(t, "health", 1, "data directory is a copy")
	original.start(t)
	c.whole(t)
	read(t, original, id, 1)
}

// The copy has its machine's name, and takes the member's place. The advice gives that back to the original.
func TestCopyOfAMember_startsFirst(t *testing.T) {
	t.Parallel()
	c, _ := newShops(t, "")
	original, twin := c[2], c.copyOf(t, c[2], "-node=twin")
	twin.says(t, "health", 1, "data directory is a copy")
	original.signal(t, syscall.SIGTERM)
	twin.signal(t, syscall.SIGTERM)
	marker := func(n *node) string { return filepath.Join(n.dataDir(), "is-copy") }
	if err := os.RemoveAll(marker(twin)); err != nil {
		t.Fatal(err)
	}
	twin.start(t)
	twin.says(t, "health", 0)

	original.start(t)
	original.says(t, "health", 1, "If this machine is the original", marker(original))
	twin.signal(t, syscall.SIGTERM)
	original.signal(t, syscall.SIGTERM)
	if err := os.Remove(marker(original)); err != nil {
		t.Fatal(err)
	}
	original.start(t)
	original.says(t, "health", 0)
}

// Its own vote is a majority, so it has a leader.
func TestCopyOfAMember_ofTheOnlyOne(t *testing.T) {
	t.Parallel()
	c := unstarted(t, 1)
	c.startAll(t)
	twin := c.copyOf(t, c[0], "-retry-join="+c[0].Place.Gossip())
	until(t, soon, "the copy has elected itself", func(context.Context) error {
		if !strings.Contains(twin.Tail(100), "leading") {
			return errors.New(twin.Tail(3))
		}
		return nil
	})
	twin.says(t, "health -serving", 1, "data directory is a copy")
	twin.says(t, "health", 1, "data directory is a copy")
	c[0].says(t, "health", 0)
}

func TestLog_readerStallsAndGoes(t *testing.T) {
	t.Parallel()
	n := unstarted(t, 1, "-log-level=debug")[0]
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	size, err := unix.FcntlInt(w.Fd(), unix.F_SETPIPE_SZ, 4096)
	if err == nil {
		_, err = io.WriteString(w, strings.Repeat("\n", size)) // the agent's first line blocks
	}
	if err != nil {
		t.Fatal(err)
	}
	n.Path, n.Args, n.Open = "/bin/sh", append([]string{"-c", `exec "$0" "$@" >&3 2>&3`, program}, n.Args...), []*os.File{w}
	cluster{n}.startAll(t)
	write(t, n, create(t, n), 1)
	n.says(t, "reload", 0)

	if err := errors.Join(r.Close(), w.Close()); err != nil {
		t.Fatal(err)
	}
	n.says(t, "reload", 0)
	write(t, n, create(t, n), 1)
	until(t, soon, "lost lines are counted", func(context.Context) error {
		text, err := n.fetch(metrics)
		if !regexp.MustCompile(`\nrondel_log_dropped_total [1-9]`).MatchString(text) {
			return errors.Join(errors.New("none are"), err)
		}
		return nil
	})
	if n.signal(t, syscall.SIGTERM); !n.Run.State().Success() {
		t.Error(n.Run.State())
	}
}
