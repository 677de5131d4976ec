package format1

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"os"
	"path/filepath"

	"github.com/hashicorp/raft"
	"github.com/hashicorp/raft-wal/metadb"

	"github.com/rondel-project/rondel/agent/internal/entrylog"
)

// isOldRaftLog reports whether dir has a Raft log of format 1. Every agent creates a Raft log, so
// this decides for the whole data directory. Format 1 has no end file, or the empty one that a
// failed start leaves, and no checksums in its entries' Extensions.
func isOldRaftLog(dir string) (old bool, err error) {
	end, err := os.Stat(filepath.Join(dir, entrylog.EndFile))
	if err == nil && end.Size() > 0 || !exists(filepath.Join(dir, metadb.FileName)) {
		return false, nil
	}
	err = read(dir, func(s source) (err error) {
		var e raft.Log
		if s.first <= s.last {
			err = s.GetUnchecked(s.first, &e)
		}
		old = len(e.Extensions) == 0
		return err
	})
	return old, err
}

// convertRaftLog copies the entries, the term and the vote. Any corruption is an error, since a
// server must not vote with less than it has acknowledged.
func convertRaftLog(from, to string) error {
	return rewrite(from, to, func(s source, t *target) error {
		end, err := s.Get([]byte("rondel-log-end"))
		if err != nil {
			return err
		}
		if len(end) == 8 && binary.BigEndian.Uint64(end) > s.last {
			return fmt.Errorf("the entries after %d are missing: %w", s.last, entrylog.ErrDamaged)
		}
		for _, key := range []string{"CurrentTerm", "LastVoteTerm", "LastVoteCand"} {
			value, err := s.Get([]byte(key))
			if err == nil && len(value) > 0 {
				err = t.Set([]byte(key), value)
			}
			if err != nil {
				return fmt.Errorf("%s: %w", key, err)
			}
		}
		for i := s.first; i <= s.last; i++ {
			e := new(raft.Log)
			err := s.GetUnchecked(i, e)
			if err == nil {
				err = unwrapRaftEntry(e)
			}
			if err == nil {
				err = t.add(e)
			}
			if err != nil {
				return fmt.Errorf("entry %d: %w", i, err)
			}
		}
		return nil
	})
}

// unwrapRaftEntry verifies and removes the last four bytes of an entry's data: a CRC-32C of
// index, term, type and the data before it.
func unwrapRaftEntry(e *raft.Log) error {
	n := len(e.Data) - 4
	if n < 0 {
		return errChecksum
	}
	header := binary.BigEndian.AppendUint64(nil, e.Index)
	header = append(binary.BigEndian.AppendUint64(header, e.Term), byte(e.Type))
	if crc32.Update(crc32.Checksum(header, castagnoli), castagnoli, e.Data[:n]) != binary.BigEndian.Uint32(e.Data[n:]) {
		return errChecksum
	}
	e.Data = e.Data[:n]
	return nil
}
