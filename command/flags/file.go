package flags

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"github.com/rondel-project/rondel/api/textfile"
)

// Open opens an operand that names a file; a dash means stdin. It also returns the name for errors.
func (b *Base) Open(path string) (in io.ReadCloser, name string, err error) {
	if path == "-" {
		return io.NopCloser(b.In), "stdin", nil
	}
	f, err := os.Open(path)
	if err == nil {
		if info, _ := f.Stat(); info != nil && info.IsDir() {
			err = errors.Join(&fs.PathError{Op: "read", Path: path, Err: syscall.EISDIR}, f.Close())
		}
	}
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.EISDIR) {
		err = fmt.Errorf("%w; the argument must be a file, or a dash for stdin", err)
	}
	return f, path, err
}

// ReadText reads an operand that names a text file; a dash means stdin.
func (b *Base) ReadText(path string) (text []byte, name string, err error) {
	in, name, err := b.Open(path)
	if err != nil {
		return nil, name, err
	}
	defer in.Close()
	if text, err = textfile.Read(in); err != nil {
		return nil, name, fmt.Errorf("read %s: %w", name, err)
	}
	return text, name, nil
}

// ReadFile reads an operand that names a binary file of at most limit bytes; a dash means stdin.
func (b *Base) ReadFile(path string, limit int) (text []byte, name string, err error) {
	in, name, err := b.Open(path)
	if err != nil {
		return nil, name, err
	}
	defer in.Close()
	text, err = io.ReadAll(io.LimitReader(in, int64(limit)+1))
	if err != nil {
		return nil, name, fmt.Errorf("read %s: %w", name, err)
	}
	if len(text) > limit {
		return nil, name, fmt.Errorf("%s is larger than %d MiB, too large for such a file", name, limit>>20)
	}
	return text, name, nil
}

// WriteFile creates or replaces a file that only its owner can read; a dash means stdout. After an
// error, an older file of that name is as it was.
func (b *Base) WriteFile(path string, write func(io.Writer) error) error {
	if path == "-" {
		return write(b.Out)
	}
	if info, err := os.Stat(path); err == nil && !info.Mode().IsRegular() {
		return fmt.Errorf("%s is not a file; - writes to stdout", path)
	}
	f, err := os.CreateTemp(filepath.Dir(path), filepath.Base(path)+".*.tmp")
	if err != nil {
		return withPath(path, err)
	}
	if err = write(f); err == nil {
		err = f.Sync()
	}
	if err = cmp.Or(err, f.Close()); err == nil {
		err = os.Rename(f.Name(), path)
	}
	if err != nil {
		_ = os.Remove(f.Name())
	}
	return withPath(path, err)
}

// withPath replaces the name of a temporary file in an error by that of the file to write.
func withPath(path string, err error) error {
	var file *fs.PathError
	var files *os.LinkError
	switch {
	case errors.As(err, &file):
		err = file.Err
	case errors.As(err, &files):
		err = files.Err
	default:
		return err
	}
	return fmt.Errorf("write %s: %w", path, err)
}
