package e2e

import (
	"context"
	"fmt"
	"net/http"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/rondel-project/rondel/api"
	"github.com/rondel-project/rondel/internal/agents"
	"github.com/rondel-project/rondel/internal/needtest"
	"github.com/rondel-project/rondel/internal/programtest"
)

// The example that reports its load gets no new clients while it is busy, none at all while
// it is stopped by a signal, and returns by itself.
func TestExampleWorker_isBalancedByItsOwnLoad(t *testing.T) {
	t.Parallel()
	needtest.Language(t, "python")
	programtest.Uses(t, "../../examples/python")
	dir := t.TempDir()
	agent := newNode(t, "m1", freePlaces(t, 1)[0])
	agent.Args = append([]string{"agent", "-bootstrap-expect=1", "-data-dir=" + dir, withConfig(t, "route \"worker\" {\n  balance = \"least_load\"\n}\n")}, agent.Place.Flags()...)
	t.Cleanup(agent.Close)
	agent.start(t)
	token := ""
	until(t, soon, "there is a token", func(ctx context.Context) error {
		socket, err := api.NewClient(api.Config{Address: "unix://" + filepath.Join(dir, "api.sock")})
		if err != nil {
			return err
		}
		defer socket.Close()
		created, err := socket.Operator().CreateToken(ctx, api.TokenCreate{Role: "service"})
		if err == nil {
			token = created.Token
		}
		return err
	})
	var workers []*node
	ports := map[*node]int{}
	for i := range 2 {
		n := newNode(t, fmt.Sprintf("worker%d", i), agents.Place{})
		n.Path, n.Dir = "python3", "../../examples/python"
		ports[n] = freePort(t)
		n.Args, n.Env = []string{"worker.py", fmt.Sprint(ports[n])}, []string{"RONDEL_HTTP_ADDR=" + agent.Place.HTTP(), "RONDEL_HTTP_TOKEN=" + token}
		t.Cleanup(n.Close)
		n.start(t)
		workers = append(workers, n)
	}
	// serves waits until new clients reach exactly these workers.
	serves := func(what string, want ...*node) {
		t.Helper()
		until(t, soon, what, func(ctx context.Context) error {
			got := map[string]bool{}
			for range 10 {
				ctx, cancel := context.WithTimeout(ctx, 3*time.Second) // a stopped worker does not respond
				resp, err := get(ctx, agent.Place.Proxy(), "/")
				cancel()
				if err != nil {
					return err
				}
				got[resp.Header.Get("Worker")] = true
			}
			for _, n := range want {
				if !got[fmt.Sprintf("worker:%d", ports[n])] || len(got) != len(want) {
					return fmt.Errorf("clients come to %v", got)
				}
			}
			return nil
		})
	}
	serves("both are idle", workers...)
	busy, done := context.WithCancel(t.Context())
	defer done()
	for range 4 {
		go get(busy, fmt.Sprintf("127.0.0.1:%d", ports[workers[0]]), "/100")
	}
	serves("one is busy", workers[1])
	if err := workers[1].Run.Signal(syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	serves("the other stands still", workers[0])
	if err := workers[1].Run.Signal(syscall.SIGCONT); err != nil {
		t.Fatal(err)
	}
	serves("it continues", workers[1])
}

func get(ctx context.Context, addr, path string) (*http.Response, error) {
	req, err := http.NewRequestWithContext(ctx, "GET", "http://"+addr+path, nil)
	if err != nil {
		return nil, err
	}
	resp, err := http.DefaultTransport.RoundTrip(req)
	if err == nil {
		resp.Body.Close()
	}
	return resp, err
}
