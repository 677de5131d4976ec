package format1

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/rondel-project/rondel/agent/internal/entrylog"
	"github.com/rondel-project/rondel/agent/internal/wholefile"
	"github.com/rondel-project/rondel/agent/mesh/member"
)

const (
	raftDir        = "raft"
	sessionsDir    = "sessions"
	originalPrefix = "format-1."
)

// Convert converts the data directory of member id if it has format 1, and reports whether it
// did. After an error the directory has format 1.
func Convert(dir string, id member.ID) (converted bool, err error) {
	if err := Undo(dir); err != nil {
		return false, fmt.Errorf("undo an interrupted migration: %w", err)
	}
	raftLog := filepath.Join(dir, raftDir, "log")
	if old, err := isOldRaftLog(raftLog); err != nil || !old {
		return false, err
	}
	err = replace(raftLog, convertRaftLog)
	if err == nil {
		err = convertSessions(filepath.Join(dir, sessionsDir), id)
	}
	if err == nil {
		err = replace(filepath.Join(dir, "services.json"), convertServices)
	}
	if err != nil {
		return false, errors.Join(err, Undo(dir))
	}
	return true, nil
}

// replace renames path, if it exists, and has convert write it again.
func replace(path string, convert func(from, to string) error) error {
	dir := filepath.Dir(path)
	original := filepath.Join(dir, originalPrefix+filepath.Base(path))
	if err := os.Rename(path, original); errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	if err := wholefile.SyncDir(dir); err != nil {
		return err
	}
	if err := convert(original, path); err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	return wholefile.SyncDir(dir)
}

// Undo puts the originals back in place of what Convert has written.
func Undo(dir string) error {
	err := eachOriginal(dir, func(original, converted string) error {
		if err := os.RemoveAll(converted); err != nil {
			return err
		}
		if err := os.Rename(original, converted); err != nil {
			return err
		}
		return wholefile.SyncDir(filepath.Dir(converted))
	})
	end := filepath.Join(dir, raftDir, "log", entrylog.EndFile)
	if info, statErr := os.Stat(end); err == nil && statErr == nil && info.Size() == 0 { // reading the log has created it
		return os.Remove(end)
	}
	return err
}

// RemoveOriginals deletes the originals. The caller has recorded the new format before, and never
// calls Convert or Undo afterwards.
func RemoveOriginals(dir string) error {
	return eachOriginal(dir, func(original, _ string) error { return os.RemoveAll(original) })
}

func eachOriginal(dir string, f func(original, converted string) error) error {
	for _, folder := range []string{dir, filepath.Join(dir, sessionsDir), filepath.Join(dir, raftDir)} {
		list, err := os.ReadDir(folder)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		for _, file := range list {
			if name, ok := strings.CutPrefix(file.Name(), originalPrefix); ok {
				if err := f(filepath.Join(folder, file.Name()), filepath.Join(folder, name)); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return !errors.Is(err, fs.ErrNotExist)
}
