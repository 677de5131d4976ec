package secret

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/rondel-project/rondel/agent/internal/wholefile"
	"github.com/rondel-project/rondel/api/textfile"
)

// UserFile is the name of the secret in UserDir.
const UserFile = "secret"

// UserDir returns the directory in which the agents and commands of this user
// find each other's files.
func UserDir() (string, error) {
	dir, err := os.UserConfigDir()
	if err != nil {
		return "", fmt.Errorf("find the directory for the secret of agents on this machine: %w", err)
	}
	return filepath.Join(dir, "rondel"), nil
}

// ReadFile reads a file with one secret per line, in the form of Text or of Line. It
// ignores empty lines and those that begin with #.
func ReadFile(path string) ([]Secret, error) {
	text, err := textfile.ReadFile(path)
	if err != nil {
		return nil, fmt.Errorf("read the secret: %w", err)
	}
	var all []Secret
	for line := range strings.Lines(string(text)) {
		line = strings.TrimSpace(line)
		if line == "" || line[0] == '#' {
			continue
		}
		s, err := Parse(line)
		if err != nil {
			return nil, fmt.Errorf("a secret in %s %w", path, err)
		}
		all = append(all, s)
	}
	if len(all) == 0 {
		return nil, fmt.Errorf("there is no secret in %s; `rondel keygen` prints one", path)
	}
	return all, nil
}

// OfUser returns the secret in dir, and creates it if there is none. Agents that start at
// the same moment get the same one.
func OfUser(dir string) (Secret, error) {
	path := filepath.Join(dir, UserFile)
	if all, err := ReadFile(path); err == nil {
		return all[0], nil
	} else if !errors.Is(err, fs.ErrNotExist) {
		return Secret{}, err
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return Secret{}, fmt.Errorf("create the directory of the secret: %w", err)
	}
	if err := wholefile.Create(path, []byte(New().Text()+"\n")); err != nil && !errors.Is(err, fs.ErrExist) {
		return Secret{}, fmt.Errorf("create the secret: %w", err)
	}
	all, err := ReadFile(path)
	if err != nil {
		return Secret{}, err
	}
	return all[0], nil
}
