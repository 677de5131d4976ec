package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strconv"
	"strings"

	"github.com/rondel-project/rondel/agent/datadir/format1"
	"github.com/rondel-project/rondel/agent/internal/wholefile"
	"github.com/rondel-project/rondel/agent/mesh/member"
)

// ErrNewer means that a data directory has a format which this binary does not know.
var ErrNewer = errors.New("a newer version of rondel has written it")

// readFormat returns the directory's format, which is the newest protocol of anything stored in
// it. It returns zero for a new directory, and for one of a release that wrote no format file.
func (d *Dir) readFormat() (member.Protocol, error) {
	b, err := os.ReadFile(d.Path(Format))
	if errors.Is(err, fs.ErrNotExist) {
		return 0, nil
	}
	if err != nil {
		return 0, fmt.Errorf("read the format of the data directory: %w", err)
	}
	format, err := parseFormat(string(b))
	if err != nil {
		return 0, fmt.Errorf("the data directory %s: %w", d.path, err)
	}
	return format, nil
}

// parseFormat reads a number of at most 64 bits from the first line of a format file.
func parseFormat(text string) (member.Protocol, error) {
	line, _, _ := strings.Cut(text, "\n")
	n, err := strconv.ParseUint(strings.TrimSpace(line), 10, 64)
	switch {
	case err != nil || n < uint64(member.Protocol2):
		return 0, fmt.Errorf("its file %q is corrupt: it must hold the number of the format, as on the other members", Format)
	case n > uint64(member.NewestProtocol):
		return 0, fmt.Errorf("%w, in format %d; this version reads formats 1 to %d. Nothing was changed: start the newer version", ErrNewer, n, member.NewestProtocol)
	}
	return member.Protocol(n), nil
}

// IsOutdated reports whether Open has found a member of a cluster that spoke a protocol before
// member.OldestProtocol. The directory keeps its format until that cluster has raised its protocol.
func (d *Dir) IsOutdated() bool { return d.outdated }

// migrate converts a locked directory of format 1. Close undoes that unless Commit comes first,
// and so does the next Open after a crash.
func (d *Dir) migrate() (err error) {
	if d.format != 0 {
		return nil
	}
	if d.migrating, err = format1.Convert(d.path, d.ID); err != nil {
		return fmt.Errorf("migrate the data directory %s from format 1: %w", d.path, err)
	}
	return nil
}

// Commit makes a migration permanent, and reports whether there was one. An agent calls it after
// it has opened all its files and ports, and before it writes to the migrated logs.
func (d *Dir) Commit() (migrated bool, err error) {
	if d.path == "" {
		return false, nil
	}
	// Without a migration the file can wait: a full disk must not keep a member from returning.
	if err := d.RaiseFormat(member.Protocol2); err != nil && d.migrating {
		return false, err
	}
	migrated, d.migrating = d.migrating, false
	return migrated, format1.RemoveOriginals(d.path)
}

// RaiseFormat records that the directory may hold data of protocol p.
func (d *Dir) RaiseFormat(p member.Protocol) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.path == "" || p <= d.format {
		return nil
	}
	if err := wholefile.Write(d.Path(Format), fmt.Appendf(nil, "%d\n", p)); err != nil {
		return fmt.Errorf("write the format of the data directory: %w", err)
	}
	d.format = p
	return nil
}

// undoMigration restores format 1 after a failed start, so that the earlier release runs again.
func (d *Dir) undoMigration() error {
	if !d.migrating {
		return nil
	}
	d.migrating = false
	if err := os.RemoveAll(d.Path(Format)); err != nil { // a failed Commit may have left it
		return err
	}
	return format1.Undo(d.path)
}
