package files

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
)

var (
	// ErrMissing means that there is no file of a name that may be served.
	ErrMissing = errors.New("there is no such file")
	// ErrDirectory means that the name is that of a directory with an index.html.
	ErrDirectory = errors.New("this is a directory")
	// ErrLink means that a symbolic link leads to a file that may not be served.
	ErrLink = errors.New("a symbolic link leads out of the root, or to a file that is never served")
)

// Disk opens the files of this machine. The zero value is ready for use by many goroutines.
type Disk struct{ memory memory }

// Open opens a file below root, or the copy beside it in the first of the codings that has one.
// Links are resolved for each call, also those in root.
func (d *Disk) Open(root, name string, codings []Coding) (*File, error) {
	if root == "" || !isPublic(name) {
		return nil, ErrMissing
	}
	v, err := stat(root + name)
	if errors.Is(err, ErrDirectory) {
		if _, err := stat(root + name + "/" + index); err != nil {
			return nil, ErrMissing
		}
	}
	if err != nil {
		return nil, err
	}
	for _, coding := range codings {
		k := key{root, name, coding}
		if v, err := stat(root + k.file()); err == nil {
			if f, err := d.open(k, v); err == nil {
				return f, nil
			}
		}
	}
	return d.open(key{root, name, ""}, v)
}

// open opens a file that had the version v a moment ago.
func (d *Disk) open(k key, v version) (*File, error) {
	if known := d.memory.get(k, v); known != nil {
		return known, nil
	}
	if known := d.memory.borrow(k, v); known != nil {
		return known, nil
	}
	file, err := openBelow(k.root, k.file())
	if err != nil {
		return nil, orMissing(err)
	}
	info, err := file.Stat()
	if err != nil || !info.Mode().IsRegular() {
		return nil, errors.Join(ErrMissing, err, file.Close())
	}
	f := newFile(k.name, Info{Size: info.Size(), Modified: info.ModTime().UnixNano(), Coding: k.coding})
	if f.Size > maxSmall {
		if f.content = file; v.describes(info) {
			f.reuse = func() bool { return d.memory.keepOpen(k, v, f) }
		}
		return f, nil
	}
	f.small = make([]byte, f.Size)
	_, err = io.ReadFull(file, f.small)
	if err = errors.Join(err, file.Close()); err != nil {
		return nil, fmt.Errorf("read %s: %w", file.Name(), err)
	}
	if v.describes(info) {
		d.memory.put(k, v, f)
	}
	return f, nil
}

// openBelow opens a file that is inside root, whatever happens to links meanwhile.
func openBelow(root, name string) (*os.File, error) {
	if hasLink(root, name) {
		var err error
		if root, name, err = resolve(root, name); err != nil {
			return nil, err
		}
	}
	dir, err := os.OpenRoot(root)
	if err != nil {
		return nil, err
	}
	defer func() { _ = dir.Close() }()
	return dir.OpenFile(name[1:], os.O_RDONLY|syscall.O_NONBLOCK, 0) // a FIFO would block otherwise
}

// hasLink reports whether a part of name may be a symbolic link.
func hasLink(root, name string) bool {
	for ; name != ""; name = name[:strings.LastIndexByte(name, '/')] {
		if info, err := os.Lstat(root + name); err != nil || info.Mode()&fs.ModeSymlink != 0 {
			return true
		}
	}
	return false
}

// resolve returns root and name without links. os.Root alone would follow a link to a dot file,
// and reject an absolute one that stays inside.
func resolve(root, name string) (realRoot, realName string, err error) {
	if realRoot, err = filepath.EvalSymlinks(root); err != nil {
		return "", "", err
	}
	target, err := filepath.EvalSymlinks(realRoot + name)
	if err != nil {
		return "", "", err
	}
	relative, err := filepath.Rel(realRoot, target)
	if realName = "/" + filepath.ToSlash(relative); err != nil || !isPublic(realName) {
		return "", "", fmt.Errorf("%s: %w", root+name, ErrLink)
	}
	return realRoot, realName, nil
}

// orMissing returns ErrMissing for errors that any client can cause by a name.
func orMissing(err error) error {
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR) || errors.Is(err, syscall.ENAMETOOLONG) {
		return ErrMissing
	}
	return err
}

// maxPage is the size of the largest error page.
const maxPage = 1 << 20

// ReadPage returns the content of an error page.
func ReadPage(path string) ([]byte, error) {
	if _, err := stat(path); err != nil {
		return nil, err
	}
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	var page bytes.Buffer
	if _, err = page.ReadFrom(io.LimitReader(file, maxPage+1)); page.Len() > maxPage {
		err = errors.New("it is larger than 1 MiB")
	}
	return page.Bytes(), errors.Join(err, file.Close())
}
