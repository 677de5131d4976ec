package files

import (
	"errors"
	"io/fs"
	"syscall"
	"time"
)

// version differs after every change of a file, also one that keeps its size and its time of
// modification: no program can set the time of the last change.
type version struct {
	device, inode     uint64
	size              int64
	modified, changed syscall.Timespec
}

func versionOf(s *syscall.Stat_t) version {
	return version{uint64(s.Dev), s.Ino, s.Size, s.Mtim, s.Ctim}
}

// isNewerThan reports whether a file was modified after another, or has been replaced since, as by a
// rollback that keeps times.
func (v version) isNewerThan(o version) bool {
	return v.modified.Nano() > o.modified.Nano() || v.changed.Nano()-o.changed.Nano() > int64(time.Second)
}

// stat returns the version of a regular file.
func stat(path string) (version, error) {
	var s syscall.Stat_t
	err := syscall.Stat(path, &s)
	for errors.Is(err, syscall.EINTR) {
		err = syscall.Stat(path, &s)
	}
	switch kind := s.Mode & syscall.S_IFMT; {
	case err != nil:
		return version{}, orMissing(err)
	case kind == syscall.S_IFDIR:
		return version{}, ErrDirectory
	case kind != syscall.S_IFREG:
		return version{}, ErrMissing
	}
	return versionOf(&s), nil
}

// describes reports whether v is the version of an open file, and will differ after its next change.
func (v version) describes(info fs.FileInfo) bool {
	// Two changes within one tick of the file system's clock get the same time.
	const coarsestTick = 2 * time.Second
	s, ok := info.Sys().(*syscall.Stat_t)
	return ok && versionOf(s) == v && time.Since(time.Unix(v.changed.Unix())) > coarsestTick
}
