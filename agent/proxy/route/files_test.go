package route

import "testing"

func TestMatchPath_anyDepth(t *testing.T) {
	t.Parallel()
	for pattern, names := range map[string]map[string]bool{
		"/**/*.php":      {"/a.php": true, "/a/b/c.php": true, "/a.php/b": false, "/": false},
		"/a/**/db/*.xml": {"/a/db/x.xml": true, "/a/db/b/db/x.xml": true, "/a/db/b/x.xml": false, "/b/a/db/x.xml": false},
		"/**/a/**/b":     {"/a/b": true, "/x/a/y/z/b": true, "/x/b": false},
		"/a/**":          {"/a/b": true, "/a/b/c": false},
		"/a**/b":         {"/ax/b": true, "/a/x/b": false},
	} {
		for name, want := range names {
			if MatchPath(pattern, name) != want {
				t.Errorf("%s and %s: want %v", pattern, name, want)
			}
		}
	}
}
