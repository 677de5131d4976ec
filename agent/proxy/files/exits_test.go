package files

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
)

func TestOtherNames_hasEachLinkThatLeadsToTheFile(t *testing.T) {
	t.Parallel()
	dir, err := filepath.EvalSymlinks(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"/www/admin/deep", "/shared/private", "/shared2", "/far"} {
		if err := os.MkdirAll(dir+name, 0o700); err != nil {
			t.Fatal(err)
		}
	}
	for link, target := range map[string]string{
		"/current": "/www", "/www/media": "/shared", "/www/admin/deep/files": "/shared", "/www/secret": "/shared/private",
		"/www/similar": "/shared2", "/www/inside": "/www/admin", "/shared/on": "/far",
	} {
		if err := os.Symlink(dir+target, dir+link); err != nil {
			t.Fatal(err)
		}
	}
	for _, c := range []struct {
		name, file string
		want       []string
	}{
		{"/media/private/a.pdf", "/shared/private/a.pdf", []string{"/admin/deep/files/private/a.pdf", "/secret/a.pdf"}},
		{"/media/on/a.pdf", "/far/a.pdf", []string{"/admin/deep/files/on/a.pdf"}},
		{"/similar/a.pdf", "/shared2/a.pdf", nil},
	} {
		got := OtherNames(dir+"/current", c.name, dir+c.file)
		if slices.Sort(got); !slices.Equal(got, c.want) {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}
