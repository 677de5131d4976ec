package files

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"sync/atomic"
	"syscall"

	"github.com/rondel-project/rondel/agent/internal/private"
)

var (
	// ErrMissing means that there is no file of a name that may be served.
	ErrMissing = errors.New("there is no such file")
	// ErrDirectory means that the name is that of a directory with an index.html.
	ErrDirectory = errors.New("this is a directory")
)

// Disk opens the files of this machine. The zero value is ready for use by many goroutines.
type Disk struct {
	memory  memory
	private atomic.Pointer[private.Files]
}

// SetPrivate sets the files that are never opened.
func (d *Disk) SetPrivate(all *private.Files) { d.private.Store(all) }

// Open opens a file below root, or the copy beside it in the first of the codings that has one
// which the client may have. Links are resolved for each call, also those in root.
func (d *Disk) Open(root, name string, codings []Coding, rules Rules) (*File, error) {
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
	all := d.private.Load()
	for _, coding := range codings {
		k := key{root, name, coding, all}
		if v, err := stat(root + k.file()); err == nil {
			if f, err := d.open(k, v, rules); err == nil {
				return f, nil
			}
		}
	}
	return d.open(key{root, name, "", all}, v, rules)
}

// open opens a file that had the version v a moment ago.
func (d *Disk) open(k key, v version, rules Rules) (*File, error) {
	known := d.memory.get(k, v)
	if known == nil {
		known = d.memory.borrow(k, v)
	}
	if known != nil {
		if err := permit(known.place, rules); err != nil {
			known.Release()
			return nil, err
		}
		return known, nil
	}
	file, place, err := openBelow(k.root, k.file())
	if err != nil {
		return nil, orMissing(err)
	}
	info, err := file.Stat()
	if err != nil || !info.Mode().IsRegular() {
		return nil, errors.Join(ErrMissing, err, file.Close())
	}
	place.isPrivate = isPrivate(k.private, place.Path, info)
	if err := permit(place, rules); err != nil {
		return nil, errors.Join(err, file.Close())
	}
	f := newFile(k.name, place, Info{Size: info.Size(), Modified: info.ModTime().UnixNano(), Coding: k.coding})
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

// orMissing returns ErrMissing for errors that any client can cause by a name.
func orMissing(err error) error {
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR) || errors.Is(err, syscall.ENAMETOOLONG) {
		return ErrMissing
	}
	return err
}

// maxPage is the size of the largest error page.
const maxPage = 1 << 20

// ReadPage returns the content of an error page. A link may lead anywhere, and directories may have
// any name.
func (d *Disk) ReadPage(path string, rules Rules) ([]byte, error) {
	resolved, err := resolve(path)
	if err != nil {
		return nil, err
	}
	dir, name := filepath.Split(resolved)
	if !isPublic("/"+name) || !isPublic("/"+filepath.Base(path)) {
		return nil, errors.New("dot files and PHP source are never served")
	}
	f, err := d.Open(dir, "/"+name, nil, rules)
	if err != nil {
		return nil, err
	}
	defer f.Release()
	if f.Size > maxPage {
		return nil, errors.New("it is larger than 1 MiB")
	}
	return io.ReadAll(io.LimitReader(f.reader(), f.Size))
}
