package config

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
)

// expand lists the files that path stands for: itself, or the *.hcl and *.json
// of a directory in byte order of their names. Skipped are the entries of a
// directory that are not read.
func expand(path string) (files, skipped []string, err error) {
	info, err := os.Stat(path)
	if err != nil {
		return nil, nil, err
	}
	if !info.IsDir() {
		return []string{path}, nil, nil
	}
	entries, err := os.ReadDir(path) // sorted by name, bytewise
	if err != nil {
		return nil, nil, err
	}
	for _, entry := range entries {
		full := filepath.Join(path, entry.Name())
		if !isConfiguration(entry.Name()) || isSpecial(full) {
			skipped = append(skipped, full)
			continue
		}
		files = append(files, full)
	}
	return files, skipped, nil
}

func isConfiguration(name string) bool {
	ext := filepath.Ext(name)
	return !strings.HasPrefix(name, ".") && (ext == ".hcl" || ext == ".json")
}

func isDir(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.IsDir()
}

// isSpecial reports whether a path is a directory, or a pipe or device that reading might wait for.
func isSpecial(path string) bool {
	info, err := os.Stat(path)
	return err == nil && !info.Mode().IsRegular()
}

// pathOption matches the options that name files and directories.
var pathOption = regexp.MustCompile(`([._](file|dir|socket)|^bootstrap_config|access_log\.path)$`)

// completePath expands a leading ~ in the value of an option that is a path, and rejects what else
// only a shell understands.
func (l *loader) completePath(name, path string) (string, error) {
	if !strings.HasPrefix(path, "~") && !strings.HasPrefix(path, "$") || !pathOption.MatchString(name) {
		return path, nil
	}
	first, rest, _ := strings.Cut(path, "/")
	if _, err := os.Stat(path); err == nil { // it may hold the agent's data
		return "", fmt.Errorf("also exists below a directory named %q in the working directory: move it, and write the whole path", first)
	}
	if first != "~" || l.host.Home == "" {
		return "", fmt.Errorf("%s is not expanded here: write the whole path", first)
	}
	return filepath.Join(l.host.Home, rest), nil
}

// reason drops the path from a file error, since a Problem names it already.
func reason(err error) string {
	var pathErr *fs.PathError
	if errors.As(err, &pathErr) {
		return "cannot be read: " + pathErr.Err.Error()
	}
	return err.Error()
}
