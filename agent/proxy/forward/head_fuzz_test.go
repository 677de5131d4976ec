package forward

import (
	"bufio"
	"bytes"
	"net/http"
	"net/netip"
	"regexp"
	"strings"
	"testing"

	"github.com/rondel-project/rondel/agent/protocol/http1"
	"github.com/rondel-project/rondel/agent/proxy/header"
)

// headOf returns the first head of a message, if http1 finds one, and the bytes after it.
func headOf(in []byte) (head, rest []byte, ok bool) {
	i := bytes.Index(in, []byte("\r\n\r\n"))
	if i < 0 {
		return nil, nil, false
	}
	return bytes.Clone(in[:i+4]), in[i+4:], true
}

var notAlphanumeric = regexp.MustCompile("[^0-9A-Za-z]")

// FuzzRequestHead checks the head that instances get for any request. It is one valid head,
// for net/http's parser and for ours, with the client's method, target, host and framing.
// Rondel's own fields have the values that Rondel set.
func FuzzRequestHead(f *testing.F) {
	for _, head := range []string{
		"POST / HTTP/1.1\r\nHost: x\r\nContent-Length: 3\r\nContent_Length: 4\r\nTransfer.Encoding: chunked\r\n\r\n",
		"POST / HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\nTrailer: a\r\nExpect: 100-continue\r\n\r\n",
		"GET http://x/a?b HTTP/1.0\r\nConnection: keep-alive, X-Hop\r\nX-Hop: 1\r\nProxy: x\r\n\r\n",
		"OPTIONS * HTTP/1.1\r\nHost: x\r\nMax-Forwards: 3\r\n\r\n",
	} {
		f.Add([]byte(head), false)
	}
	f.Add([]byte("GET / HTTP/1.1\r\nHost: [2001:db8::1]:81\r\nX-Forwarded-For: 192.0.2.66\r\nX_Forwarded_For: 9.9.9.9\r\nForwarded: for=_x\r\n"+
		"rondel_session: theirs\r\nRondel-Request-Id: theirs\r\nConnection: X-Hop, Rondel-Session\r\nX-Hop: 1\r\nTE: trailers, gzip\r\n\r\n"), true)
	f.Add([]byte("GET / HTTP/1.1\r\nHost: x\r\nRondel.Session: x\r\nCookie: a; RONDEL=x;\tRONDEL =y; b\r\n\r\n"), false)
	f.Add([]byte("GET /ws HTTP/1.1\r\nHost: x\r\nConnection: Upgrade\r\nUpgrade: h2c, websocket\r\n\r\n"), false)
	plain, trusting := newForwarder(), newForwarder(netip.MustParsePrefix("192.0.2.0/24"))
	f.Fuzz(func(t *testing.T, in []byte, trusted bool) {
		p := plain
		if trusted {
			p = trusting
		}
		head, _, ok := headOf(in)
		if !ok {
			return
		}
		x, ok := p.exchange(head)
		if !ok {
			return
		}
		out := x.appendRequest(nil)
		var q http1.Request
		if err := q.Parse(bytes.Clone(out)); err != nil {
			t.Fatalf("%q leaves as %q: %v", head, out, err)
		}
		if bytes.Count(out, []byte("\r\n\r\n")) != 1 || !bytes.HasSuffix(out, []byte("\r\n\r\n")) {
			t.Fatalf("%q leaves as several heads: %q", head, out)
		}
		host := x.Request.Host
		if host == nil {
			host = []byte("192.0.2.9:80")
		}
		if !bytes.Equal(q.Method, x.Request.Method) || !bytes.Equal(q.Target, x.Request.Target) || !bytes.Equal(q.Host, host) ||
			q.Framing != x.Request.Framing || q.HasLength() != x.Request.HasLength() || q.Length != x.Request.Length || q.Minor != 1 {
			t.Fatalf("%q leaves as %q", head, out)
		}
		r, err := http.ReadRequest(bufio.NewReader(bytes.NewReader(out)))
		if err != nil {
			if q.Target[0] == '/' || q.Target[0] == '*' {
				// Its URL parser refuses some targets that the proxy passes on unchanged.
				r, err = http.ReadRequest(bufio.NewReader(bytes.NewReader(bytes.Replace(out, q.Target, []byte("/"), 1))))
			}
			if err != nil {
				t.Fatalf("%q leaves as %q, which others do not read: %v", head, out, err)
			}
		}
		for name, want := range map[string]string{"Rondel-Session": "ours", "Rondel-Request-Id": string(x.RequestID[:])} {
			if v := r.Header.Values(name); len(v) != 1 || v[0] != want {
				t.Fatalf("%q leaves with %s %q", head, name, v)
			}
		}
		for name := range r.Header {
			if dashed := notAlphanumeric.ReplaceAllString(name, "-"); dashed != name && header.Reserved([]byte(dashed)) {
				t.Fatalf("%q leaves with a field %s", head, name)
			}
		}
		if own := r.CookiesNamed("RONDEL"); len(own) > 0 {
			t.Fatalf("%q leaves with the cookie %v", head, own)
		}
		if v := r.Header.Values("X-Forwarded-For"); len(v) != 1 || !trusted && v[0] != "192.0.2.1" || !strings.HasSuffix(v[0], "192.0.2.1") {
			t.Fatalf("%q leaves with X-Forwarded-For %q", head, v)
		}
		for _, name := range []string{"Keep-Alive", "Proxy-Connection", "Http2-Settings", "Trailer"} {
			if r.Header.Get(name) != "" {
				t.Fatalf("%q leaves with %s", head, name)
			}
		}
		if up := r.Header.Get("Upgrade"); up != "" && !strings.EqualFold(up, "websocket") {
			t.Fatalf("%q asks for %q", head, up)
		}
	})
}

// FuzzResponseHead checks the head that clients get for any response: one valid head with
// at most one framing field and one cookie of Rondel's.
func FuzzResponseHead(f *testing.F) {
	for _, head := range []string{
		"HTTP/1.1 200 OK\r\nRondel-Session: drop\r\nContent-Length: 1\r\n\r\n",
		"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\nContent-Length: 1\r\nSet-Cookie: RONDEL=x\r\n\r\n",
		"HTTP/1.1 204 No Content\r\nContent-Length: 1\r\nConnection: close\r\n\r\n",
		"HTTP/1.0 304 Not Modified\r\nContent_Length: 3\r\n\r\n", "HTTP/1.1 103 Early Hints\r\nLink: </a>\r\n\r\n",
	} {
		f.Add([]byte(head), uint8(0))
		f.Add([]byte(head), uint8(3))
	}
	asks := [4]string{
		"GET / HTTP/1.1\r\nHost: x\r\n\r\n", "HEAD / HTTP/1.1\r\nHost: x\r\nCookie: RONDEL=v9~1~1~x.12345678901\r\n\r\n",
		"GET / HTTP/1.0\r\nConnection: keep-alive\r\n\r\n", "POST / HTTP/1.1\r\nHost: x\r\nContent-Length: 0\r\n\r\n",
	}
	p := newForwarder()
	f.Fuzz(func(t *testing.T, in []byte, kind uint8) {
		head, _, ok := headOf(in)
		if !ok {
			return
		}
		x, ok := p.exchange([]byte(asks[kind&3]))
		if !ok {
			t.Fatal("refused")
		}
		if x.Response.Parse(head, x.Request.Method) != nil || x.Response.Status == 101 {
			return
		}
		chunk := x.Response.Framing == http1.UntilClose && x.Request.Minor > 0
		out := x.appendResponse(nil, kind&4 == 0, chunk)
		if x.Response.Status < 200 {
			out = x.appendInterim(nil)
		}
		if bytes.Count(out, []byte("\r\n\r\n")) != 1 || !bytes.HasSuffix(out, []byte("\r\n\r\n")) {
			t.Fatalf("%q leaves as several heads: %q", head, out)
		}
		r, err := http.ReadResponse(bufio.NewReader(bytes.NewReader(out)), &http.Request{Method: string(x.Request.Method)})
		if err != nil {
			t.Fatalf("%q leaves as %q, which others do not read: %v", head, out, err)
		}
		lower := bytes.ToLower(out)
		lengths, codings := bytes.Count(lower, []byte("\r\ncontent-length:")), bytes.Count(lower, []byte("\r\ntransfer-encoding:"))
		if lengths+codings > 1 || (r.StatusCode < 200 || r.StatusCode == 204) && lengths+codings > 0 || x.Request.Minor == 0 && codings > 0 {
			t.Fatalf("%q leaves as %q", head, out)
		}
		if x.Response.Framing == http1.Sized && r.ContentLength != x.Response.Length || r.StatusCode != x.Response.Status {
			t.Fatalf("%q leaves as %q", head, out)
		}
		if len(r.Header.Values("Rondel-Session")) != 0 || r.StatusCode >= 200 && (len(r.Header.Values("Rondel-Request-Id")) != 1 || r.Header.Get("Rondel-Request-Id") != string(x.RequestID[:]) || r.Header.Get("Date") == "") {
			t.Fatalf("%q leaves with %v", head, r.Header)
		}
		cookies := 0
		for _, c := range r.Header.Values("Set-Cookie") {
			if strings.HasPrefix(c, "RONDEL=ours.") || strings.HasPrefix(c, "RONDEL=; Max-Age=0") {
				cookies++
			}
		}
		if came := bytes.Count(bytes.ToLower(head), []byte("rondel=")); cookies > 1+came {
			t.Fatalf("%q leaves with %d cookies", head, cookies)
		}
	})
}
