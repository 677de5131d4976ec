package diskroom

import (
	"errors"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// room is how many bytes must be free: enough for several tables.
const room = 512 << 10

// Check returns the system's error if the directory is read-only or nearly full.
func Check(dir string) error {
	if err := unix.Access(dir, unix.W_OK); errors.Is(err, unix.EROFS) {
		return err
	}
	var fs unix.Statfs_t
	if unix.Statfs(dir, &fs) == nil && float64(fs.Bavail)*float64(fs.Bsize) >= room && (fs.Files == 0 || fs.Ffree > 0) {
		return nil
	}
	// Root may use reserved blocks, and some file systems report no sizes: only a write tells.
	path := filepath.Join(dir, "write-test")
	err := os.WriteFile(path, make([]byte, room), 0o600)
	_ = os.Remove(path)       // it may not have been created
	return errors.Unwrap(err) // without the name of that file
}

// Sync writes a small file in the directory through to the disk, and removes it. It blocks while the disk hangs.
func Sync(dir string) error {
	path := filepath.Join(dir, "sync-test")
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	_, err = f.Write([]byte{0})
	return errors.Join(err, f.Sync(), f.Close(), os.Remove(path))
}

// fewInodes is the number of free inodes below which Free reports no space.
const fewInodes = 256

// Free returns how many bytes new files in the directory can take, if its file system tells.
func Free(dir string) (bytes int64, known bool) {
	var fs unix.Statfs_t
	if unix.Statfs(dir, &fs) != nil || fs.Blocks == 0 {
		return 0, false
	}
	if fs.Files > 0 && fs.Ffree < fewInodes {
		return 0, true
	}
	return int64(min(float64(fs.Bavail)*float64(fs.Bsize), 1<<60)), true
}
