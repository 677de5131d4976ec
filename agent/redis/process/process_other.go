//go:build !unix

package process

import (
	"runtime"
	"time"
)

// System returns the name of the operating system.
func System() string { return runtime.GOOS }

// CPUTime reports that the CPU time is not known.
func CPUTime() (system, user time.Duration, ok bool) { return 0, 0, false }
