package spool

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"
)

func randomBytes(n int) []byte {
	b := make([]byte, n)
	_, _ = rand.NewChaCha8([32]byte{}).Read(b)
	return b
}

func TestBuffer_sharesOneBound(t *testing.T) {
	t.Parallel()
	s, data := &Store{Dir: t.TempDir()}, randomBytes(200_000)
	a, b := s.NewBuffer(Budget{Total: 300_000}), s.NewBuffer(Budget{Total: 300_000})
	if err := a.Put(data, 0); err != nil {
		t.Fatal(err)
	}
	if err := b.Put(data, 0); !errors.Is(err, ErrFull) {
		t.Errorf("over the bound: %v", err)
	}
	if names, _ := os.ReadDir(s.Dir); a.file == nil || len(names) > 0 {
		t.Errorf("want a file without a name, got %v and %v", a.file, names)
	}
	a.Free()
	got := make([]byte, len(data))
	if err := errors.Join(b.Put(data, 0), b.Get(got, 0)); err != nil || !bytes.Equal(got, data) {
		t.Errorf("the body has changed: %v", err)
	}
	b.Free()
}

func TestQueue_keepsAllBytesInOrder(t *testing.T) {
	t.Parallel()
	dir, data := t.TempDir(), randomBytes(1<<20)
	for name, c := range map[string]struct {
		dir          string
		total, limit int64
		ahead        int // bytes that it takes before the receiver reads
	}{
		"room for all": {dir, 1 << 30, 1 << 20, 1 << 20},
		"wraps":        {dir, 1 << 30, 150_001, 150_001},
		"little room":  {dir, 100_000, 1 << 20, 100_000},
		"no room":      {dir, 0, 1 << 20, 0},
		"no disk":      {filepath.Join(dir, "missing"), 1 << 30, 1 << 20, blockSize},
	} {
		s, reads, random := &Store{Dir: c.dir}, make(chan struct{}), rand.New(rand.NewPCG(1, 2))
		var got []byte
		q := NewQueue(s.NewBuffer(Budget{Total: c.total}), c.limit, func(p []byte) error {
			<-reads
			got = append(got, p...)
			return nil
		})
		err := q.Add(data[:c.ahead])
		close(reads)
		for rest := data[c.ahead:]; len(rest) > 0 && err == nil; {
			n := min(len(rest), random.IntN(90_000))
			err, rest = q.Add(rest[:n]), rest[n:]
			if used := s.Used(); used > min(c.total, c.limit) {
				t.Errorf("%s: holds %d bytes", name, used)
			}
		}
		if err = errors.Join(err, q.Wait()); err != nil || !bytes.Equal(got, data) || s.Used() != 0 || s.all.blocks != 0 {
			t.Errorf("%s: %v, %d bytes arrived, %d are still held", name, err, len(got), s.Used())
		}
	}
}

func TestQueue_endsWithItsReceiver(t *testing.T) {
	t.Parallel()
	s := &Store{}
	q := NewQueue(s.NewBuffer(Budget{Total: 100}), 10, func([]byte) error { return io.ErrClosedPipe })
	if err := q.Add(make([]byte, 100)); !errors.Is(err, io.ErrClosedPipe) || q.Wait() == nil || s.Used() != 0 {
		t.Errorf("%v, with %d bytes held", err, s.Used())
	}
}
