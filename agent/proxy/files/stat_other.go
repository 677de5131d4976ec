//go:build !linux

package files

import (
	"io/fs"
	"os"
)

// version may miss a change on these systems, so files are read for every request.
type version struct{ modified int64 }

func (v version) isNewerThan(o version) bool { return v.modified > o.modified }

// stat checks that path is a regular file.
func stat(path string) (version, error) {
	switch info, err := os.Stat(path); {
	case err != nil:
		return version{}, orMissing(err)
	case info.IsDir():
		return version{}, ErrDirectory
	case !info.Mode().IsRegular():
		return version{}, ErrMissing
	default:
		return version{info.ModTime().UnixNano()}, nil
	}
}

func (version) describes(fs.FileInfo) bool { return false }
