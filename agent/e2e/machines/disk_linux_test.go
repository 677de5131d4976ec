package machines

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/rondel-project/rondel/api"
	"github.com/rondel-project/rondel/internal/agents"
	"github.com/rondel-project/rondel/internal/needtest"
)

// smallDisks starts n agents in front of an application, each with a small file system.
func smallDisks(t *testing.T, n int, session string) *site {
	t.Helper()
	needtest.Namespaces(t) // mounting needs the same privilege
	shop := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	t.Cleanup(shop.Close)
	_, port, err := net.SplitHostPort(shop.Listener.Addr().String())
	must(t, err)
	s := newSite(t, n, n, fmt.Sprintf("session {\n%s\n}\nservice \"shop\" {\n address = \"127.0.0.1\"\n port = %s\n}", session, port))
	for _, a := range s.all {
		dir := filepath.Join(s.dir, a.Name)
		must(t, os.Mkdir(dir, 0o700))
		must(t, unix.Mount("tmpfs", dir, "tmpfs", 0, "size=48m"))
		t.Cleanup(func() { must(t, unix.Unmount(dir, unix.MNT_DETACH)) })
	}
	s.start(s.all...)
	s.visit(s.all...)
	return s
}

// fill fills an agent's disk, and then the room that its Raft log has reserved.
func (s *site) fill(a *agents.Agent) (free func()) {
	s.t.Helper()
	file := filepath.Join(s.dir, a.Name, "filler")
	if err := os.WriteFile(file, make([]byte, 48<<20), 0o600); !errors.Is(err, syscall.ENOSPC) {
		s.t.Fatalf("the disk is not full: %v", err)
	}
	s.writeUntilSuspended(a)
	return func() { must(s.t, os.Remove(file)) }
}

func (s *site) writeUntilSuspended(a *agents.Agent) {
	s.t.Helper()
	until(s.t, "a write to the Raft log fails", func() error {
		if strings.Contains(a.Tail(1000), "the disk rejects writes") {
			return nil
		}
		return errors.Join(errors.New("none has"), s.configure(a))
	})
}

// configure writes a large change to the Raft log.
func (s *site) configure(at *agents.Agent) error {
	ctx, cancel := context.WithTimeout(s.t.Context(), 5*time.Second)
	defer cancel()
	_, err := at.API.ConfigEntries().Write(ctx, false,
		api.ConfigWrite{Kind: "route", Name: "all", Options: []byte(`{"service":"shop"}`)},
		api.ConfigWrite{Kind: "route", Name: "large", Options: fmt.Appendf(nil, `{"service":"shop","path":"/%s"}`, strings.Repeat(rand.Text(), 1000))})
	return err
}

// serves checks sessions and the proxy at an agent, for longer than a lease lasts.
func (s *site) serves(a *agents.Agent) {
	s.t.Helper()
	<-time.After(2 * time.Second)
	s.visit(a)
	s.holdsAll(a)
	says(s.t, rondel(a, "health", "-serving"), 0, "Healthy")
	until(s.t, "the proxy responds", func() error {
		r, err := http.Get("http://" + a.Place.Proxy())
		if err != nil {
			return err
		}
		if r.StatusCode != http.StatusOK {
			err = errors.New(r.Status)
		}
		return errors.Join(err, r.Body.Close())
	})
}

func TestDisk_fullAtTheLeader(t *testing.T) {
	t.Parallel()
	fullDisk(t, 3, 0, "")
}

// fullDisk fills the disk of the leader or of a member after it, and frees it again.
func fullDisk(t *testing.T, size, afterLeader int, session string) {
	s := smallDisks(t, size, session)
	leader, _ := s.raft()
	full := s.all[(slices.Index(s.all, leader)+afterLeader)%size]
	free := s.fill(full)
	if full != leader {
		s.stop(syscall.SIGTERM, full)
		must(t, full.Start())
	}
	s.serves(full)
	cause := full.Name + " cannot write to its data directory (no space left on device)"
	says(t, rondel(s.all[0], "health"), 1, cause)
	says(t, rondel(full, "top"), 0, cause)

	free()
	s.healthy()
	if size > 1 { // the next change needs its vote
		s.stop(syscall.SIGKILL, s.all[(slices.Index(s.all, full)+1)%size])
	}
	until(t, "a change", func() error { return s.configure(full) })
	s.holdsAll(full)
}

// A tmpfs with open files cannot become read-only. A file size limit of zero fails all writes alike.
func TestDisk_rejectsAllWrites(t *testing.T) {
	t.Parallel()
	s := smallDisks(t, 1, `on_partition = "refuse"`)
	a := s.all[0]
	var before unix.Rlimit
	must(t, unix.Prlimit(a.Run.Pid, unix.RLIMIT_FSIZE, nil, &before))
	must(t, unix.Prlimit(a.Run.Pid, unix.RLIMIT_FSIZE, &unix.Rlimit{Max: before.Max}, nil))
	if s.configure(a) == nil {
		t.Error("a change was acknowledged")
	}
	s.serves(a)
	says(t, rondel(a, "health"), 1, "m1 cannot write to its data directory")
	must(t, unix.Prlimit(a.Run.Pid, unix.RLIMIT_FSIZE, &before, nil))
	s.healthy()
	until(t, "a change", func() error { return s.configure(a) })
	s.holdsAll(a)
}
