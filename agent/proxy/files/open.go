package files

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/rondel-project/rondel/agent/internal/dentry"
	"github.com/rondel-project/rondel/agent/internal/private"
	"github.com/rondel-project/rondel/agent/proxy/route"
)

// openBelow opens a file that is inside root or one of the linked directories. It says where the file is,
// whatever happens to links meanwhile.
func openBelow(root, name string, linked []string) (*os.File, Place, error) {
	base, place, err := follow(root, name, linked)
	if err != nil {
		return nil, Place{}, err
	}
	path := place.Path
	segments := strings.Split(path[len(base)+1:], "/") // one by one, because os.Root would follow a new link
	fd, err := openAt(unix.AT_FDCWD, base+"/"+segments[0])
	for i := 1; err == nil && i < len(segments); i++ {
		dir := fd
		fd, err = openAt(dir, segments[i])
		_ = unix.Close(dir) // it was only read
	}
	if err != nil {
		return nil, Place{}, &fs.PathError{Op: "open", Path: path, Err: err}
	}
	return os.NewFile(uintptr(fd), path), place, nil
}

// follow returns where a name leads, and the root or linked directory above that. With ErrLink there is none, and the
// Place is still valid.
func follow(root, name string, linked []string) (base string, place Place, err error) {
	realRoot, err := resolve(root)
	if err != nil {
		return "", Place{}, err
	}
	realRoot = strings.TrimSuffix(realRoot, "/")
	path, err := resolve(realRoot + name)
	if err != nil {
		return "", Place{}, err
	}
	if strings.HasPrefix(path, realRoot+"/") {
		return realRoot, Place{Name: name, Real: path[len(realRoot):], Path: path}, nil
	}
	if base, err = linkedAbove(path, linked); err != nil {
		base, err = strings.TrimSuffix(filepath.Dir(path), "/"), fmt.Errorf("%s: %w", name, err)
	}
	return base, Place{Name: name, Real: LastInside(realRoot, name), Linked: path[len(base):], Path: path}, err
}

// Locate returns where a name below root leads, whether or not that may be served: an application with the same
// directory may serve more. For the same reason, a name counts as found if the agent may not look for it.
func Locate(root, name string, linked []string) (place Place, found bool) {
	if filepath.Clean("/"+name) != name {
		return Place{}, false
	}
	info, err := os.Stat(root + name)
	if err != nil {
		return Place{Name: name, Real: name, IsNoFile: true}, errors.Is(err, fs.ErrPermission)
	}
	_, place, err = follow(root, name, linked)
	place.IsNoFile = !info.Mode().IsRegular()
	return place, err == nil || errors.Is(err, ErrLink)
}

// ServesDirectory reports whether the files of a directory below root may be served, by its name and by where that leads.
func ServesDirectory(root, name string, linked []string) bool {
	path, err := resolve(root + name)
	if err != nil || Name(filepath.Join(name, index)) == "" {
		return false
	}
	path = strings.TrimSuffix(path, "/")
	base, err := linkedAbove(path+"/", append([]string{root}, linked...))
	return err == nil && (path[len(base):] == name || isPublic(path[len(base):]+"/"+index))
}

// FileAbove returns the beginning of a name that is a file and no directory, as "/a.php" may be for "/a.php/b", or "".
func FileAbove(root, name string) string {
	if _, err := os.Stat(root + name); !errors.Is(err, unix.ENOTDIR) {
		return ""
	}
	for end := 1; end < len(name); end++ {
		if name[end] != '/' {
			continue
		}
		if info, err := os.Stat(root + name[:end]); err != nil || !info.IsDir() {
			return name[:end]
		}
	}
	return ""
}

// linkedAbove returns the nearest of the directories that has a path, without its links and a final slash.
func linkedAbove(path string, dirs []string) (nearest string, err error) {
	err = ErrLink
	for _, dir := range dirs {
		dir, failed := resolve(dir)
		if dir = strings.TrimSuffix(dir, "/"); failed == nil && strings.HasPrefix(path, dir+"/") && len(dir) >= len(nearest) {
			nearest, err = dir, nil
		}
	}
	return nearest, err
}

// LastInside follows the links in a name for as long as they stay in root. The result is the name by
// which rules for paths know a file outside. The root has no links and no final slash.
func LastInside(root, name string) string {
	const maxLinks = 40 // as in Linux
	for end, links := 0, 0; end < len(name) && links < maxLinks; {
		dir := name[:end]
		segment, _, _ := strings.Cut(name[end+1:], "/")
		end += 1 + len(segment)
		target, err := os.Readlink(root + name[:end])
		if err != nil {
			continue
		}
		if !filepath.IsAbs(target) {
			target = filepath.Join(root+dir, target)
		}
		inside, ok := within(root, filepath.Clean(target))
		if !ok {
			break
		}
		name, end, links = inside+name[end:], 0, links+1
	}
	return name
}

// within returns what follows root in a path, which may reach root by a link such as "current".
func within(root, path string) (name string, ok bool) {
	for dir := path; dir != "/"; dir = filepath.Dir(dir) {
		if resolved, err := resolve(dir); err == nil && resolved == root {
			return path[len(dir):], true
		}
	}
	return "", false
}

// openAt opens a name that is no link.
func openAt(dir int, name string) (int, error) {
	for {
		fd, err := unix.Openat(dir, name, unix.O_NOFOLLOW|unix.O_RDONLY|unix.O_CLOEXEC|unix.O_NONBLOCK, 0) // a FIFO would block otherwise
		if !errors.Is(err, unix.EINTR) {
			return fd, err
		}
	}
}

// resolve returns a path without its links.
func resolve(path string) (string, error) {
	if resolved, known := dentry.Resolve(path); known && !strings.Contains(path, "..") {
		return resolved, nil
	}
	return filepath.EvalSymlinks(path)
}

// isPrivate reports whether an open file is private, or a copy beside a private one.
func isPrivate(all *private.Files, path string, info fs.FileInfo) bool {
	for original := range route.Originals(path) {
		if info, err := os.Stat(original); err == nil && all.Has(original, info) {
			return true
		}
	}
	return all.Has(path, info)
}
