package affinity

import (
	"strings"
	"testing"

	"github.com/rondel-project/rondel/agent/protocol/http1"
	"github.com/rondel-project/rondel/agent/proxy/route"
)

// heldBackBy returns the values of SameSite with which a browser may have held its cookie back.
func heldBackBy(method, host, fields string) (string, error) {
	var q http1.Request
	if err := q.Parse([]byte(method + " / HTTP/1.1\r\nHost: " + host + "\r\n" + fields + "\r\n\r\n")); err != nil {
		return "", err
	}
	var modes []string
	for _, mode := range []route.SameSite{"Strict", "Lax", "None"} {
		rt := route.Route{Sticky: route.Sticky{Cookie: "RONDEL", SameSite: mode}}
		if c := (Client{Resolver: &Resolver{sessions: struct{ Sessions }{}}, request: &q, route: &rt}); c.MayHoldBack() {
			modes = append(modes, string(mode))
		}
	}
	return strings.Join(modes, " "), nil
}

func TestMayHoldBack(t *testing.T) {
	t.Parallel()
	const cross = "Sec-Fetch-Site: cross-site"
	for _, c := range []struct{ method, host, fields, want string }{
		{"POST", "a.com", "Accept: */*", ""},
		{"POST", "a.com", cross, "Strict Lax"},
		{"POST", "a.com", cross + "\r\nCookie: other=1", "Strict Lax"},
		{"POST", "a.com", cross + "\r\nCookie: RONDEL=expired", ""},
		{"GET", "a.com", cross + "\r\nSec-Fetch-Dest: document", "Strict"},
		{"GET", "a.com", cross + "\r\nSec-Fetch-Dest: iframe", "Strict Lax"},
		{"GET", "a.com", cross + "\r\nSec-Fetch-Mode: no-cors", "Strict Lax"},
		{"POST", "a.com", "Sec-Fetch-Site: same-origin\r\nOrigin: null", ""},
		{"GET", "a.com", "Sec-Fetch-Site: none", ""},
		{"POST", "a.com", "Referer: http://b.com/", ""},
		{"POST", "a.com", "Origin: null", "Strict Lax"},
		{"POST", "WWW.A.com:81", "Origin: http://pay.a.com:82", ""},
		{"POST", "a.co.uk", "Origin: http://b.co.uk", "Strict Lax"},
		{"POST", "10.0.0.1", "Origin: http://10.1.0.1", "Strict Lax"},
		{"POST", "[::1]:81", "Origin: http://[::1]:82", ""},
		{"GET", "shop", "Referer: http://pay/to/http://shop/", "Strict"},
		{"GET", "a.com", "Cookie: RONDEL-set=1.1", "Strict"},
		{"GET", "a.com", "Cookie: RONDEL-set=1.1\r\nReferer: http://a.com/", ""},
	} {
		if got, err := heldBackBy(c.method, c.host, c.fields); got != c.want || err != nil {
			t.Errorf("%q: %q, %v", c, got, err)
		}
	}
}

// The values are bounded by the limit for a request's headers.
func FuzzMayHoldBack(f *testing.F) {
	f.Add("POST", "a.com", "Origin: http://[")
	f.Add("GET", "a.com.", "Referer: ://..:/")
	f.Fuzz(func(t *testing.T, method, host, fields string) {
		if got, err := heldBackBy(method, host, fields); err == nil && !strings.HasPrefix("Strict Lax", got) {
			t.Errorf("held back by %q: Strict holds back all that Lax does, and None nothing", got)
		}
	})
}
