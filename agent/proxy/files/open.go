package files

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/rondel-project/rondel/agent/internal/dentry"
	"github.com/rondel-project/rondel/agent/internal/private"
	"github.com/rondel-project/rondel/agent/proxy/route"
)

// openBelow opens a file that is inside root, and says where it is, whatever happens to links meanwhile.
func openBelow(root, name string) (*os.File, Place, error) {
	realRoot, err := resolve(root)
	if err != nil {
		return nil, Place{}, err
	}
	realRoot = strings.TrimSuffix(realRoot, "/")
	path, err := resolve(realRoot + name)
	if err != nil {
		return nil, Place{}, err
	}
	if !strings.HasPrefix(path, realRoot+"/") {
		return nil, Place{}, fmt.Errorf("%s: %w", name, ErrLink)
	}
	place := Place{Name: name, Real: path[len(realRoot):], Path: path}
	segments := strings.Split(place.Real[1:], "/") // one by one, because os.Root would follow a new link
	fd, err := openAt(unix.AT_FDCWD, realRoot+"/"+segments[0])
	for i := 1; err == nil && i < len(segments); i++ {
		dir := fd
		fd, err = openAt(dir, segments[i])
		_ = unix.Close(dir) // it was only read
	}
	if err != nil {
		return nil, Place{}, &fs.PathError{Op: "open", Path: path, Err: err}
	}
	return os.NewFile(uintptr(fd), path), place, nil
}

// openAt opens a name that is no link.
func openAt(dir int, name string) (int, error) {
	for {
		fd, err := unix.Openat(dir, name, unix.O_NOFOLLOW|unix.O_RDONLY|unix.O_CLOEXEC|unix.O_NONBLOCK, 0) // a FIFO would block otherwise
		if !errors.Is(err, unix.EINTR) {
			return fd, err
		}
	}
}

// resolve returns a path without its links.
func resolve(path string) (string, error) {
	if resolved, known := dentry.Resolve(path); known && !strings.Contains(path, "..") {
		return resolved, nil
	}
	return filepath.EvalSymlinks(path)
}

// isPrivate reports whether an open file is private, or a copy beside a private one.
func isPrivate(all *private.Files, path string, info fs.FileInfo) bool {
	for original := range route.Originals(path) {
		if info, err := os.Stat(original); err == nil && all.Has(original, info) {
			return true
		}
	}
	return all.Has(path, info)
}
