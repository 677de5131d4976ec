package ui

import (
	"bytes"
	"crypto/sha256"
	"embed"
	"encoding/hex"
	"io/fs"
	"net/http"
	"net/netip"
	"strings"
	"time"
)

//go:embed page
var files embed.FS

// Handler serves the page at /ui/, and leads there from /. The function agents returns where the
// members serve the API.
func Handler(agents func() []netip.AddrPort) http.Handler {
	page, err := fs.Sub(files, "page")
	if err != nil {
		panic(err) // the folder is part of the program
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		name, ok := strings.CutPrefix(r.URL.Path, "/ui/")
		if r.URL.Path == "/" || r.URL.Path == "/ui" {
			http.Redirect(w, r, "/ui/", http.StatusFound)
			return
		}
		if name == "" {
			name = "index.html"
		}
		data, err := fs.ReadFile(page, name)
		if !ok || err != nil {
			http.Error(w, "There is nothing here. The page is at /ui/, the API at /v1/.", http.StatusNotFound)
			return
		}
		h := w.Header()
		policy := "default-src 'self'; connect-src " + sources(agents()) + "; img-src 'self' data:; frame-ancestors 'none'; base-uri 'none'; form-action 'none'"
		sum := sha256.Sum256(append([]byte(policy), data...)) // a browser may keep the policy with the file
		h.Set("ETag", `"`+hex.EncodeToString(sum[:8])+`"`)
		h.Set("Cache-Control", "no-cache") // another version of the agent has other files
		h.Set("X-Content-Type-Options", "nosniff")
		h.Set("Referrer-Policy", "no-referrer") // the address may contain a session id
		h.Set("Content-Security-Policy", policy)
		http.ServeContent(w, r, name, time.Time{}, bytes.NewReader(data))
	})
}

// sources names the agents for the page's policy: if its own agent stops responding, the page asks
// the others whether they do, to go on with one of them.
func sources(agents []netip.AddrPort) string {
	out := "'self'"
	for _, at := range agents {
		if at.Addr().Is6() {
			return "*" // a policy cannot name such an address
		}
		out += " " + at.String()
	}
	return out
}
