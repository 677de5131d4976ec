package saved

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/rondel-project/rondel/agent/member"
	"github.com/rondel-project/rondel/agent/replicate/restart"
	"github.com/rondel-project/rondel/agent/ring"
)

func sample(tb testing.TB) (path string, file []byte) {
	tb.Helper()
	path = filepath.Join(tb.TempDir(), "saved")
	if err := Write(path, restart.Manifest{Run: member.Boot{7}}, func(b []byte, h ring.Slot) []byte { return fmt.Append(b, h) }); err != nil {
		tb.Fatal(err)
	}
	file, err := os.ReadFile(path)
	if err != nil {
		tb.Fatal(err)
	}
	return path, file
}

// load checks that a slot is either loaded as it was written, or listed as lacking.
func load(t *testing.T, file []byte) (loaded ring.Slot, err error) {
	t.Helper()
	r, err := NewReader(bytes.NewReader(file), int64(len(file)))
	if err != nil {
		return 0, err
	}
	err = r.Load(func(records []byte, _ time.Duration) error {
		if string(records) != fmt.Sprint(loaded) {
			t.Fatalf("slot %d has %q", loaded, records)
		}
		loaded++
		return nil
	})
	for h := range ring.Slot(ring.Slots) {
		if r.Lacks.Has(h) != (h >= loaded) || r.Run != (member.Boot{7}) {
			t.Fatalf("%d slots are loaded, and the header is %+v", loaded, r.Header)
		}
	}
	return loaded, err
}

func TestReader_noticesFaults(t *testing.T) {
	_, file := sample(t)
	if n, err := load(t, file); n != ring.Slots || err != nil {
		t.Fatalf("%d slots of an intact file: %v", n, err)
	}
	for at := 0; at < len(file); at += 1 + at/50 {
		flipped, zeroed := bytes.Clone(file), bytes.Clone(file)
		flipped[at] ^= 0x10
		clear(zeroed[at:])
		for fault, b := range map[string][]byte{"truncated": file[:at], "flipped": flipped, "zeroed": zeroed} {
			if n, err := load(t, b); err == nil || at > len(file)/2 && n < ring.Slots/3 {
				t.Fatalf("%s at %d: %d slots, error %v", fault, at, n, err)
			}
		}
	}
}

func TestTake_onlyOnce(t *testing.T) {
	path, _ := sample(t)
	f, err := Take(path)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = f.Close() }()
	if info, err := f.Stat(); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("others can read the file: %v, %v", info, err)
	}
	if _, err := Take(path); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the second time: %v", err)
	}
}

func FuzzReader(f *testing.F) {
	_, file := sample(f)
	f.Add(file[:300])
	f.Fuzz(func(t *testing.T, file []byte) {
		r, err := NewReader(bytes.NewReader(file), int64(len(file)))
		if err == nil && r.Load(func([]byte, time.Duration) error { return nil }) != nil && !r.Lacks.Has(ring.Slots-1) {
			t.Error("the last slot of a corrupt file counts")
		}
	})
}
