package dentry

import (
	"path/filepath"
	"strconv"
	"strings"
	"unsafe"

	"golang.org/x/sys/unix"
)

// All system calls are raw: the others wake the runtime's monitor, which costs more than they do.

const (
	resolveCached = 0x20 // RESOLVE_CACHED of openat2
	maxPath       = 512  // longer paths are not known
)

// open returns a descriptor that only stands for the path. EAGAIN means that it is not cached.
func open(path string, resolve uint64) (fd uintptr, errno unix.Errno) {
	var name [maxPath]byte
	if copy(name[:], path) == maxPath || !filepath.IsAbs(path) || strings.IndexByte(path, 0) >= 0 {
		return 0, unix.EAGAIN
	}
	how := unix.OpenHow{Flags: unix.O_PATH | unix.O_CLOEXEC, Resolve: resolveCached | resolve}
	fd, _, errno = unix.RawSyscall6(unix.SYS_OPENAT2, 0, uintptr(unsafe.Pointer(&name)), uintptr(unsafe.Pointer(&how)), unix.SizeofOpenHow, 0, 0)
	return fd, errno
}

func release(fd uintptr) { _, _, _ = unix.RawSyscall(unix.SYS_CLOSE, fd, 0, 0) }

func meansMissing(errno unix.Errno) bool { return errno == unix.ENOENT || errno == unix.ENOTDIR }

// IsMissing reports whether it is known that nothing has this path.
func IsMissing(path string) bool {
	fd, errno := open(path, 0)
	if errno == 0 {
		release(fd)
	}
	return meansMissing(errno)
}

// IsAbsent is IsMissing for a name below a directory, but it is false for a name that continues below a file. It does
// not allocate.
func IsAbsent[S string | []byte](dir string, name S) bool {
	var path [maxPath]byte
	if len(dir)+len(name) >= maxPath {
		return false
	}
	n := copy(path[:], dir)
	n += copy(path[n:], name)
	fd, errno := open(unsafe.String(&path[0], n), 0)
	if errno == 0 {
		release(fd)
	}
	return errno == unix.ENOENT
}

// IsRegular reports whether the path leads to a regular file.
func IsRegular(path string) (regular, known bool) {
	fd, errno := open(path, 0)
	if errno != 0 {
		return false, meansMissing(errno)
	}
	defer release(fd)
	s, errno := statx(fd, unix.STATX_TYPE)
	return s.Mode&unix.S_IFMT == unix.S_IFREG, errno == 0
}

// VersionOf returns the version of the file that a path leads to. It is zero if this process finds
// none. A path that continues below a file is not known.
func VersionOf(path string) (v Version, known bool) {
	fd, errno := open(path, 0)
	if errno != 0 {
		return Version{}, errno == unix.ENOENT || errno == unix.EACCES
	}
	defer release(fd)
	s, errno := statx(fd, unix.STATX_INO|unix.STATX_CTIME)
	return Version{unix.Mkdev(s.Dev_major, s.Dev_minor), s.Ino, s.Ctime.Sec*1e9 + int64(s.Ctime.Nsec)}, errno == 0
}

func statx(fd, mask uintptr) (s unix.Statx_t, errno unix.Errno) {
	var empty byte
	_, _, errno = unix.RawSyscall6(unix.SYS_STATX, fd, uintptr(unsafe.Pointer(&empty)), unix.AT_EMPTY_PATH|unix.AT_STATX_DONT_SYNC,
		mask, uintptr(unsafe.Pointer(&s)), 0)
	return s, errno
}

// Resolve returns an existing path without its links.
func Resolve(path string) (resolved string, known bool) {
	fd, errno := open(path, unix.RESOLVE_NO_SYMLINKS)
	if errno == 0 {
		release(fd)
		return filepath.Clean(path), true
	}
	if fd, errno = open(path, 0); errno != 0 {
		return "", false
	}
	defer release(fd)
	var target [maxPath]byte
	link := []byte("/proc/self/fd/" + strconv.Itoa(int(fd)) + "\x00")
	n, _, errno := unix.RawSyscall6(unix.SYS_READLINKAT, 0, uintptr(unsafe.Pointer(&link[0])), uintptr(unsafe.Pointer(&target)), maxPath, 0, 0)
	if errno != 0 || n == maxPath {
		return "", false
	}
	resolved = string(target[:n])
	return resolved, !strings.HasSuffix(resolved, " (deleted)")
}
