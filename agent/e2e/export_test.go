package e2e

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/rondel-project/rondel/api"
	"github.com/rondel-project/rondel/internal/agents"
)

// The commands on the page move all sessions to a cluster with another backend, while clients write
// and a member fails.
func TestExport_movesSessions(t *testing.T) {
	t.Parallel()
	blocks := pageCommands(t, "stores.md", "Backups, and moving to another store")
	if len(blocks) != 6 {
		t.Fatalf("the page has %d blocks of commands", len(blocks))
	}
	before := newCluster(t)
	store := t.TempDir()
	if err := os.Chmod(store, 0o700); err != nil {
		t.Fatal(err)
	}
	after := newCluster(t, withConfig(t, fmt.Sprintf("session {\n  backend = \"file\"\n  file {\n    dir = %q\n  }\n}\n", store)))
	dir := t.TempDir()
	run := func(c cluster, args ...string) (string, error) {
		ctx, cancel := context.WithTimeout(t.Context(), later)
		defer cancel()
		cmd := exec.CommandContext(ctx, program, args...)
		cmd.Dir = dir
		cmd.Env = append(agents.Environment(), "RONDEL_HTTP_ADDR=unix://"+filepath.Join(filepath.Dir(c[0].Log), c[0].Name, "api.sock"))
		out, err := cmd.CombinedOutput()
		return string(out), err
	}
	follow := func(c cluster, commands []string) (out string) {
		for _, command := range commands {
			var err error
			if out, err = run(c, strings.Fields(command)[1:]...); err != nil {
				t.Fatalf("%s: %v: %s", command, err, out)
			}
		}
		return out
	}

	const number = 200
	created := make([]*api.Session, number)
	for i := range created {
		until(t, soon, "a session is created", func(ctx context.Context) (err error) {
			created[i], err = before[i%3].API.Sessions().Create(ctx, api.SessionCreate{
				TTL: api.Duration(time.Hour), Group: "shop", Principal: fmt.Sprint(i),
				Attributes: map[string]any{"n": i, "html": "<&>", "photo": api.Binary{Base64: []byte{0, byte(i)}, ContentType: "image/png"}},
			})
			return err
		})
	}
	loading, stop := context.WithCancel(t.Context())
	var load sync.WaitGroup
	load.Go(func() {
		for loading.Err() == nil { // some fail while a member is replaced
			if s, err := before[1].API.Sessions().Create(loading, api.SessionCreate{}); err == nil {
				_, _ = before[1].API.Sessions().Delete(loading, s.ID)
			}
		}
	})
	before[2].kill(t)
	out := follow(before, blocks[1])
	stop()
	load.Wait()
	t.Log(out)

	if out, err := run(after, "session", "import", "sessions.jsonl"); err == nil || !strings.Contains(out, "line 2: another cluster has issued") || !strings.Contains(out, "0 sessions imported") {
		t.Errorf("ids of another cluster: %v, %s", err, out)
	}
	t.Log(follow(after, blocks[4]))
	// get returns nil if the session does not exist.
	get := func(member int, id string) (s *api.Session) {
		t.Helper()
		until(t, soon, "a read is answered", func(ctx context.Context) (err error) {
			if s, err = after[member].API.Sessions().Get(ctx, id); api.IsNotFound(err) {
				s, err = nil, nil
			}
			return err
		})
		return s
	}
	for i, want := range created {
		got := get(i%3, want.ID)
		if got == nil {
			t.Fatalf("session %d is not there", i)
		}
		if got.Expires.Before(want.Expires.Add(-time.Second)) {
			t.Errorf("session %d expires at %s, not at %s", i, got.Expires, want.Expires)
		}
		for _, s := range []*api.Session{got, want} {
			s.Version, s.Accessed, s.Expires, s.Owner, s.Replicas, s.Missing, s.ETag = 0, time.Time{}, time.Time{}, "", nil, 0, ""
		}
		if !reflect.DeepEqual(got, want) {
			t.Errorf("session %d is\n%+v, and was\n%+v", i, got, want)
		}
	}

	until(t, soon, "a session is deleted", func(ctx context.Context) error {
		_, err := after[1].API.Sessions().Delete(ctx, created[0].ID)
		if api.IsNotFound(err) { // by a request whose response was late
			return nil
		}
		return err
	})
	if out, err := run(after, "session", "import", "sessions.jsonl"); err != nil || !strings.HasPrefix(out, "Imported 0 sessions; ") || !strings.HasSuffix(out, "; ended since the export: 1.\n") {
		t.Errorf("imported again: %v, %s", err, out)
	}
	if get(2, created[0].ID) != nil {
		t.Error("a deleted session came back")
	}
}
