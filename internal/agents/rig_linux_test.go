package agents

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func wantError(t *testing.T, err error, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if !strings.Contains(fmt.Sprint(err), text) {
			t.Errorf("the error lacks %q: %v", text, err)
		}
	}
}

func newGroup(t *testing.T) *Group {
	g, err := NewGroup()
	must(t, err)
	t.Cleanup(g.Close)
	return g
}

func shell(script string) Program {
	return Program{Name: "shell", Path: "sh", Args: []string{"-c", script}}
}

func TestClusterStart_failsIfAnAgentExits(t *testing.T) {
	t.Parallel()
	c, err := New("echo", t.TempDir(), 1)
	must(t, err)
	defer c.Close()
	wantError(t, c.Start(t.Context()), "m1 has ended (exit status 0)", "agent -node=m1")
}

// fakeHost runs sleep instead of each program, and leads all connections to one server.
type fakeHost struct{ *httptest.Server }

func (fakeHost) Program(p Program) Program {
	p.Path, p.Args = "sleep", []string{"600"}
	return p
}

func (h fakeHost) Dial(ctx context.Context, network, _ string) (net.Conn, error) {
	return new(net.Dialer).DialContext(ctx, network, h.Listener.Addr().String())
}

func TestClusterStart_waitsUntilAllAreHealthyAtOnce(t *testing.T) {
	t.Parallel()
	var c Cluster
	var asked [2]atomic.Int32
	// The first agent is healthy too early: it fails when it is asked again.
	for i, failsAt := range []int32{2, 1} {
		h := fakeHost{httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			if asked[i].Add(1) == failsAt {
				w.WriteHeader(http.StatusServiceUnavailable)
			}
		}))}
		defer h.Close()
		a, err := NewOn(h, fmt.Sprint("web", i), "rondel", t.TempDir(), "")
		must(t, err)
		c = append(c, a)
	}
	defer c.Close()
	must(t, c.Start(t.Context()))
	if first, second := asked[0].Load(), asked[1].Load(); first != 3 || second != 2 {
		t.Errorf("the agents were asked %d and %d times, want 3 and 2", first, second)
	}

	before := c.PIDs()
	c[1].Close()
	wantError(t, c.AwaitAll(t.Context()), "web1 has ended")
	must(t, c.Start(t.Context()))
	if after := c.PIDs(); after[0] != before[0] || after[1] == before[1] {
		t.Errorf("the processes %v became %v, want only the second to change", before, after)
	}
}

func TestNewGrowing_joinsThroughTheFounders(t *testing.T) {
	t.Parallel()
	c, err := NewGrowing("rondel", t.TempDir(), 2, 4)
	must(t, err)
	want := []string{"-retry-join=" + c[0].Place.Gossip(), "-retry-join=" + c[1].Place.Gossip()}
	if args := c[3].Args; !slices.Contains(args, "-bootstrap-expect=2") || !slices.Equal(args[len(args)-2:], want) {
		t.Errorf("the last agent has the arguments %q", args)
	}
}

func TestAwait_returnsTheLastReason(t *testing.T) {
	t.Parallel()
	reason := errors.New("no leader")
	err := Await(t.Context(), time.Millisecond, func(context.Context) error { return reason })
	if !errors.Is(err, reason) || !errors.Is(err, context.DeadlineExceeded) {
		t.Error(err)
	}
}

func TestAwait_showsTheLogOfAProcessThatFails(t *testing.T) {
	t.Parallel()
	p, err := newGroup(t).Start(shell("echo bad option >&2; exit 3"))
	must(t, err)
	addrs, err := FreeAddrs(1)
	must(t, err)
	wantError(t, p.AwaitListener(t.Context(), "tcp", addrs[0]), "exit status 3", "bad option")
	wantError(t, p.AwaitSuccess(t.Context()), "exit status 3", "bad option")
}

func TestGroup_runsProgramsInItsDirectory(t *testing.T) {
	t.Parallel()
	g := newGroup(t)
	_, err := g.Write("file", "from a file, ")
	must(t, err)
	var out strings.Builder
	p, err := g.Start(Program{Path: "cat", Args: []string{"file", "-"}, Stdin: strings.NewReader("from stdin"), Stdout: &out})
	must(t, err)
	must(t, p.AwaitSuccess(t.Context()))
	if out.String() != "from a file, from stdin" {
		t.Errorf("the output is %q", &out)
	}
}

func TestGroupClose_leavesNoWorkerAndNoFile(t *testing.T) {
	t.Parallel()
	g := newGroup(t)
	master := shell(`sleep 600 & trap 'kill -9 $!; wait; exit' TERM; echo $!; wait`)
	master.HasWorkers = true
	p, err := g.Start(master)
	must(t, err)
	var worker int
	must(t, Await(t.Context(), StartLimit, func(context.Context) error {
		_, err := fmt.Sscan(p.Tail(1), &worker)
		return err
	}, p))
	g.Close()
	for _, path := range []string{fmt.Sprint("/proc/", worker), g.Dir} {
		if _, err := os.Stat(path); !errors.Is(err, os.ErrNotExist) {
			t.Errorf("%s remains: %v", path, err)
		}
	}
}

func TestProcessClose_killsTheWorkersOfAStuckProgram(t *testing.T) {
	t.Parallel()
	master := shell(`trap '' TERM; sleep 600 & echo $!; wait`)
	master.HasWorkers = true
	p, err := newGroup(t).Start(master)
	must(t, err)
	var worker int
	must(t, Await(t.Context(), StartLimit, func(context.Context) error {
		_, err := fmt.Sscan(p.Tail(1), &worker)
		return err
	}, p))
	p.Close()
	must(t, Await(t.Context(), StartLimit, func(context.Context) error {
		if command, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", worker)); len(command) > 0 { // a zombie has none
			return errors.New("the worker runs on")
		}
		return nil
	}))
}
