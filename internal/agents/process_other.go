//go:build !unix

package agents

import "syscall"

func attributes(syscall.Signal) *syscall.SysProcAttr { return nil }
