package file

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/hashicorp/go-hclog"
	"golang.org/x/sys/unix"

	"github.com/rondel-project/rondel/agent/internal/wholefile"
	"github.com/rondel-project/rondel/agent/store/backend"
)

const (
	labelFile     = "rondel-sessions" // makes a directory a store
	damagedFolder = "damaged"
	layout        = 1 // of names and files; see doc.go
)

// label is the content of labelFile.
type label struct {
	Layout int
	ID     string // hexadecimal
}

// Open opens the store in a directory. An empty directory becomes one, unless it is known that
// the store exists: then another file system has to be mounted there.
func Open(ctx context.Context, dir string, exists bool, log hclog.Logger) (*Store, error) {
	return open(ctx, disk{path: dir}, exists, log)
}

func open(ctx context.Context, d disk, exists bool, log hclog.Logger) (*Store, error) {
	s := &Store{disk: d, log: log, calls: make(chan struct{}, maxCalls)}
	return do(ctx, s, func() (*Store, error) { return s, s.open(exists) })
}

// Check returns the error with which Open would fail, and creates no store. Root may check the
// directory of any user.
func Check(ctx context.Context, dir string) error {
	root := os.Geteuid() == 0
	s := &Store{disk: disk{path: dir, anyOwner: root}, calls: make(chan struct{}, maxCalls)}
	_, err := do(ctx, s, func() (*Store, error) { return s, s.check() })
	if root && errors.Is(err, fs.ErrPermission) {
		return nil // by an NFS server, which may permit it to the agent's user
	}
	return err
}

func (s *Store) check() error {
	names, err := s.inspect()
	if err != nil {
		return err
	}
	if _, err = s.readLabel(); absent(err) {
		return s.checkForeign(names)
	}
	return s.explain(err)
}

// inspect makes sure that the agent can use the directory, and returns the names in it.
func (s *Store) inspect() ([]string, error) {
	test := labelFile + "." + rand.Text()
	user, err := s.disk.write(test, []byte("to see that there is room, and who the agent is\n"))
	if err == nil {
		err = s.disk.remove(test)
	}
	if err != nil {
		return nil, s.explain(err)
	}
	s.disk.user = user
	names, err := s.disk.names(".")
	return names, s.explain(err)
}

func (s *Store) open(exists bool) error {
	names, err := s.inspect()
	if err != nil {
		return err
	}
	id, err := s.readLabel()
	if absent(err) {
		if exists {
			return fmt.Errorf("%w: %s has no sessions, but the cluster keeps them there: is the directory mounted?", backend.ErrUnavailable, s.disk.path)
		}
		if err := s.checkForeign(names); err != nil {
			return err
		}
		if err := s.createLabel(); err != nil {
			return s.explain(err)
		}
		id, err = s.readLabel()
	}
	if err != nil {
		return s.explain(err)
	}
	s.id = id
	for _, name := range names {
		if len(name) != 2*prefixLen {
			continue
		}
		if err := s.disk.check(name); err != nil && !errors.Is(err, unix.ENOTDIR) && !absent(err) {
			return err
		}
	}
	return nil
}

// checkForeign returns an error if a name shows that the directory is used for something else.
func (s *Store) checkForeign(names []string) error {
	for _, name := range names {
		if name != "lost+found" && !strings.HasPrefix(name, ".") && !strings.HasPrefix(name, labelFile) {
			return fmt.Errorf("%s has other files, like %q: sessions need a directory of their own", s.disk.path, name)
		}
	}
	return nil
}

func (s *Store) createLabel() error {
	var id [16]byte
	rand.Read(id[:])
	b, err := json.Marshal(label{layout, hex.EncodeToString(id[:])})
	if err != nil {
		return err
	}
	err = s.disk.call("create", labelFile, func(path string) error { return wholefile.Create(path, append(b, '\n')) })
	if errors.Is(err, fs.ErrExist) {
		return nil // another agent was faster
	}
	return err
}

func (s *Store) readLabel() (id [16]byte, err error) {
	path := filepath.Join(s.disk.path, labelFile)
	b, err := s.disk.read(labelFile, 4<<10)
	if err != nil && !errors.Is(err, errDamaged) {
		return id, err
	}
	var l label
	if err == nil {
		err = json.Unmarshal(b, &l)
	}
	if err != nil {
		return id, fmt.Errorf("%s is damaged: restore it, or move the directory away to start without its sessions: %w", path, err)
	}
	if l.Layout != layout {
		return id, fmt.Errorf("%s has layout %d, and this version of Rondel knows only %d: run the version that created it, or use another directory", s.disk.path, l.Layout, layout)
	}
	if n, err := hex.Decode(id[:], []byte(l.ID)[:min(len(l.ID), 2*len(id))]); err != nil || n != len(id) {
		return id, fmt.Errorf("%s is damaged: ID should have %d hexadecimal digits", path, 2*len(id))
	}
	return id, nil
}

// checkLabel returns an error if the directory is not the store any more, so that its sessions
// are not taken for deleted.
func (s *Store) checkLabel() error {
	if id, err := s.readLabel(); err != nil && !absent(err) || id == s.id {
		return err
	}
	return fmt.Errorf("%s does not have the sessions that it had when the agent started: is it still mounted?", s.disk.path)
}

// explain says what to do about an error of Open.
func (s *Store) explain(err error) error {
	advice := ""
	switch {
	case err == nil:
		return nil
	case errors.Is(err, fs.ErrNotExist):
		advice = "create the directory for the agent's user, or mount it if it is on another machine"
	case errors.Is(err, unix.ENOTDIR):
		advice = "it has to be a directory"
	case errors.Is(err, fs.ErrPermission):
		advice = "make the agent's user the owner of the directory"
	case errors.Is(err, unix.EROFS):
		advice = "mount the directory for writing"
	case full(err):
		advice = "make room on the disk, or raise the quota"
	default:
		return err
	}
	return fmt.Errorf("%w: %s", err, advice)
}
