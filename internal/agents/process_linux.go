package agents

import "syscall"

// attributes separates processes from a terminal's signals, because this process ends
// them. If it is killed, the kernel sends them the last signal.
func attributes(last syscall.Signal) *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: true, Pdeathsig: last}
}
