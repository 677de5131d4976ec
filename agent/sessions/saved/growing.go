package saved

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rondel-project/rondel/agent/internal/membudget"
	"github.com/rondel-project/rondel/agent/internal/watch"
	"github.com/rondel-project/rondel/agent/internal/wholefile"
	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/store/replicate/restart"
)

var errSlow = errors.New("the disk does not keep up with the changes")

// Source has the sessions of a Growing file, and passes each change to Append.
type Source interface {
	// BeginDump and Dump pass all records, slot by slot. Dump reports whether the slot has more.
	BeginDump()
	Dump(ring.Slot) (more bool)
	// AwaitDisk has all further acknowledgements wait for Synced.
	AwaitDisk()
	// Synced takes the number of the last record in the file.
	Synced(upto uint64)
}

// Growing is a file that is written while its sessions still change. At first it has only a header. Fill adds all
// records and then each change, and Confirm makes them count.
type Growing struct {
	file   *os.File
	now    func() time.Time
	length atomic.Int64 // of the frames that are written
	filled chan struct{}
	wake   chan struct{}

	mu      sync.Mutex // guards the following
	waiting []byte
	upto    uint64
	err     error

	spare []byte // only for Fill
}

// Begin writes only a header, to a new file or one that Reserve.Claim has provided.
func Begin(path string, m restart.Manifest, now func() time.Time) (*Growing, error) {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE, 0o600)
	if err != nil {
		return nil, err
	}
	g := &Growing{file: f, now: now, filled: make(chan struct{}), wake: make(chan struct{}, 1)}
	n, err := g.writeHeader(m, 0)
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	g.length.Store(int64(n))
	return g, nil
}

// writeHeader replaces the header with one write. It fits into a sector, so a crash leaves the old or the new one.
func (g *Growing) writeHeader(m restart.Manifest, length int64) (int, error) {
	header := Header{Manifest: m, Written: g.now().UnixNano(), Length: length}
	b, err := header.encodeAll()
	if err != nil {
		return 0, err
	}
	return g.file.WriteAt(appendFrame([]byte{growingFormat}, b), 0)
}

// Append adds records to the next write. upto is the number of the last one. It copies them, and does not block.
func (g *Growing) Append(upto uint64, records []byte) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if int64(len(g.waiting)) > membudget.DiskQueue.Bytes() {
		g.err = errSlow
	}
	if g.err == nil {
		var now [8]byte
		binary.BigEndian.PutUint64(now[:], uint64(g.now().UnixNano()))
		g.waiting, g.upto = appendFrame(g.waiting, now[:], records), upto
	}
	watch.Notify(g.wake)
}

// Fill writes all records, and then each change, until ctx ends. It finishes the records even then.
//
// The file survives the end of the process as soon as it is written, so nothing waits for the disk to take the
// records. Once it has, each change is synced before it is acknowledged.
func (g *Growing) Fill(ctx context.Context, from Source) error {
	from.BeginDump()
	for h := ring.Slot(0); h < ring.Slots; {
		if !from.Dump(h) {
			h++
		}
		if _, err := g.write(false); err != nil {
			return err
		}
	}
	from.AwaitDisk()
	upto, err := g.write(false)
	if err != nil {
		return err
	}
	from.Synced(upto)
	close(g.filled)
	return g.follow(ctx, from)
}

// follow writes each change until ctx ends, and then the rest.
func (g *Growing) follow(ctx context.Context, from Source) error {
	firstSync := make(chan error, 1)
	var syncing sync.WaitGroup
	defer syncing.Wait()
	syncing.Go(func() { firstSync <- g.sync() })
	for isSynced := false; ; {
		select {
		case <-ctx.Done():
			return g.commit(from, false)
		case err := <-firstSync:
			if err != nil {
				return err
			}
			isSynced = true
		case <-g.wake:
		}
		if err := g.commit(from, isSynced); err != nil {
			return err
		}
	}
}

func (g *Growing) sync() error {
	return errors.Join(g.file.Sync(), wholefile.SyncDir(filepath.Dir(g.file.Name())))
}

func (g *Growing) commit(to Source, withSync bool) error {
	upto, err := g.write(withSync)
	if err == nil && withSync {
		err = g.file.Sync()
	}
	if err == nil {
		to.Synced(upto)
	}
	return err
}

// write writes the changes that wait, and returns the number of the last one.
func (g *Growing) write(withSync bool) (upto uint64, err error) {
	g.mu.Lock()
	b, upto, err := g.waiting, g.upto, g.err
	g.waiting, g.spare = g.spare[:0], b
	g.mu.Unlock()
	if err == nil && len(b) > 0 {
		err = g.writeFrames(b, withSync)
	}
	if err != nil {
		return 0, err
	}
	g.length.Add(int64(len(b)))
	return upto, nil
}

// writeFrames writes the first byte last. Until then the filler of a reserve ends the file there, so a write that is
// cut short does not read as a corrupt frame. With withSync, that also holds for a power failure.
func (g *Growing) writeFrames(b []byte, withSync bool) error {
	at := g.length.Load()
	_, err := g.file.WriteAt(b[1:], at+1)
	if err == nil && withSync {
		err = g.file.Sync()
	}
	if err == nil {
		_, err = g.file.WriteAt(b[:1], at)
	}
	return err
}

// IsFilled reports whether the file has all records.
func (g *Growing) IsFilled() bool {
	select {
	case <-g.filled:
		return true
	default:
		return false
	}
}

// Confirm says what the records of a filled file are worth. It may be called again.
func (g *Growing) Confirm(m restart.Manifest) error {
	m.Logged = false // they are here, whatever the source calls it
	_, err := g.writeHeader(m, g.length.Load())
	return err
}

// Size returns how many bytes are written.
func (g *Growing) Size() int64 { return g.length.Load() }

// Close syncs and closes the file.
func (g *Growing) Close() error { return errors.Join(g.sync(), g.file.Close()) }

// loadGrowing passes all records and changes to f. Behind the header's length, a kill may have cut the last write
// short, which was not acknowledged then.
func (r *Reader) loadGrowing(f Loader) error {
	for r.Length > 0 && r.read < r.size {
		b, err := r.frame()
		switch {
		case errors.Is(err, errTruncated) && r.read >= r.Length:
			return nil
		case err != nil:
			return err
		case len(b) < 8:
			return ErrCorrupt
		}
		written := time.Unix(0, int64(binary.BigEndian.Uint64(b)))
		if err := f(b[8:], written, r.Date()); err != nil {
			return err
		}
	}
	if r.read < r.Length {
		return fmt.Errorf("%w: it has %d of %d bytes", ErrCorrupt, r.read, r.Length)
	}
	return nil
}
