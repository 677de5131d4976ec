package files

import (
	"compress/gzip"
	"strings"
	"testing"
	"time"
)

// rsync and tar bring back the old file with its old time, and leave the newer copy.
func TestOpen_skipsACopyFromBeforeARollback(t *testing.T) {
	t.Parallel()
	var compressed strings.Builder
	w := gzip.NewWriter(&compressed)
	if _, err := w.Write([]byte("new")); err != nil || w.Close() != nil {
		t.Fatal(err)
	}
	d, dir, now := new(Disk), t.TempDir(), time.Now()
	openAfter(t, d, dir, "/a", "new", now)
	if f := openAfter(t, d, dir, "/a.gz", compressed.String(), now, "gzip"); f.Coding != "gzip" {
		t.Fatal("the copy is not used")
	}
	again, deadline := time.Tick(100*time.Millisecond), time.After(time.Minute) // changes within a second count as one deployment
	for openAfter(t, d, dir, "/a", "old", now.Add(-time.Hour), "gzip").Coding != "" {
		select {
		case <-again:
		case <-deadline:
			t.Fatal("the copy hides the rollback")
		}
	}
}
