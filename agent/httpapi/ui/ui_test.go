package ui

import (
	"net/http"
	"net/http/httptest"
	"net/netip"
	"regexp"
	"strings"
	"testing"
)

// The page loads nothing from other servers, and all files that it names exist.
func TestHandler(t *testing.T) {
	t.Parallel()
	agents := []netip.AddrPort{netip.MustParseAddrPort("10.0.0.11:8700"), netip.MustParseAddrPort("10.0.0.12:8700")}
	get := func(path string, header ...string) *httptest.ResponseRecorder {
		r := httptest.NewRequest(http.MethodGet, path, nil)
		for i := 0; i < len(header); i += 2 {
			r.Header.Set(header[i], header[i+1])
		}
		w := httptest.NewRecorder()
		Handler(func() []netip.AddrPort { return agents }).ServeHTTP(w, r)
		return w
	}
	for _, want := range []string{" 'self' 10.0.0.11:8700 10.0.0.12:8700;", " *;"} {
		if got := get("/ui/").Header().Get("Content-Security-Policy"); !strings.Contains(got, "connect-src"+want) {
			t.Errorf("the page may connect to %s, not to%s", got, want)
		}
		agents = append(agents, netip.MustParseAddrPort("[2001:db8::1]:8700"))
	}
	named := regexp.MustCompile(`(?:src=|href=|from )["'](?:\./)?([\w./]+\.\w+)["']`)
	seen := map[string]bool{}
	for todo := []string{"index.html"}; len(todo) > 0; todo = todo[1:] {
		name := todo[0]
		if seen[name] {
			continue
		}
		seen[name] = true
		w := get("/ui/" + name)
		if w.Code != http.StatusOK {
			t.Errorf("%s: %d", name, w.Code)
		}
		if w := get("/ui/"+name, "If-None-Match", w.Header().Get("ETag")); w.Code != http.StatusNotModified {
			t.Errorf("%s again: %d", name, w.Code)
		}
		if !strings.HasPrefix(name, "vendor/") {
			for _, m := range named.FindAllStringSubmatch(w.Body.String(), -1) {
				todo = append(todo, m[1])
			}
		}
	}
	if len(seen) < 12 {
		t.Errorf("only %v", seen)
	}
	for path, want := range map[string]int{"/": 302, "/ui": 302, "/ui/": 200, "/ui/nothing": 404, "/ui/vendor": 404, "/ui/../ui.go": 404, "/x": 404} {
		if got := get(path).Code; got != want {
			t.Errorf("%s: %d, want %d", path, got, want)
		}
	}
}
