package httpapi

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/url"
	"slices"
	"time"

	"github.com/rondel-project/rondel/agent/auth/token"
	"github.com/rondel-project/rondel/agent/httpapi/dispatch"
	"github.com/rondel-project/rondel/agent/httpapi/jsontext"
	"github.com/rondel-project/rondel/api"
	"github.com/rondel-project/rondel/api/textfile"
)

// Time limits of a client that sends a body or reads a large response.
const (
	bodyTime        = 30 * time.Second
	silentTime      = 10 * time.Second // between two parts of a body
	responseTimeout = time.Minute
)

// maxDiscarded is how much is read of a body that is too large.
const maxDiscarded = 16 << 20

// smallBody limits the bodies of all endpoints but those of sessions.
const smallBody = 64 << 10

// firstBody limits the first buffer for a body, which grows with what arrives.
const firstBody = 4 << 10

// request is a request that net/http carries.
type request struct {
	*http.Request
	parameters
	queryErr error
	w        *statusWriter // for header fields and streams; other responses are returned
	release  func()        // lets the request go on after the end of its token, see hold
}

func newRequest(w http.ResponseWriter, r *http.Request) *request {
	q := &request{Request: r, w: &statusWriter{ResponseWriter: w}}
	q.method, q.path = r.Method, r.URL.EscapedPath()
	q.setHeader(r.Header)
	if r.URL.RawQuery != "" {
		q.query, q.queryErr = url.ParseQuery(r.URL.RawQuery)
	}
	return q
}

var errBodyTooLarge = errors.New("the body is too large")

// readBody reads a body of at most limit bytes. Of a larger one it returns the
// beginning, with errBodyTooLarge. Bodies of operators, who restore snapshots, may use any
// amount of memory.
func (r *request) readBody(limit int) ([]byte, error) {
	deadline := http.NewResponseController(r.w)
	defer deadline.SetReadDeadline(time.Time{}) // recorders in tests have no deadlines
	end := time.Now().Add(bodyTime)
	b := make([]byte, 0, max(0, min(int(r.ContentLength), limit, firstBody))+bytes.MinRead)
	for {
		if len(b) == cap(b) {
			size := min(2*cap(b), limit+bytes.MinRead)
			if r.endpoint.needs != token.Operator && !dispatch.GrowBody(r.Context(), size) {
				r.discardBody()
				return nil, failure(http.StatusServiceUnavailable, api.CodeOverloaded, "other requests that are arriving use the memory for bodies; try again")
			}
			b = slices.Grow(b, size-len(b))
		}
		now := time.Now()
		deadline.SetReadDeadline(now.Add(min(silentTime, end.Sub(now))))
		n, err := r.Body.Read(b[len(b):min(cap(b), limit+1)])
		b = b[:len(b)+n]
		switch {
		case len(b) > limit:
			r.discardBody()
			return b, errBodyTooLarge
		case err == io.EOF:
			return b, nil
		case err != nil:
			return nil, badRequest("the body could not be read to its end: %s", err)
		}
	}
}

// discardBody reads on after a refusal: a client that is still sending would not see the
// response.
func (r *request) discardBody() { io.CopyN(io.Discard, r.Body, maxDiscarded) }

// readObject reads a body that is a JSON object with some of the fields. An empty body
// is an object without any.
func (r *request) readObject(what string, fields ...jsontext.Field) error {
	text, err := r.readJSON()
	if err != nil || text == nil {
		return err
	}
	return jsontext.ReadObject(text, what, fields...)
}

// readJSON reads and checks a body of one JSON value; nil if it is empty.
func (r *request) readJSON() ([]byte, error) {
	b, err := r.readBody(smallBody)
	if errors.Is(err, errBodyTooLarge) {
		return nil, failure(http.StatusRequestEntityTooLarge, api.CodeTooLarge, "the body is larger than %d bytes, the limit of this endpoint", smallBody)
	}
	if err != nil || jsontext.IsEmpty(b) {
		return nil, err
	}
	if b, err = textfile.Decode(b); err != nil { // curl sends files as they are
		return nil, badRequest("%s", err)
	}
	return jsontext.CheckBody(b)
}

// handler is an endpoint that may block. It returns what is sent as JSON, nil for {}.
// One that streams writes to r.w and returns nil.
type handler func(r *request) (any, error)

// serve implements action.
func (h handler) serve(_ *Server, r *request) error {
	value, err := h(r)
	if err != nil || r.w.status != 0 {
		return err
	}
	if value == nil {
		value = struct{}{}
	}
	var b bytes.Buffer
	enc := json.NewEncoder(&b)
	enc.SetEscapeHTML(false)
	if err := enc.Encode(value); err != nil {
		return err
	}
	var out response
	out.setJSON(&r.parameters, http.StatusOK, bytes.TrimSuffix(b.Bytes(), []byte("\n")))
	out.write(r.w, r.Method)
	return nil
}

// noBody refuses requests with a body, which h would ignore.
func noBody(h handler) handler {
	return func(r *request) (any, error) {
		if n, _ := io.ReadFull(r.Body, make([]byte, 1)); n > 0 {
			return nil, badRequest("this endpoint takes no body, only what is in the URL")
		}
		return h(r)
	}
}

// show returns an endpoint that responds with what get returns.
func show[T any](get func() T) handler {
	return func(*request) (any, error) { return get(), nil }
}

// call returns an endpoint that calls f with the name in its path.
func call[T any](f func(context.Context, string) (T, error)) handler {
	return func(r *request) (any, error) { return f(r.Context(), r.names[0]) }
}

// list returns an empty list for nil, which JSON would show as null.
func list[T any](in []T) []T {
	if in == nil {
		return []T{}
	}
	return in
}

// statusWriter remembers the status; 0 means that no response has begun.
type statusWriter struct {
	http.ResponseWriter
	status int
}

// WriteHeader implements http.ResponseWriter.
func (w *statusWriter) WriteHeader(status int) {
	if w.status == 0 {
		w.status = status
	}
	w.ResponseWriter.WriteHeader(status)
}

// Write implements http.ResponseWriter.
func (w *statusWriter) Write(b []byte) (int, error) {
	if w.status == 0 {
		w.status = http.StatusOK
	}
	return w.ResponseWriter.Write(b)
}

// Unwrap is for http.ResponseController.
func (w *statusWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }
