package compress

import (
	"bytes"
	"net/http"
	"strconv"

	"github.com/rondel-project/rondel/agent/protocol/http1"
	"github.com/rondel-project/rondel/agent/proxy/route"
)

// minLength is the length of the smallest body that is compressed: shorter ones fit into one
// packet anyway.
const minLength = 512

// Begin changes the head of a response if its body is compressed, and returns the encoder
// for that. Without one the body remains as it is. The head then names Accept-Encoding in
// Vary if other clients get the body compressed.
func (a *Encoders) Begin(q *http1.Request, r *http1.Response, offered []route.Coding) *Encoder {
	if r.Status == http.StatusNotModified {
		if refersToWeak(q, r.Value("etag")) {
			weaken(r)
			vary(r)
		}
		return nil
	}
	if !varies(q, r) {
		return nil
	}
	vary(r)
	c := choose(q, offered)
	if c == "" {
		return nil
	}
	var e *Encoder
	if string(q.Method) != http.MethodHead {
		if e = a.get(c); e == nil {
			return nil
		}
		e.stream = r.Framing != http1.Sized
	}
	weaken(r)
	r.Set("Accept-Ranges", "") // they would be of the uncompressed content
	r.Set("Content-Encoding", string(c))
	r.Unsize()
	return e
}

// Applies reports whether Begin would return an encoder, if one is free.
func Applies(q *http1.Request, r *http1.Response, offered []route.Coding) bool {
	return varies(q, r) && choose(q, offered) != ""
}

// varies reports whether clients that accept it get the response compressed.
func varies(q *http1.Request, r *http1.Response) bool {
	switch {
	case r.Status < 200, r.Status == http.StatusNoContent, r.Status == http.StatusPartialContent, r.Status == http.StatusNotModified,
		r.Framing == http1.NoBody && string(q.Method) != http.MethodHead, r.HasLength() && r.Length < minLength,
		q.HasToken("cache-control", "no-transform"), r.HasToken("cache-control", "no-transform"):
		return false
	}
	for _, name := range []string{"content-encoding", "content-range", "content-digest", "repr-digest", "digest", "content-md5"} {
		if r.Value(name) != nil {
			return false
		}
	}
	return Shrinks(r.Value("content-type"))
}

// Shrinks reports whether content of a type becomes much smaller.
func Shrinks(contentType []byte) bool {
	t, _, _ := bytes.Cut(contentType, []byte(";"))
	t = bytes.ToLower(bytes.TrimSpace(t))
	switch string(t) {
	case "text/event-stream":
		return false
	case "application/json", "application/javascript", "application/x-javascript", "application/xml", "application/wasm",
		"application/x-ndjson", "application/yaml", "application/rtf", "application/vnd.ms-fontobject",
		"font/ttf", "font/otf", "image/bmp", "image/x-icon", "image/vnd.microsoft.icon":
		return true
	}
	return bytes.HasPrefix(t, []byte("text/")) || bytes.HasSuffix(t, []byte("+json")) || bytes.HasSuffix(t, []byte("+xml"))
}

// choose returns the coding that the client prefers. Between equal ones the order of the
// configuration decides. It returns "" if the client accepts none.
func choose(q *http1.Request, offered []route.Coding) (best route.Coding) {
	if q.Minor == 0 { // without chunks
		return ""
	}
	highest := 0.0
	for _, c := range offered {
		if w := Weight(q, string(c)); w > highest {
			best, highest = c, w
		}
	}
	return best
}

// Weight returns how much the client wants a coding. 0 means not at all.
func Weight(q *http1.Request, coding string) float64 {
	named, others := -1.0, 0.0
	q.EachToken("accept-encoding", func(token []byte) bool {
		name, parameter, _ := bytes.Cut(token, []byte(";"))
		w := 1.0
		if _, text, ok := bytes.Cut(parameter, []byte("=")); ok {
			w, _ = strconv.ParseFloat(string(bytes.TrimSpace(text)), 64) // 0 if it is malformed
		}
		switch name = bytes.TrimSpace(name); {
		case http1.EqualFold(name, coding):
			named = w
		case string(name) == "*":
			others = w
		}
		return true
	})
	if named >= 0 {
		return named
	}
	return others
}

// vary adds Accept-Encoding to Vary.
func vary(r *http1.Response) {
	named := r.HasToken("vary", "accept-encoding") || r.HasToken("vary", "*")
	if old := r.Value("vary"); !named && len(old) > 0 {
		r.Set("Vary", string(old)+", Accept-Encoding")
	} else if !named {
		r.Set("Vary", "Accept-Encoding")
	}
}

// weaken makes the ETag weak: the bytes differ from those that the application has named.
func weaken(r *http1.Response) {
	if t := r.Value("etag"); len(t) > 0 && !bytes.HasPrefix(t, weak) {
		r.Set("ETag", string(weak)+string(t))
	}
}

var weak = []byte("W/")

// refersToWeak reports whether the client has a copy that was compressed here: it names the
// application's strong ETag as a weak one.
func refersToWeak(q *http1.Request, etag []byte) (found bool) {
	if len(etag) == 0 || bytes.HasPrefix(etag, weak) {
		return false
	}
	q.EachToken("if-none-match", func(token []byte) bool {
		found = bytes.HasPrefix(token, weak) && bytes.Equal(token[len(weak):], etag)
		return !found
	})
	return found
}
