package main

import (
	"context"
	"fmt"
	"os/exec"
	"path/filepath"

	"github.com/rondel-project/rondel/internal/agents"
	"github.com/rondel-project/rondel/internal/lan"
)

// host is a machine of a site, with a directory for its files.
type host struct {
	*lan.Host
	dir       string
	processes []*agents.Process
}

func (h *host) program(command []string) agents.Program {
	name := filepath.Base(command[0])
	return h.Program(agents.Program{Name: name, Path: command[0], Args: command[1:], Log: filepath.Join(h.dir, name+".log")})
}

func (h *host) start(command ...string) (*agents.Process, error) {
	p, err := h.program(command).Start()
	if err == nil {
		h.processes = append(h.processes, p)
	}
	return p, err
}

// run runs a command to its end.
func (h *host) run(ctx context.Context, command ...string) error {
	p := h.program(command)
	cmd := exec.CommandContext(ctx, p.Path, p.Args...)
	cmd.Env = agents.Environment()
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%q at %s: %w: %s", command, h.Addr, err, out)
	}
	return nil
}

func (h *host) close() {
	for _, p := range h.processes {
		_ = p.Kill() // it may have exited
		<-p.Ended()
	}
}
