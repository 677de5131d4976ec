package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"os"
	"strings"

	"github.com/rondel-project/rondel/agent/internal/wholefile"
	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/ring"
)

// CachedTable returns the table that an earlier run has kept, nil where there is
// none. With it a restarted agent verifies cookies and knows the other members
// before any of them has answered. Any newer table replaces it, so a damaged file
// is no reason to stop.
func (d *Dir) CachedTable() (*ring.Table, error) {
	if d.path == "" {
		return nil, nil
	}
	b, err := os.ReadFile(d.Path(Table))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("read the last table: %w", err)
	}
	t, err := ring.DecodeTable(d.newestTable(b))
	if err != nil {
		return nil, fmt.Errorf("%s is damaged and ignored, the cluster knows it: %w", d.Path(Table), err)
	}
	return t, nil
}

// FormerAddress returns the address that the last table in a directory has for the directory's own member, or the
// zero value. It needs no lock and changes nothing. Open and CachedTable report files that cannot be read.
func FormerAddress(path string) netip.Addr {
	d := &Dir{path: path}
	t, _ := d.CachedTable()
	if t == nil {
		return netip.Addr{}
	}
	text, _ := os.ReadFile(d.Path(NodeID))
	self := t.ByID(member.ID(strings.TrimSpace(string(text))))
	if self == nil {
		return netip.Addr{}
	}
	at, _ := netip.ParseAddrPort(self.Addr)
	return at.Addr()
}

// CacheTable keeps a table for the next run, and raises the directory's format to its protocol.
func (d *Dir) CacheTable(t *ring.Table) error {
	if d.path == "" {
		return nil
	}
	if err := d.RaiseFormat(t.Protocol()); err != nil {
		return err
	}
	b := ring.AppendTable(nil, t)
	err := wholefile.Write(d.Path(Table), b)
	if err == nil {
		_ = d.reserveSpare(len(b)) // the next table tries again
		return nil
	}
	if spareErr := d.writeSpare(b); spareErr != nil {
		return fmt.Errorf("%w; %w", err, spareErr)
	}
	return nil
}
