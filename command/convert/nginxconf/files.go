package nginxconf

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/api/textfile"
)

// Files are where included files come from.
type Files interface {
	// Read returns a file's text. The error for a missing one is fs.ErrNotExist.
	Read(name string) ([]byte, error)
	// Glob returns the names that match a pattern, sorted.
	Glob(pattern string) []string
}

// Disk are the files of this machine.
type Disk struct{}

// Read implements Files. It rejects pipes and devices, which might never end.
func (Disk) Read(name string) ([]byte, error) {
	info, err := os.Stat(name)
	if failure, ok := errors.AsType[*fs.PathError](err); ok {
		return nil, fmt.Errorf("cannot read %s: %w", name, failure.Err)
	}
	if !info.Mode().IsRegular() {
		return nil, fmt.Errorf("%s is a directory, a pipe or a device, not a file", name)
	}
	text, err := textfile.ReadFile(name)
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", name, err)
	}
	return text, nil
}

// Glob implements Files.
func (Disk) Glob(pattern string) []string {
	if _, err := os.ReadDir(filepath.Dir(pattern)); err != nil && !os.IsNotExist(err) {
		return []string{pattern} // it may have guards, so reading has to fail
	}
	names, _ := filepath.Glob(widened(pattern)) // it is well formed
	return matching(pattern, names)
}

func matching(pattern string, names []string) []string {
	matches := matcher(pattern)
	slices.Sort(names)
	return slices.DeleteFunc(names, func(name string) bool { return !matches(name) })
}

// dump are the files in the output of nginx -T.
type dump struct {
	main  string
	texts map[string]string
}

var (
	dumpMessage = regexp.MustCompile(`(?m)^(nginx: |\d{4}/\d\d/\d\d [\d:]+ \[\w+\] ).*\n?`)
	dumpHeading = regexp.MustCompile(`(?m)^# configuration file (.+):\n`)
)

// splitDump returns nil unless the text is the output of nginx -T.
func splitDump(text string) *dump {
	text = strings.TrimLeft(dumpMessage.ReplaceAllString(text, ""), "\n")
	headings := dumpHeading.FindAllStringSubmatchIndex(text, -1)
	if len(headings) == 0 || headings[0][0] != 0 {
		return nil
	}
	d := &dump{texts: map[string]string{}}
	for i, h := range headings {
		name, end := filepath.Clean(text[h[2]:h[3]]), len(text)
		if i+1 < len(headings) {
			end = headings[i+1][0]
		}
		if d.texts[name] += text[h[1]:end]; i == 0 {
			d.main = name
		}
	}
	return d
}

func (d *dump) Read(name string) ([]byte, error) {
	text, ok := d.texts[filepath.Clean(name)]
	if !ok {
		return nil, os.ErrNotExist
	}
	return []byte(text), nil
}

func (d *dump) Glob(pattern string) []string {
	return matching(pattern, slices.Collect(maps.Keys(d.texts)))
}
