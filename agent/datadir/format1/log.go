package format1

import (
	"errors"
	"fmt"
	"hash/crc32"
	"os"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/rondel-project/rondel/agent/internal/entrylog"
)

const (
	segmentSize = 4 << 20
	batchSize   = 1 << 20 // bytes of entries for one write, and one sync
)

var (
	castagnoli  = crc32.MakeTable(crc32.Castagnoli)
	errChecksum = fmt.Errorf("wrong checksum: %w", entrylog.ErrDamaged)
)

func openLog(dir string) (*entrylog.Log, error) {
	return entrylog.Open(entrylog.Options{Dir: dir, SegmentSize: segmentSize, Log: hclog.NewNullLogger()})
}

// source is a log of format 1. It is empty if last is less than first.
type source struct {
	*entrylog.Log
	first, last uint64
}

// read opens the log in dir for f.
func read(dir string, f func(source) error) (err error) {
	log, err := openLog(dir)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, log.Close()) }()
	first, firstErr := log.FirstIndex()
	last, lastErr := log.LastIndex()
	if err := errors.Join(firstErr, lastErr); err != nil {
		return err
	}
	return f(source{log, max(first, 1), last})
}

// target is a new log of format 2, which is written in batches.
type target struct {
	*entrylog.Log
	batch []*raft.Log
	bytes int
}

func (t *target) add(entries ...*raft.Log) error {
	for _, e := range entries {
		t.batch, t.bytes = append(t.batch, e), t.bytes+len(e.Data)
	}
	if t.bytes < batchSize {
		return nil
	}
	return t.flush()
}

func (t *target) flush() error {
	batch := t.batch
	t.batch, t.bytes = nil, 0
	return t.StoreLogs(batch)
}

// rewrite has f fill a new log from an old one.
func rewrite(from, to string, f func(source, *target) error) error {
	if err := os.Mkdir(to, 0o700); err != nil {
		return err
	}
	log, err := openLog(to)
	if err != nil {
		return err
	}
	t := &target{Log: log}
	err = read(from, func(s source) error { return f(s, t) })
	return errors.Join(err, t.flush(), t.SyncEnd(), t.Close())
}
