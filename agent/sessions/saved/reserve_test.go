package saved

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/store/replicate/restart"
)

func TestReserve_keepsItsBlocksAndNoSessions(t *testing.T) {
	t.Parallel()
	const size = 200_000
	dir := t.TempDir()
	path := filepath.Join(dir, "saved")
	r := &Reserve{Path: filepath.Join(dir, "reserve")}
	if got, err := r.Grow(size, size/2); got != size/2 || err != nil {
		t.Fatalf("within its limit it has %d bytes: %v", got, err)
	}
	if got, err := r.Grow(size, size); got != size || err != nil {
		t.Fatalf("it has %d bytes: %v", got, err)
	}
	first, _ := os.Stat(r.Path)
	r.Claim(path)
	if err := Write(path, restart.Manifest{}, time.Now(), func(b []byte, _ ring.Slot) []byte { return append(b, "secret"...) }); err != nil {
		t.Fatal(err)
	}

	r = &Reserve{Path: r.Path}
	if err := Take(path, loadAll, r.Reclaim); err != nil {
		t.Fatal(err)
	}
	if got, err := r.Grow(size, 0); got != size || err != nil {
		t.Fatalf("after a start without free space it has %d bytes: %v", got, err)
	}
	b, _ := os.ReadFile(r.Path)
	if now, _ := os.Stat(r.Path); !os.SameFile(first, now) || bytes.Count(b, []byte{filler}) != size {
		t.Error("the reserve is another file, or has more than filler")
	}
	if _, err := NewReader(bytes.NewReader(b), size); err == nil {
		t.Error("a reserve reads as saved sessions")
	}
}

func TestGrowing_endsAtTheFillerAfterAKill(t *testing.T) {
	t.Parallel()
	_, confirmed, changed := grown(t)
	for written := len(confirmed); written <= len(changed); written++ {
		file := append(bytes.Clone(changed[:written]), bytes.Repeat([]byte{filler}, 100)...)
		file[len(confirmed)] = filler // it is written last
		r, err := NewReader(bytes.NewReader(file), int64(len(file)))
		if err == nil {
			err = loadAll(r)
		}
		if err != nil {
			t.Fatalf("with %d of %d bytes: %v", written, len(changed), err)
		}
	}
}
