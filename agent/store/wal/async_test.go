package wal

import (
	"bytes"
	"io/fs"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	walfs "github.com/hashicorp/raft-wal/fs"
)

func (r *run) waitAsync() {
	r.t.Helper()
	r.mu.Lock()
	r.asyncs = 0
	r.mu.Unlock()
	r.store.SetAsync(true)
	r.until("async", func() bool { r.mu.Lock(); defer r.mu.Unlock(); return r.asyncs > 0 && r.store.State().Whole })
}

// eachFile calls f with the files below a directory. The store may delete them meanwhile.
func eachFile(dir string, f func(path string, mode fs.FileMode, content []byte)) {
	_ = filepath.Walk(dir, func(path string, info fs.FileInfo, err error) error {
		if content, readErr := os.ReadFile(path); err == nil && readErr == nil {
			f(path, info.Mode(), content)
		}
		return nil
	})
}

func TestAsync_continuesAfterAKillAndAStop(t *testing.T) {
	t.Parallel()
	o := options(t.TempDir())
	r := start(t, o)
	r.waitAsync()
	r.write(1, 7)
	eachFile(o.Dir, func(path string, mode fs.FileMode, _ []byte) {
		if mode.Perm()&0o077 != 0 {
			t.Errorf("%s has the mode %v", path, mode)
		}
	})

	killed := start(t, options(copyOf(t, o.Dir)))
	if got := killed.report; !got.IsAsync || got.ID != (ID{}) {
		t.Errorf("after a kill: %+v", got)
	}
	killed.want(1, 7)
	if killed.write(2, 8); killed.dumped() > 0 {
		t.Error("the log was written again, so a second crash could have lost more")
	}

	r.put(1, 9)
	r.stop()
	stopped := start(t, o)
	if got := stopped.report; !got.IsAsync {
		t.Errorf("after a stop: %+v", got)
	}
	stopped.want(1, 9)
}

func TestAsync_getsAnotherIDWhenWritesWaitAgain(t *testing.T) {
	t.Parallel()
	o := options(t.TempDir())
	r := start(t, o)
	first := r.waitWhole()
	r.waitAsync()
	r.put(1, 7)
	r.store.SetAsync(false)
	r.until("another id", func() bool { id, _ := r.whole(); return id != ID{} && id == r.store.State().ID })
	id, _ := r.whole()
	killed := start(t, options(copyOf(t, o.Dir)))
	if id == first || killed.report.ID != id {
		t.Errorf("the id was %x, is %x, and is loaded as %x", first, id, killed.report.ID)
	}
	killed.want(1, 7)
}

func TestAsync_isDeletedWhenItFails(t *testing.T) {
	t.Parallel()
	o, disk := options(t.TempDir()), &fullDisk{VFS: walfs.New()}
	o.VFS = disk
	r := start(t, o)
	r.waitAsync()
	r.write(1, 7)
	disk.full.Store(true)
	r.put(1, 8)
	r.until("deleted", func() bool { name, _, _ := r.store.current(); return name == "" })
	if !r.store.State().HasFailed || r.doubted() {
		t.Errorf("the store is %+v, and writes wait for it: %v", r.store.State(), r.doubted())
	}
	disk.full.Store(false)
	r.until("whole", func() bool { return r.store.State().Whole })
	start(t, options(copyOf(t, o.Dir))).want(1, 8)
}

func TestAsync_forgetsOldRecordsWithinADay(t *testing.T) {
	t.Parallel()
	var behind atomic.Int64
	behind.Store(int64(12 * time.Hour))
	o := options(t.TempDir())
	o.Now = func() time.Time { return time.Now().Add(-time.Duration(behind.Load())) }
	r := start(t, o)
	r.waitAsync()
	r.write(1, 0xa7)
	r.write(1, 9)
	hasOld := func() (found bool) {
		eachFile(o.Dir, func(_ string, _ fs.FileMode, content []byte) {
			found = found || bytes.Contains(content, bytes.Repeat([]byte{0xa7}, padding))
		})
		return found
	}
	if !hasOld() {
		t.Fatal("the test does not find the record")
	}
	behind.Store(0)
	r.until("forgotten", func() bool { return !hasOld() })
	r.stop()
	start(t, o).want(1, 9)
}
