package e2e

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/rondel-project/rondel/api"
)

func TestProxyCookie_opensItsSessionOnlyAtItsOwnSite(t *testing.T) {
	t.Parallel()
	n := unstarted(t, 1)[0]
	app := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if id := r.FormValue("login"); id != "" {
			w.Header().Set("Rondel-Session", id)
		}
		_, _ = io.WriteString(w, r.Header.Get("Rondel-Session"))
	}))
	t.Cleanup(app.Close)
	n.Args = append(n.Args, withConfig(t, fmt.Sprintf(`
		service "shop" {
		  address = "127.0.0.1"
		  port    = %d
		}
		route "all" {
		  service = "shop"
		}
		route "admin" {
		  service = "shop"
		  path    = "/admin"
		  sticky { cookie = "ADMIN" }
		}
		route "wide" {
		  service = "shop"
		  host    = "*.wide.example"
		  sticky { domain = "wide.example" }
		}`, app.Listener.Addr().(*net.TCPAddr).Port)))
	cluster{n}.startAll(t)
	visit := func(host, path, cookie string) (id, newCookie string) {
		t.Helper()
		until(t, soon, "the proxy serves", func(ctx context.Context) error {
			r, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+n.Place.Proxy()+path, nil)
			if err != nil {
				return err
			}
			r.Host, r.Header["Cookie"] = host, []string{cookie}
			resp, err := http.DefaultClient.Do(r)
			if err != nil {
				return err
			}
			defer func() { _ = resp.Body.Close() }()
			text, err := io.ReadAll(resp.Body)
			if id = string(text); resp.StatusCode != http.StatusOK {
				return fmt.Errorf("%s: %s", resp.Status, text)
			}
			newCookie, _, _ = strings.Cut(resp.Header.Get("Set-Cookie"), ";")
			return err
		})
		return id, newCookie
	}
	created, err := n.API.Sessions().Create(t.Context(), api.SessionCreate{})
	if err != nil {
		t.Fatal(err)
	}
	same := func(cookie string) string { return cookie }
	renamed := func(cookie string) string { return strings.Replace(cookie, "RONDEL=", "ADMIN=", 1) }
	unsealed := func(cookie string) string { return cookie[:strings.LastIndexByte(cookie, '.')] }
	for _, c := range []struct {
		from, to, path string
		copied         func(string) string
		opens          bool
	}{
		{"a.example", "A.example:8443", "/", same, true},
		{"a.example", "b.example", "/", same, false},
		{"a.example", "b.example", "/", unsealed, false},
		{"a.example", "www.a.example", "/", same, false},
		{"a.example", "a.example", "/admin", renamed, false},
		{"a.example", "a.wide.example", "/", same, false},
		{"a.wide.example", "b.wide.example", "/", same, true},
		{"a.wide.example", "a.example", "/", same, false},
		{"10.0.0.1", "[::1]:8780", "/", same, true},
		{"10.0.0.1", "a.example", "/", same, false},
	} {
		minted, ofProxy := visit(c.from, "/", "")
		_, ofApplication := visit(c.from, "/?login="+created.ID, "")
		for id, cookie := range map[string]string{minted: ofProxy, created.ID: ofApplication} {
			if got, _ := visit(c.from, "/", cookie); got != id {
				t.Errorf("a cookie is not valid at %s, which has set it", c.from)
			}
			if got, _ := visit(c.to, c.path, c.copied(cookie)); (got == id) != c.opens {
				t.Errorf("a cookie of %s at %s%s: want %v", c.from, c.to, c.path, c.opens)
			}
		}
	}
}
