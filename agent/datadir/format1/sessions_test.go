package format1

import (
	"bytes"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"path/filepath"
	"slices"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/rondel-project/rondel/agent/internal/entrylog"
)

const writtenAt = 1_700_000_000_000

func oldEntry(index uint64, more byte, records ...byte) *raft.Log {
	rest := slices.Concat(binary.BigEndian.AppendUint64(nil, writtenAt), []byte{more}, records)
	sum := crc32.Checksum(append(binary.BigEndian.AppendUint64(nil, index), rest...), castagnoli)
	return &raft.Log{Index: index, Data: append(binary.BigEndian.AppendUint32(nil, sum), rest...)}
}

func TestConvertSessionLog(t *testing.T) {
	t.Parallel()
	corrupt := oldEntry(9, 0, logDiscards, 0, 1)
	corrupt.Data[14] ^= 1
	from, to := t.TempDir(), filepath.Join(t.TempDir(), "new")
	err := read(from, func(s source) error {
		return s.WAL.StoreLogs([]*raft.Log{ // compacted, with a record that spans two entries
			oldEntry(7, 1, logTouch, 5, 1, 'a', 1, logSettled, 5, 1),
			oldEntry(8, 0, 'a', 1, logRemove, 5, 1, 'a', logSettled, 5, 1, 'b', 0),
			corrupt,
			oldEntry(10, 0, logDiscards, 0, 2),
		})
	})
	if err := errors.Join(err, convertSessionLog(from, to)); err != nil {
		t.Fatal(err)
	}
	var got []byte
	err = read(to, func(s source) error {
		return s.ReadAll(func(e *raft.Log) error {
			if e.AppendedAt.UnixMilli() != writtenAt || (e.Type == continued) != (e.Index == 7) {
				t.Errorf("entry %d has time %v and type %d", e.Index, e.AppendedAt, e.Type)
			}
			got = append(got, e.Data...)
			return nil
		})
	})
	if want := []byte{logTouch, 5, 1, 'a', 1, logSettled, 5, 1, 'a', 0, logRemove, 5, 1, 'a', logSettled, 5, 1, 'b', 1}; !bytes.Equal(got, want) {
		t.Errorf("records %v, want %v", got, want)
	}
	if !errors.Is(err, entrylog.ErrDamaged) {
		t.Errorf("the corrupt entry reads as %v", err)
	}
}

func FuzzEntries(f *testing.F) {
	f.Add(oldEntry(1, 0, logSettled, 5, 1, 'a', 1).Data)
	f.Add([]byte{logSettled, 5, 1, 'a', 1, logPut, 5, 0, 1})
	f.Fuzz(func(t *testing.T, b []byte) {
		_ = unwrapRaftEntry(&raft.Log{Index: 1, Data: b})
		_ = unwrapSessionEntry(1, &raft.Log{Data: b})
		twice := bytes.Clone(b)
		invertSettled(twice)
		if invertSettled(twice); !bytes.Equal(twice, b) {
			t.Errorf("%v inverted twice is %v", b, twice)
		}
	})
}
