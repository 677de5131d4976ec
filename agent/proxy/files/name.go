package files

import (
	"mime"
	"path"
	"runtime"
	"slices"
	"strings"
)

const (
	index   = "index.html"
	maxName = 4096 // bytes of a path
)

// Name returns the name below a root for a decoded and cleaned path, or "" if no such file may be
// served. A name begins with a slash.
func Name(clean string) string {
	if strings.HasSuffix(clean, "/") {
		clean += index
	}
	if !isPublic(clean) {
		return ""
	}
	return clean
}

// isPublic reports whether a file of this name may be served.
func isPublic(name string) bool {
	name, rooted := strings.CutPrefix(name, "/")
	if !rooted || len(name) > maxName || strings.ContainsAny(name, "\x00\\") {
		return false
	}
	if runtime.GOOS == "windows" && strings.ContainsAny(name, ":~") { // streams and short names are aliases
		return false
	}
	for segment := range strings.SplitSeq(name, "/") {
		if segment == "" || segment[0] == '.' && segment != ".well-known" {
			return false
		}
	}
	return !isPHP(strings.ToLower(path.Base(name)))
}

// isPHP reports whether a name in lower case is that of PHP source, or of a copy of it such as
// "config.php.bak". "mode.php.js" is neither.
func isPHP(base string) bool {
	_, extensions, _ := strings.Cut(base, ".")
	for e := range strings.SplitSeq(extensions, ".") {
		if end := strings.IndexFunc(e, func(r rune) bool { return r < 'a' || r > 'z' }); end >= 0 {
			e = e[:end] // as in "php5", "php~" and "php_old"
		}
		switch e {
		case "php", "phps", "pht", "phtml", "phar":
			return !slices.Contains([]string{".css", ".js"}, path.Ext(base)) && !strings.HasPrefix(Type(base), "image/")
		}
	}
	return path.Ext(base) == ".inc"
}

// webTypes are those that package mime may know only from the system's table, which containers lack.
var webTypes = map[string]string{
	".map":         "application/json",
	".otf":         "font/otf",
	".ttf":         "font/ttf",
	".webmanifest": "application/manifest+json",
	".woff":        "font/woff",
	".woff2":       "font/woff2",
}

// Type returns the Content-Type for a name. It never looks at the content, which could turn an
// upload into a web page.
func Type(name string) string {
	extension := strings.ToLower(path.Ext(name))
	if t := webTypes[extension]; t != "" {
		return t
	}
	if t := mime.TypeByExtension(extension); t != "" {
		return t
	}
	return "application/octet-stream"
}
