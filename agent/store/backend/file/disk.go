package file

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/rondel-project/rondel/agent/internal/wholefile"
)

// disk is the directory of a store. All paths are relative to it. Its errors do not contain
// paths, since these contain session ids.
type disk struct {
	path     string
	user     uint32                                           // the owner of what the agent creates; a server may have changed it
	anyOwner bool                                             // files may belong to any user
	around   func(name, path string, call func() error) error // for tests: delays and repeats calls, or lets them fail
}

func (d *disk) call(name, path string, f func(path string) error) error {
	full := d.path + "/" // follows a link to the directory; for "/." an NFS client would not ask the server
	if path != "." {
		full += path
	}
	call := func() error { return f(full) }
	var err error
	if d.around != nil {
		err = d.around(name, path, call)
	} else {
		err = call()
	}
	var inPath *fs.PathError
	var inLink *os.LinkError
	switch {
	case errors.As(err, &inPath):
		err = inPath.Err
	case errors.As(err, &inLink):
		err = inLink.Err
	}
	switch {
	case err == nil:
		return nil
	case path == ".":
		return fmt.Errorf("%s: %w", d.path, err)
	}
	return fmt.Errorf("%s a file in %s: %w", name, d.path, err)
}

// absent reports whether a call failed because the file has another name by now, or none.
func absent(err error) bool { return errors.Is(err, fs.ErrNotExist) || errors.Is(err, unix.ESTALE) }

// full reports whether a call failed for a lack of room, and has certainly changed nothing.
func full(err error) bool { return errors.Is(err, unix.ENOSPC) || errors.Is(err, unix.EDQUOT) }

func (d *disk) rename(from, to string) error {
	return d.call("rename", from, func(path string) error { return unix.Rename(path, filepath.Join(d.path, to)) })
}

func (d *disk) remove(path string) error { return d.call("remove", path, os.Remove) }

// write creates a file that is on the disk when it returns, and fails if there is one. It returns
// the owner of the file.
func (d *disk) write(path string, content []byte) (owner uint32, err error) {
	err = d.call("write", path, func(path string) error {
		f, err := os.OpenFile(path, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
		if err != nil {
			return err
		}
		var info unix.Stat_t
		err = unix.Fstat(int(f.Fd()), &info)
		owner = info.Uid
		if err == nil {
			_, err = f.Write(content)
		}
		if err = errors.Join(err, f.Sync(), f.Close()); err != nil {
			return errors.Join(err, os.Remove(path))
		}
		return nil
	})
	return owner, err
}

// read returns the first bytes of a file. Of a link, a pipe or a device it reads nothing: that is
// errDamaged.
func (d *disk) read(path string, limit int64) (b []byte, err error) {
	err = d.call("read", path, func(path string) error {
		f, err := os.OpenFile(path, unix.O_NOFOLLOW|unix.O_NONBLOCK, 0)
		if errors.Is(err, unix.ELOOP) || errors.Is(err, unix.ENXIO) {
			return fmt.Errorf("%w: it is a link or a socket", errDamaged)
		}
		if err != nil {
			return err
		}
		defer f.Close()
		info, err := f.Stat()
		if err != nil {
			return err
		}
		if !info.Mode().IsRegular() {
			return fmt.Errorf("%w: it is a directory, a pipe or a device", errDamaged)
		}
		b, err = io.ReadAll(io.LimitReader(f, limit))
		return err
	})
	return b, err
}

// age returns how long ago a file was written.
func (d *disk) age(path string) (age time.Duration, err error) {
	err = d.call("read", path, func(path string) error {
		info, err := os.Lstat(path)
		if err == nil {
			age = time.Since(info.ModTime())
		}
		return err
	})
	return age, err
}

// check makes sure that only the agent's user can open a folder.
func (d *disk) check(folder string) error { return d.call("open", folder, d.private) }

func (d *disk) private(path string) error {
	info, err := os.Lstat(path)
	path = filepath.Clean(path)
	if err == nil && !info.IsDir() || errors.Is(err, unix.ENOTDIR) {
		return fmt.Errorf("%s: %w", path, unix.ENOTDIR)
	}
	if err != nil {
		return err
	}
	owner := info.Sys().(*syscall.Stat_t).Uid
	switch {
	case owner != d.user && !d.anyOwner:
		return fmt.Errorf("%s belongs to user %d, and the agent is user %d: remove it, or change its owner if you trust what it contains", path, owner, d.user)
	case info.Mode().Perm()&0o077 == 0:
		return nil
	case path == filepath.Clean(d.path):
		return fmt.Errorf("other users may open it: run `chmod 700 %s`", path)
	}
	return os.Chmod(path, 0o700)
}

func (d *disk) mkdir(folder string) error {
	return d.call("create", folder, func(path string) error { return os.Mkdir(path, 0o700) })
}

// refresh opens a folder. An NFS client then asks the server whether the folder has changed. Otherwise
// it remembers for up to a minute which files were missing there.
func (d *disk) refresh(folder string) error {
	return d.call("refresh", folder, func(path string) error {
		f, err := os.Open(path)
		if err != nil {
			return err
		}
		return f.Close()
	})
}

func (d *disk) sync(folder string) error {
	return d.call("sync", folder, wholefile.SyncDir)
}

// buffers are for names returns: one call of the kernel that has room for all of them sees the
// directory at one moment.
var buffers = sync.Pool{New: func() any { return new([64 << 10]byte) }}

// names returns the names in a folder.
func (d *disk) names(folder string) (names []string, err error) {
	err = d.call("list", folder, func(path string) error {
		if err := d.private(path); err != nil {
			return err
		}
		f, err := os.OpenFile(path, unix.O_DIRECTORY|unix.O_NOFOLLOW, 0)
		if err != nil {
			return err
		}
		defer f.Close()
		buf := buffers.Get().(*[64 << 10]byte)
		defer buffers.Put(buf)
		for {
			n, err := unix.ReadDirent(int(f.Fd()), buf[:])
			if errors.Is(err, unix.EINTR) {
				continue
			}
			if err != nil || n <= 0 {
				return err
			}
			_, _, names = unix.ParseDirent(buf[:n], -1, names)
		}
	})
	return names, err
}
