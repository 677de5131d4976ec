package harness

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"runtime"
	"syscall"
	"time"

	"github.com/rondel-project/rondel/internal/agents"
)

// Role is a job for which a benchmark starts its own binary again, such as an instance of an application.
type Role struct {
	Name string
	Run  func(args []string) error
}

// Program returns the process that has the role.
func (r Role) Program(args ...string) (agents.Program, error) {
	self, err := os.Executable()
	return agents.Program{Name: r.Name, Path: self, Args: append([]string{r.Name}, args...)}, err
}

// Main runs a benchmark, or the role that the first argument names. It exits with code 1 after an
// error. A benchmark declares further flags with package flag before it calls Main.
func Main(name string, run func(context.Context, Options) error, roles ...Role) {
	// No request may use a proxy.
	for _, name := range []string{"http_proxy", "HTTP_PROXY", "https_proxy", "HTTPS_PROXY", "all_proxy", "ALL_PROXY"} {
		_ = os.Unsetenv(name) // the names are valid
	}
	if err := dispatch(os.Args[1:], run, roles); err != nil {
		_, _ = fmt.Fprintf(os.Stderr, "%s: %v\n", name, err)
		os.Exit(1)
	}
}

func dispatch(args []string, run func(context.Context, Options) error, roles []Role) error {
	for _, role := range roles {
		if len(args) > 0 && args[0] == role.Name {
			return role.Run(args[1:])
		}
	}
	if runtime.GOOS != "linux" {
		return errors.New("the benchmarks read /proc: run them on Linux")
	}
	o, err := parse(flag.CommandLine, args)
	if err != nil {
		return err
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	return run(ctx, o)
}

// Sleep waits for a time, or until ctx ends.
func Sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(d):
		return nil
	}
}
