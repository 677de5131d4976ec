package file

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"time"

	"github.com/rondel-project/rondel/agent/store/backend"
	"github.com/rondel-project/rondel/agent/store/session"
)

// change is a backend.Change on its way to the disk.
type change struct {
	base    session.Version
	ends    int64 // the base's deadline; 0: any
	next    state
	content []byte
	head    int // see encode

	from, to string // renaming from to to makes the change
}

// errMoved means that a session has another state than a change was prepared for.
var errMoved = errors.New("the session has changed meanwhile")

// errUnknown means that a change was delayed for so long that others have changed the session
// since, or have taken it for given up.
var errUnknown = errors.New("saving a session took so long that its result is unknown")

// Save implements backend.Store.
func (s *Store) Save(ctx context.Context, changes ...backend.Change) error {
	all := make([]change, len(changes)) // the caller may change its own after ctx has ended
	for i, c := range changes {
		if err := backend.CheckID(c.Next.ID); err != nil {
			return err
		}
		x := &all[i]
		x.base, x.next = c.Base, state{id: c.Next.ID, version: c.Next.Version, labels: labels(c.Next), deadline: c.Next.Deadline.UnixMilli()}
		if !c.BaseDeadline.IsZero() {
			x.ends = c.BaseDeadline.UnixMilli()
		}
		x.content, x.head = encode(c.Next)
		if x.head > maxHead || len(x.content) > maxFile {
			return fmt.Errorf("a session of %d bytes is too large for a file", len(x.content))
		}
	}
	_, err := do(ctx, s, func() (struct{}, error) { return struct{}{}, s.save(ctx, all) })
	return err
}

func (s *Store) save(ctx context.Context, all []change) error {
	for i := range all {
		if err := s.prepare(ctx, &all[i]); err != nil {
			s.drop(all[:i])
			return err
		}
	}
	if err := ctx.Err(); err != nil {
		s.drop(all)
		return unavailable(err)
	}
	changed := folders{}
	for i := range all {
		err := s.commit(&all[i])
		for errors.Is(err, errMoved) {
			if err = s.prepare(ctx, &all[i]); err == nil {
				err = s.commit(&all[i])
			}
		}
		if err != nil {
			s.drop(all[i+1:])
			if i > 0 {
				return fmt.Errorf("only %d of %d sessions were saved: %v", i, len(all), err) // not ErrConflict or ErrUnavailable
			}
			return err
		}
		changed.add(all[i].next.id)
	}
	if err := changed.sync(&s.disk); err != nil {
		return err
	}
	for i := range all {
		if all[i].base != (session.Version{}) {
			_ = s.disk.remove(all[i].to) // else Sweep does it
		}
	}
	return nil
}

// prepare checks the base of a change and writes its file, under a name that does not count.
func (s *Store) prepare(ctx context.Context, c *change) error {
	if err := ctx.Err(); err != nil {
		return unavailable(err)
	}
	c.next.salt(c.content, c.head)
	if c.base == (session.Version{}) {
		return s.prepareNew(ctx, c)
	}
	found, ok, err := s.find(c.next.id)
	if err != nil {
		return unavailable(err)
	}
	if !ok || found.version != c.base || c.ends != 0 && found.deadline != c.ends {
		return backend.ErrConflict
	}
	c.from, c.to = found.path(), c.next.path()+replacedSuffix
	_, err = s.disk.write(c.next.path()+writtenSuffix, c.content)
	return unavailable(err)
}

// createTimeout is how long a writer may take to create a session before another one that wants to
// create the same takes its place. Each of them notices that.
const createTimeout = 2 * time.Second

// prepareNew creates the file that only one writer can have. Until it is renamed, nobody else
// can create the session.
func (s *Store) prepareNew(ctx context.Context, c *change) error {
	_, folder := folder(c.next.id)
	c.from, c.to = filepath.Join(folder, idName(c.next.id)+newSuffix), c.next.path()
	for start := time.Now(); ; {
		if err := s.makeFolder(folder); err != nil {
			return unavailable(err)
		}
		_, err := s.disk.write(c.from, c.content)
		if absent(err) {
			s.folders.Clear() // somebody has removed them
		} else if err != nil && !errors.Is(err, fs.ErrExist) {
			return unavailable(err)
		}
		_, ok, findErr := s.find(c.next.id)
		if err == nil && (ok || findErr != nil) {
			s.drop([]change{*c})
		}
		switch {
		case findErr != nil:
			return unavailable(findErr)
		case ok:
			return backend.ErrConflict
		case err == nil:
			return nil
		case time.Since(start) > createTimeout:
			_ = s.disk.remove(c.from)
		}
		select {
		case <-ctx.Done():
			return unavailable(ctx.Err())
		case <-time.After(time.Millisecond):
		}
	}
}

func unavailable(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%w: %w", backend.ErrUnavailable, err)
}

// commit makes a change that was prepared, or returns errMoved.
func (s *Store) commit(c *change) error {
	err := s.disk.rename(c.from, c.to)
	switch {
	case full(err):
		s.drop([]change{*c})
		return unavailable(err)
	case absent(err):
		if err := s.checkMade(c); err != nil {
			return err
		}
	case err != nil:
		return err // perhaps it was renamed, so the file that was written must stay
	}
	if c.base != (session.Version{}) {
		_ = s.disk.rename(c.next.path()+writtenSuffix, c.next.path()) // else find does it
		return nil
	}
	return s.checkOwn(c)
}

// checkOwn finds out whether the file that a creation has renamed was its own: after a long pause,
// it can be another writer's. Others may extend, change or sweep the session before this looks.
func (s *Store) checkOwn(c *change) error {
	for at := c.next; at.sum == c.next.sum; {
		b, err := s.disk.read(at.path(), int64(c.head))
		if err == nil {
			_, err = decode(at, b, false)
		}
		if errors.Is(err, errDamaged) {
			_ = s.disk.remove(at.path())
			return errUnknown
		}
		if !absent(err) {
			return err
		}
		if at, _, err = s.find(c.next.id); err != nil {
			return err
		}
	}
	// Whoever reads another writer's file under this name sets it aside. Otherwise the session was
	// changed by somebody who has read it, or swept because its deadline is over: it was saved.
	setAside, err := s.names(damagedFolder)
	if slices.Contains(setAside, c.next.damagedName()) {
		return errUnknown
	}
	return err
}

// checkMade finds out whether a change was made although there was nothing to rename: a server
// whose response was lost is asked twice.
func (s *Store) checkMade(c *change) error {
	found, ok, err := s.find(c.next.id)
	if err != nil || ok && found.sum == c.next.sum {
		return err
	}
	if c.base == (session.Version{}) {
		return errUnknown
	}
	// If it was made, this file was renamed before the next change.
	switch _, err := s.disk.age(c.next.path() + writtenSuffix); {
	case absent(err):
		return errUnknown
	case err != nil:
		return err
	}
	s.drop([]change{*c})
	return errMoved
}

// drop removes the files of changes that were prepared and not made.
func (s *Store) drop(all []change) {
	for _, c := range all {
		if c.base == (session.Version{}) {
			_ = s.disk.remove(c.from)
		} else {
			_ = s.disk.remove(c.next.path() + writtenSuffix)
		}
	}
}
