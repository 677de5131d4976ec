//go:build unix && !linux

package agents

import "syscall"

// attributes separates processes from a terminal's signals, because this process ends
// them.
func attributes(syscall.Signal) *syscall.SysProcAttr { return &syscall.SysProcAttr{Setpgid: true} }
