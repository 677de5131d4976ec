package files

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/rondel-project/rondel/agent/protocol/http1"
	"github.com/rondel-project/rondel/agent/proxy/route"
)

func must(t testing.TB, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

func put(path, content string) error {
	return errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(content), 0o644))
}

// content returns what a request for the path gets, or "".
func content(t testing.TB, d *Disk, root, path string) string {
	t.Helper()
	f, err := d.Open(root, Name(string(route.CleanPath([]byte(path)))), []Coding{"gzip"}, nil)
	if err != nil {
		return ""
	}
	defer f.Release()
	all, err := io.ReadAll(f.reader())
	must(t, err)
	return string(all)
}

func FuzzOpen_servesNoSecret(f *testing.F) {
	root := f.TempDir() + "/public"
	for _, name := range []string{
		"../outside", "../public2/a", ".env", ".git/config", ".well-known/.a", "a.php", "b.PHP", "a.php.bak", "a.php~", "a.php.gz", "a.phtml", "a.php5", "a.inc.php", "db.inc",
		"db.inc.bak", "db.inc~", "db.inc.orig", "db.inc.gz", "db.INC.1", "db.inc_old", "#db.inc#", "db.inc.txt", "db.inc.tar.gz", "a.php.txt", "a.php.html", "a.php.zip",
	} {
		must(f, put(filepath.Join(root, name), "secret"))
		f.Add(name)
	}
	for name, target := range map[string]string{"up": "..", "out": root + "2/a", "env": ".env", "source.txt": "a.php", "git": ".git", "a.txt.gz": "../outside", "loop": "loop"} {
		must(f, os.Symlink(target, root+"/"+name))
		f.Add(name)
	}
	must(f, put(root+"/a.txt", "public"), syscall.Mkfifo(root+"/fifo", 0o644))
	for _, seed := range []string{"a.txt", "fifo", "up/outside", "git/config", "%2e%2e%2foutside", "%2eenv", "a.ph%70", "a.php/", "a.php/.", "a.php%00.txt"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, path string) {
		if content(t, new(Disk), root, "/"+path) == "secret" {
			t.Errorf("%q is served", path)
		}
		if part, _ := new(Disk).ReadPart(root, Query{Name: []byte("/" + path)}, nil); string(part.Data) == "secret" {
			t.Errorf("%q is sent to another agent", path)
		}
	})
}

func TestOpen_servesOrdinaryNamesAndLinksInside(t *testing.T) {
	t.Parallel()
	root := t.TempDir()
	names := []string{"a b.txt", "ü\xff", ".well-known/a", "mode.php.js", "php/php.ini.txt", "a.pharmacy.pdf", "a..b", "Acme.Inc.pdf", "menu.inc.html", "a.inc.js.gz", "a.include",
		"Learning.PHP.pdf", "intro.php.mp4", "talk.php.docx"}
	for _, name := range names {
		must(t, put(root+"/"+name, "public"))
	}
	must(t, os.Symlink("a b.txt", root+"/relative"), os.Symlink(root+"/php", root+"/absolute"))
	for _, name := range append(names, "relative", "absolute/php.ini.txt") {
		if got := content(t, new(Disk), root, "/"+name); got != "public" {
			t.Errorf("%q has %q", name, got)
		}
	}
}

func TestOpen_seesEveryChangeAtOnce(t *testing.T) {
	t.Parallel()
	dir, d, then := t.TempDir(), new(Disk), time.Unix(1e9, 0)
	root := dir + "/current"
	write := func(name, text string) { must(t, put(dir+name, text), os.Chtimes(dir+name, then, then)) }
	want := func(name, text string) {
		t.Helper()
		if got := content(t, d, root, name); got != text {
			t.Fatalf("%s has %.20q, want %.20q", name, got, text)
		}
	}
	write("/v1/a", "one")
	write("/v1/b", "one")
	write("/v2/b", "new")
	large := strings.Repeat("x", maxSmall)
	write("/v1/c", "one"+large)
	write("/v2/c", "new"+large)
	defer d.memory.forget()
	must(t, os.Symlink("v1", root))
	for end := time.Now().Add(time.Minute); len(d.memory.files)+len(d.memory.open) < 3; <-time.After(50 * time.Millisecond) {
		want("/a", "one")
		want("/b", "one")
		want("/c", "one"+large)
		if time.Now().After(end) {
			t.Fatal("files are not kept")
		}
	}
	want("/c", "one"+large)
	for _, text := range []string{"two", "six"} { // with the same size and time
		write("/v1/a", text)
		want("/a", text)
	}
	must(t, os.Remove(root), os.Symlink("v2", root))
	want("/a", "")
	want("/b", "new")
	want("/c", "new"+large)
}

// goneClient has closed its connection.
type goneClient struct{}

func (goneClient) Space() []byte             { return nil }
func (goneClient) Begin([]byte)              {}
func (goneClient) Write([]byte) (int, error) { return 0, io.ErrClosedPipe }
func (goneClient) ReadFrom(r io.Reader) (int64, error) {
	_, _ = r.Read(make([]byte, 4096))
	return 0, io.ErrClosedPipe
}

func TestServe_abortedRangesDoNotDisturbTheNextRequest(t *testing.T) {
	t.Parallel()
	root, d, text := t.TempDir(), new(Disk), strings.Repeat("0123456", maxSmall)
	defer d.memory.forget()
	var q http1.Request
	must(t, put(root+"/a", text), q.Parse([]byte("GET /a HTTP/1.1\r\nHost: x\r\nRange: bytes=100-199,300-399\r\n\r\n")))
	for end := time.Now().Add(time.Minute); len(d.memory.open) == 0; <-time.After(50 * time.Millisecond) {
		if content(t, d, root, "/a") != text || time.Now().After(end) {
			t.Fatal("the file is not kept open")
		}
	}
	for range 20 {
		f, err := d.Open(root, "/a", nil, nil)
		must(t, err)
		f.Serve(goneClient{}, &q, Extra{})
		f.Release()
		runtime.Gosched()
		if got := content(t, d, root, "/a"); got != text {
			t.Fatalf("the next request gets %d of %d bytes", len(got), len(text))
		}
	}
}

func TestOpenRemote_failsIfTheFileChanges(t *testing.T) {
	t.Parallel()
	root := t.TempDir()
	must(t, put(root+"/a", strings.Repeat("a", 2*PartSize)))
	f, err := OpenRemote(Query{Name: []byte("/a")}, func(q Query) (Part, error) { return new(Disk).ReadPart(root, q, nil) }, nil)
	must(t, err, put(root+"/a", strings.Repeat("b", 3*PartSize)))
	if got, err := io.ReadAll(f.reader()); !errors.Is(err, errChanged) || strings.Contains(string(got), "b") {
		t.Errorf("read %d bytes, error %v", len(got), err)
	}
}
