package route

import (
	"iter"
	"strings"
)

// copyExtensions are what compressors, editors and people append to the name of a file.
var copyExtensions = [...]string{".gz", ".br", ".zst", ".bz2", ".xz", "~", ".bak", ".backup", ".old", ".orig", ".save", ".swp", ".tmp"}

// maxCopies is how many extensions are cut from one name.
const maxCopies = 4

// Originals yields the names of which a file may be a copy: "a.sql.gz" and "a.sql" for "a.sql.gz.bak".
func Originals[S string | []byte](name S) iter.Seq[S] {
	return func(yield func(S) bool) {
		end := len(name)
		for range maxCopies {
			n := copyExtension(name[:end])
			if end -= n; n == 0 || !yield(name[:end]) {
				return
			}
		}
	}
}

// copyExtension returns the length of the extension that marks a copy, or 0.
func copyExtension[S string | []byte](name S) int {
	for _, e := range &copyExtensions {
		if at := len(name) - len(e); at > 0 && name[at] == e[0] && name[at-1] != '/' && strings.EqualFold(string(name[at:]), e) {
			return len(e)
		}
	}
	return 0
}

// unnumbered returns a name without a final number, as in "page.html.1". Rules for paths do not use it, because
// "/v1.2" is no copy of "/v1".
func unnumbered(name string) string {
	if rest := strings.TrimRight(name, "0123456789"); rest != name && strings.HasSuffix(rest, ".") {
		return rest[:len(rest)-1]
	}
	return name
}
