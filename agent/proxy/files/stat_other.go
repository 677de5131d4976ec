//go:build !linux

package files

import (
	"io/fs"
	"os"
)

// version says nothing on these systems, so files are read for every request.
type version struct{}

// stat checks that path is a regular file.
func stat(path string) (version, error) {
	switch info, err := os.Stat(path); {
	case err != nil:
		return version{}, orMissing(err)
	case info.IsDir():
		return version{}, ErrDirectory
	case !info.Mode().IsRegular():
		return version{}, ErrMissing
	}
	return version{}, nil
}

func (version) describes(fs.FileInfo) bool { return false }
