//go:build unix

package agents

import (
	"errors"
	"os"
	"syscall"
)

// killGroup kills a process that [Program.Start] has started, and the workers in its process group.
func killGroup(p *os.Process) error {
	return errors.Join(syscall.Kill(-p.Pid, syscall.SIGKILL), p.Kill())
}
