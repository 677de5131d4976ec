//go:build !unix

package agents

import (
	"os"
	"syscall"
)

func attributes(syscall.Signal) *syscall.SysProcAttr { return nil }

func killGroup(p *os.Process) error { return p.Kill() }
