package httpapi

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httputil"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/rondel-project/rondel/agent/httpapi/dispatch"
	"github.com/rondel-project/rondel/agent/store/session"
)

// sendAll sends bytes, closes its half of the connection, and returns the responses without
// the parts that may differ.
func sendAll(t testing.TB, base, text string) (out []string) {
	c, err := net.Dial("tcp", strings.TrimPrefix(base, "http://"))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	c.SetDeadline(time.Now().Add(time.Minute))
	go func() {
		io.WriteString(c, text) // the other side may close before it has read everything
		c.(*net.TCPConn).CloseWrite()
	}()
	in := bufio.NewReader(c)
	for {
		resp, err := http.ReadResponse(in, nil)
		if err != nil {
			return out
		}
		resp.Header.Del("Date")
		resp.Header.Del("Connection")
		resp.Close = false
		b, err := httputil.DumpResponse(resp, true)
		if err != nil {
			return append(out, err.Error())
		}
		out = append(out, times.ReplaceAllString(string(b), ""))
	}
}

var times = regexp.MustCompile(`"(Accessed|Expires)": ?"[^"]*"`)

// Operations get the same responses in event loops, in goroutines and through net/http. ID
// represents the id of an existing session.
func FuzzCarriers_sameResponses(f *testing.F) {
	put := func(method, fields, body string) string {
		return fmt.Sprintf("%s /v1/sessions/ID HTTP/1.1\r\nHost: 127.0.0.1\r\n%sContent-Length: %d\r\n\r\n%s", method, fields, len(body), body)
	}
	get := func(fields string) string {
		return "GET /v1/sessions/ID HTTP/1.1\r\nHost: localhost:1\r\n" + fields + "\r\n"
	}
	attribute := func(method, name, fields, body string) string {
		return fmt.Sprintf("%s /v1/sessions/ID/attributes/%s HTTP/1.1\r\nHost: 127.0.0.1\r\n%sContent-Length: %d\r\n\r\n%s", method, name, fields, len(body), body)
	}
	for _, s := range []string{
		get(""),
		get("") + get("User-Agent: x\r\nAccept: */*\r\n") + get("If-None-Match: \"7-1\"\r\n") + get("If-None-Match: *\r\n"),
		get("If-None-Match: nonsense\r\n") + get(""),
		get("If-None-Match: \"a\"\r\nif-none-match: \"7-1\"\r\n") + get("Traceparent: 00-1-2-01\r\nCookie: a=b\r\n"),
		get("Pragma: no-cache\r\n") + get("Connection: close\r\n") + get(""),
		get("Origin: http://evil.example\r\n") + get(""),
		get("Host: a\r\n"),
		"GET /v1/sessions/ID HTTP/1.1\r\nHost: evil.example\r\n\r\n",
		"GET /v1/sessions/ID HTTP/1.1\r\n\r\n",
		"GET /v1/sessions/ID HTTP/1.0\r\n\r\n",
		"GET /v1/sessions/ID HTTP/1.1\nHost: a\n\n",
		"\r\n" + get(""),
		"GET /v1/sessions/ID?touch HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\nGET /v1/sessions/ID?pretty&consistency=stale HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n",
		"GET /v1/sessions/ID? HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\nGET /v1/sessions/ID?no HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\nGET /v1/sessions/ID?a=%zz HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n",
		"GET /v1/sessions/" + strings.Repeat("x", session.IDLen) + " HTTP/1.1\r\nHost: web1\r\n\r\n",
		"GET /v1/sessions/" + strings.Repeat("%78", session.IDLen/3) + " HTTP/1.1\r\nHost: web1\r\n\r\n",
		put("PUT", "", `{"Attributes":{"b":2}}`) + get("") + put("PATCH", "", `{"Attributes":{"b":null,"c":{"Base64":"AA==","ContentType":"x/y"}}}`) + get(""),
		put("PUT", "If-Match: \"7-1\"\r\n", `{"Attributes":{}}`) + put("PUT", "If-Match: \"7-1\"\r\n", `{"Attributes":{}}`),
		put("PUT", "Idempotency-Key: k\r\n", `{"Attributes":{"b":3}}`) + put("PUT", "Idempotency-Key: k\r\n", `{"Attributes":{"b":3}}`) + put("PUT", "Idempotency-Key: k\r\n", `{"Attributes":{"b":4}}`),
		put("PUT", "Idempotency-Key: k\r\nIdempotency-Key: l\r\n", `{"Attributes":{"b":3}}`),
		put("PUT", "", ``) + put("PUT", "", `{`) + put("PUT", "", `{"Attributes":1}`) + put("PUT", "", "{\"Attributes\":{\"\xff\":1}}") + get(""),
		put("PUT", "Expect: 100-continue\r\n", `{"Attributes":{}}`),
		put("PUT", "", `{"Attributes":{"b":"`+strings.Repeat("x", 80_000)+`"}}`) + get(""),
		put("GET", "", `{}`) + get(""),
		attribute("PUT", "a%2Fb", "Content-Type: text/plain\r\n", "x") + attribute("GET", "a%2fb", "", "") + attribute("GET", "a%2Fb", "If-None-Match: \"7-2\"\r\n", "") + attribute("DELETE", "a%2Fb", "", ""),
		attribute("PUT", "j", "Content-Type: application/json\r\n", " [1, 2] ") + attribute("POST", "j/append", "", `{"Value":3}`) + attribute("GET", "j", "", "") + attribute("PUT", "e", "", "") + attribute("GET", "e", "", ""),
		attribute("POST", "n/incr", "", `{"By":2}`) + attribute("POST", "n/incr", "", "") + attribute("POST", "n/incr", "", "[") + attribute("GET", `"`, "", "") + get(""),
		"PUT /v1/sessions/ID HTTP/1.1\r\nHost: 127.0.0.1\r\nTransfer-Encoding: chunked\r\n\r\n11\r\n{\"Attributes\":{}}\r\n0\r\n\r\n" + get(""),
		"PUT /v1/sessions/ID HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Length: 50\r\n\r\n{",
		"POST /v1/sessions/ID/touch HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n" + get(""),
		"DELETE /v1/sessions/ID HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n" + get("") + put("PUT", "", `{"Attributes":{}}`),
		"GET /v1/nowhere HTTP/1.1\r\nHost: a:1\r\n\r\n" + get("") + "PUT /v1/sessions HTTP/1.1\r\nHost: a:1\r\n\r\n",
	} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if strings.Contains(text, "HEAD ") || strings.Contains(text, "monitor") || strings.Contains(text, "stream") || strings.Contains(text, "index") ||
			strings.Contains(text, "POST /v1/sessions ") || strings.Contains(text, "rotate") || len(text) > 200_000 {
			return // an unlimited response, or one with a new id each time
		}
		loops, goroutines, nethttp := newHarness(t), newHarness(t), newHarness(t)
		goroutines.server.o.Loops = nil
		nethttp.run = dispatch.New(dispatch.Options{Log: nethttp.log, Handler: nethttp.server}).Run
		at := loops.newSession(`{"Attributes":{"a":1}}`)
		id := session.ID(strings.TrimPrefix(at, "/v1/sessions/"))
		goroutines.engine.recs[id], nethttp.engine.recs[id] = loops.engine.recs[id], loops.engine.recs[id]
		text = strings.ReplaceAll(text, "ID", string(id))
		want := sendAll(t, nethttp.base(), text)
		for carrier, h := range map[string]*harness{"loops": loops, "goroutines": goroutines} {
			got := sendAll(t, h.base(), text)
			if len(got) != len(want) {
				t.Fatalf("%q: %d responses in %s, net/http gives %d\n%q\n%q", text, len(got), carrier, len(want), got, want)
			}
			for i := range got {
				if got[i] != want[i] {
					t.Errorf("%q: response %d in %s is\n%s\nnet/http gives\n%s", text, i+1, carrier, got[i], want[i])
				}
			}
		}
	})
}

// Every operation in the table is handled as one, not by net/http.
func TestCarriers_noOperationGoesToNetHTTP(t *testing.T) {
	t.Parallel()
	h := newHarness(t)
	at := h.newSession(`{"Attributes":{"n":1}}`)
	h.run = dispatch.New(dispatch.Options{Log: h.log, Operations: h.server, Loops: h.server.o.Loops, Handler: http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		t.Errorf("%s %s was carried by net/http", r.Method, r.URL.Path)
	})}).Run
	base := h.serve()
	h.base = func() string { return base }
	operations := 0
	for _, e := range h.server.endpoints() {
		if _, ok := e.action.(operation); ok {
			operations++
			path := strings.NewReplacer("/v1/sessions/:id", at, ":name", "n").Replace(e.pattern)
			h.do(e.method, path, "", "Traceparent", "x")
		}
	}
	if operations < 12 {
		t.Errorf("the table has %d operations", operations)
	}
}
