package wal

import (
	"errors"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft-wal/fs"
	"github.com/hashicorp/raft-wal/types"
)

// files is the file system for the log. It decides when a sync reaches the disk. It
// remembers the position of the last read, to report damage with its place, and why a file
// could not be created, since the library does not return that.
type files struct {
	types.VFS
	lazy atomic.Bool // syncs of the log do nothing until sync

	mu    sync.Mutex // guards the following
	dirty map[types.WritableFile]bool
	name  string // of the last file that was read
	at    int64  // the position in it
	fault error  // why the last file could not be created
}

func newFiles(under types.VFS, lazy bool) *files {
	if under == nil {
		under = fs.New()
	}
	f := &files{VFS: under, dirty: map[types.WritableFile]bool{}}
	f.lazy.Store(lazy)
	return f
}

// sync syncs the files whose syncs were delayed.
func (f *files) sync() error {
	f.mu.Lock()
	todo := f.dirty
	f.dirty = map[types.WritableFile]bool{}
	f.mu.Unlock()
	for w := range todo {
		if err := w.Sync(); err != nil {
			return err
		}
	}
	return nil
}

// read returns the position of the last read.
func (f *files) read() (name string, at int64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.name, f.at
}

func (f *files) record(name string, at int64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.name, f.at = name, at
}

// explain returns the reason for a failed write if err only says that the present file is
// full: the library creates the next one in the background.
func (f *files) explain(err error) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if errors.Is(err, types.ErrSealed) && f.fault != nil {
		return f.fault
	}
	return err
}

// libraryLog drops messages about errors that the next write returns.
type libraryLog struct{ hclog.Logger }

// Error implements hclog.Logger.
func (l libraryLog) Error(msg string, args ...any) {
	if msg == "rotate error" {
		l.Debug(msg, args...)
		return
	}
	l.Logger.Error(msg, args...)
}

// Create implements types.VFS.
func (f *files) Create(dir, name string, size uint64) (types.WritableFile, error) {
	w, err := f.VFS.Create(dir, name, size)
	f.mu.Lock()
	f.fault = err
	f.mu.Unlock()
	if err != nil {
		return nil, err
	}
	_ = os.Chmod(filepath.Join(dir, name), 0o600) // some file systems have no modes
	return &writable{WritableFile: w, files: f, name: name}, nil
}

// OpenReader implements types.VFS.
func (f *files) OpenReader(dir, name string) (types.ReadableFile, error) {
	r, err := f.VFS.OpenReader(dir, name)
	if err != nil {
		return nil, err
	}
	return &readable{ReadableFile: r, files: f, name: name}, nil
}

// OpenWriter implements types.VFS.
func (f *files) OpenWriter(dir, name string) (types.WritableFile, error) {
	w, err := f.VFS.OpenWriter(dir, name)
	if err != nil {
		return nil, err
	}
	return &writable{WritableFile: w, files: f, name: name}, nil
}

type readable struct {
	types.ReadableFile
	files *files
	name  string
}

// ReadAt implements io.ReaderAt.
func (r *readable) ReadAt(b []byte, off int64) (int, error) {
	r.files.record(r.name, off)
	return r.ReadableFile.ReadAt(b, off)
}

type writable struct {
	types.WritableFile
	files *files
	name  string
}

// ReadAt implements io.ReaderAt.
func (w *writable) ReadAt(b []byte, off int64) (int, error) {
	w.files.record(w.name, off)
	return w.WritableFile.ReadAt(b, off)
}

// Sync implements types.WritableFile.
func (w *writable) Sync() error {
	if !w.files.lazy.Load() {
		return w.WritableFile.Sync()
	}
	w.files.mu.Lock()
	defer w.files.mu.Unlock()
	w.files.dirty[w.WritableFile] = true
	return nil
}

// Close implements io.Closer. A file that is closed is complete.
func (w *writable) Close() error {
	w.files.mu.Lock()
	dirty := w.files.dirty[w.WritableFile]
	delete(w.files.dirty, w.WritableFile)
	w.files.mu.Unlock()
	if dirty {
		if err := w.WritableFile.Sync(); err != nil {
			return err
		}
	}
	return w.WritableFile.Close()
}
