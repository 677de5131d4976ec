package files

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"net/http"
	"strings"

	"github.com/rondel-project/rondel/agent/protocol/http1"
	"github.com/rondel-project/rondel/agent/proxy/header"
)

// maxRanges bounds the ranges of a request. With more it gets the whole file.
const maxRanges = 64

// Client receives one response. It notices by itself if the body is incomplete.
type Client interface {
	// Space returns an empty buffer for the argument of Begin.
	Space() []byte
	// Begin takes the status line and the headers, in HTTP/1.1. The body follows.
	Begin(head []byte)
	io.Writer
	io.ReaderFrom
}

// Extra is what a response has beside the headers of its file.
type Extra struct {
	// Type replaces the Content-Type that the file's name stands for.
	Type string
	// Fields are whole header lines. Errors do not get them.
	Fields []byte
}

// Serve answers a request with the file.
func (f *File) Serve(c Client, q *http1.Request, extra Extra) {
	mediaType := cmp.Or(extra.Type, f.mediaType)
	if conditions := conditionsOf(q); conditions != nil {
		w := &responseWriter{Client: c, file: f, extra: extra.Fields, header: http.Header{"Etag": {f.etag}, "Content-Type": {mediaType}}}
		if f.content != nil && strings.Contains(conditions.Get("Range"), ",") {
			f.reuse = nil // a goroutine of ServeContent reads several ranges, and may outlive the call
		}
		http.ServeContent(w, &http.Request{Method: string(q.Method), Header: conditions}, "", f.modTime(), f.reader())
		return
	}
	head := append(c.Space(), "HTTP/1.1 200 OK\r\n"...)
	head = append(header.AppendField(head, "Content-Type", mediaType), f.fields...)
	c.Begin(f.endHead(head, http.StatusOK, extra.Fields))
	switch {
	case string(q.Method) == http.MethodHead:
	case f.content == nil:
		_, _ = c.Write(f.small)
	default:
		_, _ = c.ReadFrom(io.LimitReader(f.content, f.Size))
	}
}

// endHead adds the last headers of a response that is no error.
func (f *File) endHead(head []byte, status int, extra []byte) []byte {
	if f.Coding != "" && status != http.StatusNotModified {
		head = header.AppendField(head, "Content-Encoding", string(f.Coding))
	}
	if f.varies {
		head = header.AppendField(head, "Vary", "Accept-Encoding")
	}
	return append(append(head, extra...), "\r\n"...)
}

// IsRead reports whether the method is GET or HEAD.
func IsRead(q *http1.Request) bool {
	return string(q.Method) == http.MethodGet || string(q.Method) == http.MethodHead
}

// conditionsOf returns the request's Range and If-… headers, or nil. Those of other methods than
// GET and HEAD were meant for the application.
func conditionsOf(q *http1.Request) (h http.Header) {
	if !IsRead(q) {
		return nil
	}
	for i := range q.Fields.Fields {
		f := &q.Fields.Fields[i]
		// RFC 9110, section 14.2: other units are ignored.
		isRange := http1.EqualFold(f.Name, "range") && bytes.HasPrefix(f.Value, []byte("bytes=")) && bytes.Count(f.Value, []byte(",")) < maxRanges
		if isRange || len(f.Name) > 3 && http1.EqualFold(f.Name[:3], "if-") {
			if h == nil {
				h = http.Header{}
			}
			h.Add(string(f.Name), string(f.Value))
		}
	}
	return h
}

// responseWriter is a Client for http.ServeContent.
type responseWriter struct {
	Client
	file   *File
	extra  []byte
	header http.Header
	failed bool
}

func (w *responseWriter) Header() http.Header { return w.header }

func (w *responseWriter) WriteHeader(status int) {
	head := fmt.Appendf(w.Space(), "HTTP/1.1 %d %s\r\n", status, http.StatusText(status))
	for name, values := range w.header {
		head = header.AppendField(head, name, values[0])
	}
	if w.failed = status >= http.StatusBadRequest; w.failed {
		w.Begin(append(header.AppendLength(head, 0), "\r\n"...))
		return
	}
	w.Begin(w.file.endHead(head, status, w.extra))
}

// Write drops the text of an error, whose length WriteHeader did not know.
func (w *responseWriter) Write(p []byte) (int, error) {
	if w.failed {
		return len(p), nil
	}
	return w.Client.Write(p)
}
