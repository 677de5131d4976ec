package spool

import (
	"errors"
	"net/netip"
	"testing"
)

const mib = 1 << 20

// storeWith returns a store whose disk has so many bytes free without the buffers.
func storeWith(t *testing.T, free int64) *Store {
	s := &Store{Dir: t.TempDir()}
	s.disk.free = func(string) (int64, bool) { return free - s.all.filed, true }
	t.Cleanup(func() {
		if s.all != (usage{}) || len(s.clients) > 0 {
			t.Errorf("still held: %+v by %d clients", s.all, len(s.clients))
		}
	})
	return s
}

func clientNumber(n int) netip.Addr { return netip.AddrFrom4([4]byte{192, 0, 2, byte(n)}) }

// fill lets a new buffer grow to a size, or until it cannot.
func fill(t *testing.T, s *Store, budget Budget, size int64) (*Buffer, error) {
	b, piece := s.NewBuffer(budget), make([]byte, blockSize)
	t.Cleanup(b.Free)
	for b.Size() < size {
		if err := b.Put(piece[:min(blockSize, size-b.Size())], b.Size()); err != nil {
			return b, err
		}
	}
	return b, nil
}

func TestStore_oneClientLeavesRoomForOthers(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		free, total, each int64
		upload            bool
		most              int64 // that the client gets
	}{
		"responses":                 {1 << 40, 8 * mib, 3 * mib, false, 2 * mib},
		"uploads":                   {1 << 40, 8 * mib, 2 * mib, true, 4 * mib},
		"large uploads":             {1 << 40, 8 * mib, 5 * mib, true, 6 * mib},
		"responses on a small disk": {leastFree + 8*mib, 1 << 30, 3 * mib, false, 2*mib + 6*blockSize},
		"uploads on a small disk":   {leastFree + 8*mib, 1 << 30, 9 * mib, true, 6*mib + 6*blockSize},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := storeWith(t, c.free)
			var err error
			for range 6 {
				_, err = fill(t, s, Budget{Total: c.total, Client: clientNumber(1), Upload: c.upload}, c.each)
			}
			if !errors.Is(err, ErrShare) || s.Used() != c.most {
				t.Errorf("the client holds %d bytes, want %d: %v", s.Used(), c.most, err)
			}
			if _, err := fill(t, s, Budget{Total: c.total, Client: clientNumber(2), Upload: true}, 2*mib); err != nil {
				t.Errorf("another client: %v", err)
			}
		})
	}
}

func TestStore_smallUploadsPassBesideALargeOne(t *testing.T) {
	t.Parallel()
	s, budget := storeWith(t, 1<<40), Budget{Total: 5 * mib, Client: clientNumber(1), Upload: true}
	for _, size := range []int64{1000, 3 * mib, 200_000} {
		if _, err := fill(t, s, budget, size); err != nil {
			t.Errorf("%d bytes: %v", size, err)
		}
	}
}

func TestStore_neverExceedsTheTotal(t *testing.T) {
	t.Parallel()
	const total = 8 * mib
	s := storeWith(t, 1<<40)
	for n, want := range []error{nil, ErrFull, ErrFull} {
		if _, err := fill(t, s, Budget{Total: total, Client: clientNumber(n), Upload: true}, total); !errors.Is(err, want) || s.Used() > total {
			t.Errorf("upload %d: %v, and all hold %d bytes", n, err, s.Used())
		}
	}
}

func TestStore_leavesHalfOfTheDisk(t *testing.T) {
	t.Parallel()
	s := storeWith(t, 40*mib)
	var err error
	for n := range 30 {
		_, err = fill(t, s, Budget{Total: 1 << 30, Client: clientNumber(n), Upload: true}, mib)
	}
	if !errors.Is(err, ErrDisk) || s.all.filed != 20*mib {
		t.Errorf("%d bytes are on the disk: %v", s.all.filed, err)
	}
	if err := s.NewBuffer(Budget{Total: 1 << 30}).Fits(mib); !errors.Is(err, ErrDisk) {
		t.Errorf("an announced body: %v", err)
	}
	if _, err := fill(t, s, Budget{Total: 1 << 30, Client: clientNumber(99), Upload: true}, blockSize); err != nil {
		t.Errorf("a body that fits into memory: %v", err)
	}
}

func TestStore_tinyBodiesOfOneClientLeaveMemory(t *testing.T) {
	t.Parallel()
	s := storeWith(t, 0)
	for range maxBlocks() {
		_, _ = fill(t, s, Budget{Total: 1 << 30, Client: clientNumber(1), Upload: true}, 1)
	}
	if _, err := fill(t, s, Budget{Total: 1 << 30, Client: clientNumber(2), Upload: true}, 1000); err != nil || s.all.blocks != maxBlocks()/4+1 {
		t.Errorf("%d blocks are in use: %v", s.all.blocks, err)
	}
}

func TestStore_asksTheRealDisk(t *testing.T) {
	t.Parallel()
	s := &Store{Dir: t.TempDir()}
	if err := s.NewBuffer(Budget{Total: 1 << 60}).Fits(1 << 59); !errors.Is(err, ErrDisk) {
		t.Error(err)
	}
}

func TestStore_uploadThatCannotFitAloneIsTooLarge(t *testing.T) {
	t.Parallel()
	s := storeWith(t, 80*mib)
	for client, most := range map[netip.Addr]int64{{}: 40 * mib, clientNumber(1): 30 * mib} {
		b := s.NewBuffer(Budget{Client: client, Upload: true, DiskOnly: true})
		if large, ok := errors.AsType[*TooLargeError](b.Fits(most + mib)); !ok || large.Most != most || b.Fits(most) != nil {
			t.Errorf("%v: %v, want a limit of %d", client, large, most)
		}
	}
	if err := storeWith(t, leastFree).NewBuffer(Budget{Upload: true, DiskOnly: true}).Fits(mib); !errors.Is(err, ErrDisk) {
		t.Errorf("on a full disk: %v", err)
	}
}
