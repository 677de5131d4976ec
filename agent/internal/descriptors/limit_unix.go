//go:build unix

package descriptors

import (
	"syscall"

	"golang.org/x/sys/unix"
)

// limit returns the maximum number of descriptors of this process. Go has raised it to the
// highest allowed value.
func limit() int {
	var r syscall.Rlimit
	if syscall.Getrlimit(syscall.RLIMIT_NOFILE, &r) != nil {
		return 0
	}
	return int(min(uint64(r.Cur), most))
}

// lowestFree returns the number of the next descriptor, by copying an open one. That of a connection just accepted says
// nothing if the one before it has moved to an event loop, and has left its first number free.
func lowestFree(open int) int {
	fd, err := unix.FcntlInt(uintptr(open), unix.F_DUPFD_CLOEXEC, 0)
	if err != nil {
		return most
	}
	unix.Close(fd)
	return fd
}
