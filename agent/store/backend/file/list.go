package file

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/rondel-project/rondel/agent/store/backend"
	"github.com/rondel-project/rondel/agent/store/session"
)

// prefixes returns the folders of sessions in the order of the ids in them.
func (s *Store) prefixes() (outer []string, err error) {
	names, err := s.names(".")
	for _, name := range names {
		if len(name) == 2*prefixLen {
			outer = append(outer, name)
		}
	}
	slices.Sort(outer)
	return outer, err
}

// visible is names for lists and sweeps, which go on if something that is not a folder is there.
func (s *Store) visible(folder string) ([]string, error) {
	names, err := s.names(folder)
	if !errors.Is(err, unix.ENOTDIR) {
		return names, err
	}
	if _, known := s.skipped.LoadOrStore(folder, true); !known {
		s.log.Warn("skipped an entry that is not a folder of sessions: remove it", "path", filepath.Join(s.disk.path, folder))
	}
	return nil, nil
}

// each calls visit with the names in all folders below an outer one.
func (s *Store) each(outer string, visit func(folder string, names []string) error) error {
	inner, err := s.visible(outer)
	for _, name := range inner {
		if err != nil {
			break
		}
		folder := filepath.Join(outer, name)
		var names []string
		if names, err = s.visible(folder); err == nil {
			err = visit(folder, names)
		}
	}
	return err
}

// responseTimeout is how long a list waits for one folder or file. A whole list may take longer: it reads
// all folders if it looks for a group.
const responseTimeout = 10 * time.Second

var errNoResponse = fmt.Errorf("the directory has not responded for %s", responseTimeout)

// List implements backend.Store.
func (s *Store) List(ctx context.Context, f session.Filter) ([]backend.Session, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	timeout := time.AfterFunc(responseTimeout, func() { cancel(errNoResponse) })
	defer timeout.Stop()
	return do(ctx, s, func() (list []backend.Session, err error) {
		outer, err := s.prefixes()
		for _, name := range outer {
			prefix, isHex := hex.DecodeString(name)
			if isHex != nil || string(prefix) < f.After[:min(len(f.After), prefixLen)] ||
				string(prefix[:min(len(f.Prefix), prefixLen)]) != f.Prefix[:min(len(f.Prefix), prefixLen)] {
				continue
			}
			if list, err = s.listFolder(ctx, timeout, name, f, list); err != nil || f.Limit > 0 && len(list) == f.Limit {
				break
			}
		}
		return list, err
	})
}

// listFolder appends the sessions of one outer folder. Each response of the disk restarts the timeout.
func (s *Store) listFolder(ctx context.Context, timeout *time.Timer, outer string, f session.Filter, list []backend.Session) ([]backend.Session, error) {
	var states []state
	err := s.each(outer, func(_ string, names []string) error {
		timeout.Reset(responseTimeout)
		for _, name := range names {
			// What stands before replacedSuffix is a state, perhaps under its other name.
			if x, ok := parseState(strings.TrimSuffix(name, replacedSuffix)); ok && matches(x, f) {
				states = append(states, x)
			}
		}
		return ctx.Err()
	})
	slices.SortFunc(states, func(a, b state) int { return strings.Compare(string(a.id), string(b.id)) })
	for i, x := range states {
		if err != nil || f.Limit > 0 && len(list) == f.Limit {
			break
		}
		if i > 0 && states[i-1].id == x.id {
			continue
		}
		var one *backend.Session
		one, err = s.head(ctx, x, f)
		timeout.Reset(responseTimeout)
		if one != nil && (f.Group == "" || f.Group == one.Group) && (f.Principal == "" || f.Principal == one.Principal) {
			list = append(list, *one)
		}
	}
	return list, err
}

// matches reports whether a session may be in a list, as far as its state shows.
func matches(x state, f session.Filter) bool {
	return x.labels != dead && x.deadline > f.Now.Add(-f.Overdue).UnixMilli() && string(x.id) > f.After && strings.HasPrefix(string(x.id), f.Prefix) &&
		(f.Group == "" || strings.HasPrefix(x.labels, digest(f.Group))) && (f.Principal == "" || strings.HasSuffix(x.labels, digest(f.Principal)))
}

// head returns a session without its data, or nil if it is not to be shown any more.
func (s *Store) head(ctx context.Context, x state, f session.Filter) (*backend.Session, error) {
	for limit := int64(4 << 10); ; {
		b, err := s.disk.read(x.path(), limit)
		if err == nil {
			found, err := decode(x, b, false)
			if err != nil && int64(len(b)) == limit && limit < maxHead {
				limit = maxHead
				continue
			}
			return found, nil // Load sets damaged files aside
		}
		if errors.Is(err, errDamaged) {
			return nil, nil
		}
		if !absent(err) {
			return nil, err
		}
		var ok bool
		if x, ok, err = s.find(x.id); err != nil || !ok || !matches(x, f) {
			return nil, err
		}
		if err := ctx.Err(); err != nil {
			return nil, err
		}
	}
}
