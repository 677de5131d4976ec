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
