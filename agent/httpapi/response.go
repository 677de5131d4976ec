package httpapi

import (
	"encoding/json"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/rondel-project/rondel/agent/httpapi/jsontext"
	"github.com/rondel-project/rondel/agent/store/session"
	"github.com/rondel-project/rondel/api"
)

// maxPooled is the size of the largest buffer that is kept for other responses.
const maxPooled = 64 << 10

// response is a complete response. A header field of all responses of the API is set here, and
// nowhere else: event loops and net/http both send the fields as they are.
type response struct {
	status int
	fields []byte // header lines, each with its end
	body   []byte // status 304 has none
}

func (r *response) reset() {
	r.status, r.fields = 0, r.fields[:0]
	if cap(r.body) > maxPooled {
		r.body = nil
	}
}

func (r *response) setField(name, value string) {
	r.fields = append(append(append(append(r.fields, name...), ": "...), value...), "\r\n"...)
}

// setVersion sets the ETag.
func (r *response) setVersion(v session.Version) {
	r.fields = append(v.Append(append(r.fields, `ETag: "`...)), "\"\r\n"...)
}

// setJSON completes a response whose body is JSON text.
func (r *response) setJSON(p *parameters, status int, text []byte) {
	r.status, r.body = status, text
	r.fields = append(r.fields, "Cache-Control: no-store\r\nContent-Type: application/json\r\n"...)
	if pretty, _ := p.flag("pretty"); pretty {
		r.body = jsontext.Indent(text)
	}
}

// fill sets the response to that of the session engine. It returns the error of an
// operation that was not done.
func (r *response) fill(p *parameters, req *session.Request, resp *session.Response, now func() time.Time) error {
	if resp == nil || resp.Status != session.OK || req.Kind == session.Get && resp.Record == nil || req.Kind == session.GetAttr && resp.Attr == nil {
		return engineError(resp)
	}
	switch req.Kind {
	case session.Get:
		v := viewOf(resp, now())
		r.setVersion(v.version)
		if p.have.has(v.version) {
			r.status, r.body = http.StatusNotModified, r.body[:0]
			return nil
		}
		r.setJSON(p, http.StatusOK, v.appendJSON(r.body[:0]))
	case session.GetAttr:
		r.setVersion(resp.Version)
		if p.have.has(resp.Version) {
			r.status, r.body = http.StatusNotModified, r.body[:0]
			return nil
		}
		r.setAttribute(resp.Attr, req.ID.IsKey())
	case session.Create:
		v := viewOfCreated(req, resp, now())
		r.setVersion(v.version)
		r.setField("Location", "/v1/sessions/"+string(v.id))
		r.setJSON(p, http.StatusCreated, v.appendJSON(r.body[:0]))
	default:
		r.setVersion(resp.Version)
		r.setJSON(p, http.StatusOK, appendMutation(r.body[:0], req.Kind, resp))
	}
	return nil
}

// setAttribute responds with the bytes of an attribute. They belong to an application; a
// browser must not run them as a page of this API.
func (r *response) setAttribute(attr *session.Attr, ofKey bool) {
	contentType := attr.Type
	switch {
	case ofKey:
		contentType = binaryType
	case contentType == "":
		contentType = "application/json"
	}
	r.setField("Cache-Control", "no-store")
	r.setField("Content-Type", contentType)
	r.setField("X-Content-Type-Options", "nosniff")
	r.setField("Content-Security-Policy", "default-src 'none'; sandbox")
	r.status, r.body = http.StatusOK, append(r.body[:0], attr.Value...)
}

// refuse responds with an error instead.
func (r *response) refuse(p *parameters, e *api.Error) {
	r.fields = r.fields[:0]
	if e.StatusCode == http.StatusServiceUnavailable {
		r.setField("Retry-After", retryAfter(e.RetryAfter))
	}
	text := jsontext.AppendString(append(r.body[:0], `{"Error":`...), e.Message)
	text = jsontext.AppendString(append(text, `,"Code":`...), string(e.Code))
	if e.HealthWarnings != nil {
		fields, _ := json.Marshal(e.HealthWarnings) // it has only strings and a flag
		text = append(append(text, ','), fields[1:len(fields)-1]...)
	}
	r.setJSON(p, e.StatusCode, append(text, '}'))
}

// write sends the response through net/http.
func (r *response) write(w http.ResponseWriter, method string) {
	h := w.Header()
	for line := range strings.SplitSeq(string(r.fields), "\r\n") {
		if name, value, ok := strings.Cut(line, ": "); ok {
			h.Set(name, value)
		}
	}
	if r.status != http.StatusNotModified {
		h.Set("Content-Length", strconv.Itoa(len(r.body)))
	}
	if len(r.body) > maxPooled {
		// What is larger than the kernel's buffers waits for the client to read.
		deadline := http.NewResponseController(w)
		if deadline.SetWriteDeadline(time.Now().Add(responseTimeout)) == nil {
			defer deadline.SetWriteDeadline(time.Time{})
		}
	}
	w.WriteHeader(r.status)
	if method != http.MethodHead && len(r.body) > 0 {
		w.Write(r.body) // fails only if the client has gone
	}
}
