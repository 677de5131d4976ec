package http1

import (
	"bytes"
	"strings"
	"testing"
)

// Whatever is accepted of an untidy response is forwarded in a form that the strict reader accepts, and reads alike.
func FuzzUntidyResponse(f *testing.F) {
	for _, s := range []string{
		"HTTP/1.1 200 OK\nA: b\x01c\nContent-Length: 2, 02\n\nok",
		"HTTP/1.0\t200\nTransfer-Encoding: chunked,\r\n\r\n2  ;a\x01\nok\n0000000000000000000\nA: b\x7f\n\n",
		"HTTP/1.1 200 OK\r\nA: b\r\n c: d\r\n\r\n",
		"\n\r\nHTTP/1.1 200 OK\r\n\x01\r\n\r\n",
	} {
		f.Add([]byte(s), uint16(60))
	}
	f.Fuzz(func(t *testing.T, in []byte, at uint16) {
		cut := int(at) % (len(in) + 1)
		read := func(unframed bool) (p Response, body string, ok bool) {
			c := conn(64, string(in[:cut]), string(in[cut:]))
			head, err := c.ReadHead(Limits{Head: 1 << 20, Untidy: true})
			if err != nil || p.ParseUntidy(bytes.Clone(head), []byte("GET")) != nil {
				return p, "", false
			}
			if !p.Close && new(Response).Parse(head, []byte("GET")) != nil {
				t.Fatalf("%q leaves its connection open", head)
			}
			var b Body
			b.Begin(p.Framing, p.Length, unframed, func([]byte) bool { return true })
			b.AcceptUntidy()
			body, _, err = drainBody(c, &b, nil)
			return p, body, err == nil
		}
		p, forwarded, ok := read(false)
		if !ok {
			return
		}
		for _, field := range p.Fields.Fields {
			if _, err := parseField(field.Line); err != nil {
				t.Fatalf("%q is forwarded: %v", field.Line, err)
			}
		}
		_, want, _ := read(true)
		if got, err := wholeBody(conn(64, forwarded), p.Framing, p.Length); err != nil || got != want {
			t.Fatalf("%q is forwarded as %q, which reads as %q, %v", want, forwarded, got, err)
		}
	})
}

func TestResponse_namesWhatIsInvalid(t *testing.T) {
	t.Parallel()
	for lines, want := range map[string]string{
		"Transfer-Encoding: chunked\r\nTransfer-Encoding: chunked": `header "Transfer-Encoding"`,
		"A: b\nContent-Length: 2\nContent-Length: 3":               `header "Content-Length"`,
		"Set-Cookie: secret\x00":                                   `header "Set-Cookie"`,
		"Set-Cookie: a=\nsecret; Expires=1 Jan 2027 10:00:00":      `the line after header "Set-Cookie"`,
		"Content-Length: ,":                                        `header "Content-Length"`,
		"Transfer-Encoding: ,chunked":                              `header "Transfer-Encoding"`,
		"X Y: secret":                                              `header "X Y"`,
		"Set-Cookie: a\r\n secret: b":                              `the line after header "Set-Cookie"`,
		"secret":                                                   "the line after the status",
	} {
		err := new(Response).ParseUntidy([]byte("HTTP/1.1 200 OK\r\n"+lines+"\r\n\r\n"), []byte("GET"))
		if !IsMalformed(err) || !strings.HasPrefix(err.Error(), want+": ") || strings.Contains(err.Error(), "secret") {
			t.Errorf("%q: %v, want %s", lines, err, want)
		}
	}
}
