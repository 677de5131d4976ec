package files

import (
	"bytes"
	"compress/gzip"
	"errors"
	"io"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/andybalholm/brotli"
)

// openAfter writes a file with a time of modification, and opens "/a" beside it.
func openAfter(t *testing.T, d *Disk, dir, name, text string, at time.Time, codings ...Coding) *File {
	t.Helper()
	err := errors.Join(os.WriteFile(dir+name, []byte(text), 0o600), os.Chtimes(dir+name, at, at))
	f, failed := d.Open(dir, "/a", codings, nil)
	if err = errors.Join(err, failed); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(f.Release)
	return f
}

func TestETag_followsTheContent(t *testing.T) {
	t.Parallel()
	for _, size := range []int{10, maxSmall + 1, maxHashed + 1} {
		d, dir, text, nix := new(Disk), t.TempDir(), strings.Repeat("a", size), time.Unix(1, 0)
		first, next := openAfter(t, d, dir, "/a", text+"1", nix), openAfter(t, d, dir, "/a", text+"2", nix)
		if first.etag == next.etag || bytes.Contains(next.fields, []byte("Last-Modified")) {
			t.Errorf("%d bytes: %s becomes %s", size, first.etag, next.fields)
		}
		elsewhere := openAfter(t, new(Disk), t.TempDir(), "/a", text+"2", time.Now())
		if same := elsewhere.etag == next.etag; same != (size < maxHashed) || !bytes.Contains(elsewhere.fields, []byte("Last-Modified")) {
			t.Errorf("%d bytes: %s is on another machine %s", size, next.etag, elsewhere.fields)
		}
	}
}

func TestOpen_skipsACopyFromBeforeAnEdit(t *testing.T) {
	t.Parallel()
	for coding, encoder := range map[Coding]func(io.Writer) io.WriteCloser{
		"gzip": func(w io.Writer) io.WriteCloser { return gzip.NewWriter(w) },
		"br":   func(w io.Writer) io.WriteCloser { return brotli.NewWriter(w) },
	} {
		var compressed strings.Builder
		w := encoder(&compressed)
		if _, err := io.WriteString(w, "red"); err != nil || w.Close() != nil {
			t.Fatal(err)
		}
		d, dir, now := new(Disk), t.TempDir(), time.Now()
		openAfter(t, d, dir, "/a", "red", now)
		if f := openAfter(t, d, dir, "/a"+coding.extension(), compressed.String(), now.Add(-time.Minute), coding); f.Coding != coding {
			t.Errorf("%s: an older copy with the same content is not used", coding)
		}
		if f := openAfter(t, d, dir, "/a", "tan", now, coding); f.Coding != "" {
			t.Errorf("%s: the copy hides the edit", coding)
		}
	}
}

func TestDigests_hashOnceForParallelRequests(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var d digests
		var hashes atomic.Uint64
		var requests sync.WaitGroup
		for range 10 {
			requests.Go(func() {
				digest, err := d.of(digestKey{}, true, func() (uint64, error) {
					time.Sleep(time.Second)
					return hashes.Add(1), nil
				})
				if digest != 1 || err != nil {
					t.Errorf("got hash number %d, %v", digest, err)
				}
			})
		}
		requests.Wait()
	})
}
