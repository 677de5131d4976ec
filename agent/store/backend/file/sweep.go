package file

import (
	"context"
	"path/filepath"
	"strings"
	"time"
)

// leftoverAge is the age from which a file counts as left behind by a writer that has stopped.
const leftoverAge = time.Hour

// Sweep implements backend.Store. It also removes what stopped writers have left behind.
func (s *Store) Sweep(ctx context.Context, before time.Time) (int, error) {
	return do(ctx, s, func() (deleted int, err error) {
		outer, err := s.prefixes()
		for _, name := range outer {
			if err != nil {
				break
			}
			err = s.each(name, func(folder string, names []string) error {
				for _, name := range names {
					n, err := s.sweepFile(folder, name, before.UnixMilli())
					if err != nil && !absent(err) {
						return err
					}
					deleted += n
				}
				return ctx.Err()
			})
		}
		return deleted, err
	})
}

func (s *Store) sweepFile(folder, name string, before int64) (deleted int, err error) {
	path := filepath.Join(folder, name)
	if x, ok := parseState(name); ok {
		if x.deadline >= before {
			return 0, nil
		}
		if err := s.disk.remove(path); err != nil {
			return 0, err
		}
		return 1, nil
	}
	if next, ok := strings.CutSuffix(path, replacedSuffix); ok {
		return 0, s.finish(next)
	}
	next, isNext := strings.CutSuffix(name, writtenSuffix)
	if !isNext && !strings.HasSuffix(name, newSuffix) {
		return 0, nil
	}
	if age, err := s.disk.age(path); err != nil || age < leftoverAge {
		return 0, err
	}
	if x, ok := parseState(next); ok {
		// Its writer may have been paused, and may still want to rename the session's file.
		// Under another name it does not find that.
		found, ok, err := s.find(x.id)
		if err != nil {
			return 0, err
		}
		if ok {
			later := found
			later.deadline++
			if err := s.disk.rename(found.path(), later.path()); err != nil {
				return 0, err
			}
		}
	}
	return 0, s.disk.remove(path)
}
