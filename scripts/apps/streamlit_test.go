//go:build apps

package apps

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/rondel-project/rondel/internal/agents"
	"github.com/rondel-project/rondel/internal/needtest"
)

// Three users keep their clicks and uploads while all agents restart, one after the other.
func TestStreamlit(t *testing.T) {
	s := newMachines(t)
	s.startAgents(func(m *machine) string {
		file := filepath.Join(s.TempDir(), "app.hcl")
		s.check(os.WriteFile(file, fmt.Appendf(nil, `
			service "app" { port = %s }
			route "app" {
			  sticky { follow = "instance" }
			}`, port(m.App())), 0o600))
		return "-config-file=" + file
	})
	s.serve(func(m *machine) agents.Program {
		return agents.Program{Path: "python3", Env: []string{"PYTHONPATH=" + *installed + "/streamlit", "HOME=" + s.TempDir()}, Args: []string{
			"-m", "streamlit", "run", s.testdata("streamlit/app.py"), "--server.address=" + m.Addr, "--server.port=" + port(m.App()),
			"--server.headless=true", "--server.fileWatcherType=none", "--browser.gatherUsageStats=false", "--global.developmentMode=false",
		}}
	})
	args := []string{s.testdata("browser/streamlit.cjs")}
	for _, m := range s.machines {
		args = append(args, "http://"+m.Proxy())
	}
	browser := s.start(agents.Program{Path: "node", Args: args, Env: []string{
		"NODE_PATH=" + *installed + "/browser/node_modules", "CHROMIUM=" + needtest.Program(s, "chromium", "chromium"),
		"DATA=" + s.dir, fmt.Sprint("ROUNDS=", len(s.cluster)), "SCREENSHOTS=" + *installed + "/screenshots",
	}})
	done := func(round int) {
		s.await("the users", func() bool {
			alive := browser.Alive()
			_, err := os.Stat(fmt.Sprint(s.dir, "/done-", round))
			if err != nil && !alive {
				s.Fatalf("after %d restarts the browser has %s", round, browser.State())
			}
			return err == nil
		})
	}
	done(0)
	ctx, cancel := context.WithTimeout(s.Context(), 2*patience)
	defer cancel()
	for i, a := range s.cluster {
		s.check(a.Run.End(ctx, syscall.SIGTERM))
		a.Run = s.start(a.Program)
		s.check(s.cluster.AwaitHealthy(ctx))
		s.check(os.WriteFile(fmt.Sprint(s.dir, "/round-", i+1), nil, 0o600))
		done(i + 1)
	}
}
