package fastcgi

import (
	"bytes"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/rondel-project/rondel/agent/internal/netloop"
	"github.com/rondel-project/rondel/agent/internal/private"
	"github.com/rondel-project/rondel/agent/protocol/http1"
	"github.com/rondel-project/rondel/agent/proxy/route"
)

// maxRequestHead limits a call with its request's headers. The proxy has applied a lower limit.
const maxRequestHead = 32 << 20

var errExcess = errors.New("a FastCGI connection carries one request")

// rejection is a response that the client gets instead of a script's.
type rejection struct {
	status   int
	text     string
	location string

	undecided string // see UndecidedHeader
}

func (r *rejection) Error() string { return r.text }

// RejectedHeader has the text of an error that the agent has made, and no script. The proxy sends it as its own.
const RejectedHeader = "rondel-rejected"

// UndecidedHeader has the paths of a script that Call.Decided lacks, percent-encoded and with spaces between them.
// The proxy sends the request again if they pass.
const UndecidedHeader = "rondel-undecided"

// MaxUndecided is the length of the longest UndecidedHeader. It fits the lowest limit for a response's headers.
const MaxUndecided = 3 << 10

// Requests that no script gets.
var (
	errNoRoot   = &rejection{status: http.StatusInternalServerError, text: "the route to a FastCGI service needs files { root = ... }"}
	errPath     = &rejection{status: http.StatusBadRequest, text: "the path contains a control character"}
	errNoScript = &rejection{status: http.StatusNotFound, text: "there is no such script"}
	errLink     = &rejection{status: http.StatusNotFound, text: "the script is a link that leads out of the root and files.links or to a hidden file, and fastcgi.scripts does not name it exactly"}
	errLongPath = &rejection{status: http.StatusRequestURITooLong, text: "the path is too long for a link to a script"}
	errUnsized  = &rejection{status: http.StatusLengthRequired, text: "the body needs a Content-Length"}
	errVariable = &rejection{status: http.StatusRequestHeaderFieldsTooLarge, text: "a header is too large for FastCGI"}
)

// append appends the rejection as an HTTP/1.1 response.
func (r *rejection) append(dst []byte) []byte {
	dst = fmt.Appendf(dst, "HTTP/1.1 %d %s\r\nConnection: close\r\n", r.status, http.StatusText(r.status))
	if r.location != "" {
		dst = fmt.Appendf(dst, "Location: %s\r\n", r.location)
	} else {
		dst = fmt.Appendf(dst, "%s: %s\r\n", RejectedHeader, r.text)
	}
	if r.undecided != "" {
		dst = fmt.Appendf(dst, "%s: %s\r\n", UndecidedHeader, r.undecided)
	}
	return fmt.Appendf(dst, "Content-Type: text/plain; charset=utf-8\r\nContent-Length: %d\r\n\r\n%s\n", len(r.text)+1, r.text)
}

// encoder turns a call and its request into records.
type encoder struct {
	private *private.Files // are not run

	partial []byte // what has arrived, while the headers are incomplete
	begun   bool
	inLoop  bool   // it gets the whole request at once, and must not wait for the disk
	left    int64  // bytes of the body
	client  string // its address, if the body has not come with the headers

	subject atomic.Pointer[subject] // for the goroutine that reads the response
}

// encode appends the records for the next bytes. The error may be a rejection.
func (e *encoder) encode(dst, p []byte) (_ []byte, err error) {
	if !e.begun {
		if dst, p, err = e.begin(dst, p); !e.begun {
			return dst, err
		}
	} else if len(p) == 0 {
		return dst, nil
	}
	return e.appendBody(dst, p)
}

// appendBody appends the records for the next bytes of the body, and after the last one its end.
func (e *encoder) appendBody(dst, p []byte) ([]byte, error) {
	if e.left -= int64(len(p)); e.left < 0 {
		return dst, errExcess
	}
	for content := range slices.Chunk(p, maxContent) {
		dst = appendRecord(dst, typeStdin, content)
	}
	if e.left == 0 {
		dst = appendRecord(dst, typeStdin, "")
	}
	return dst, nil
}

// begin gathers the call and the headers. Once they are complete it appends their records, and
// returns what has arrived of the body.
func (e *encoder) begin(dst, p []byte) (_, body []byte, err error) {
	if e.partial != nil {
		p = append(e.partial, p...)
	}
	call, rest, err := cutCall(p)
	_, body, complete := bytes.Cut(rest, []byte("\r\n\r\n"))
	switch {
	case err != nil:
	case complete:
		h := heads.Get().(*head)
		defer heads.Put(h)
		dst, err = h.encode(dst, call, rest[:len(rest)-len(body)], e.private, !e.inLoop)
		e.partial, e.begun, e.left = nil, err == nil, max(h.request.Length, 0)
		if e.begun {
			e.subject.Store(&subject{h.script, credentialsOf(&h.request)})
		}
		if e.begun && e.left > int64(len(body)) {
			e.client = string(h.call.RemoteAddr)
		}
	case len(p) > maxRequestHead:
		err = errVariable
	case e.partial == nil:
		e.partial = bytes.Clone(p)
	default:
		e.partial = p
	}
	return dst, body, err
}

// head is the memory for parsing what comes before a body.
type head struct {
	call    Call
	request http1.Request
	script  string // that the request runs
}

var heads = sync.Pool{New: func() any { return &head{call: Call{Params: map[string]string{}}} }}

// encode appends the records that begin a request.
func (h *head) encode(dst, call, request []byte, all *private.Files, mayWait bool) ([]byte, error) {
	c, q := &h.call, &h.request
	if err := errors.Join(c.decode(call), q.Parse(request)); err != nil {
		return dst, err
	}
	target := route.CleanPath(q.Path)
	switch {
	case c.Root == "":
		return dst, errNoRoot
	case hasControl(target):
		return dst, errPath
	case q.Framing == http1.Chunked:
		return dst, errUnsized
	}
	s := findScript(c.Root, c.Scripts, c.Index, string(target), mayWait)
	uri, query := q.Target, q.Query
	if c.Candidate != nil {
		uri = c.URI
	} else if len(c.URI) > 0 { // the proxy's machine may lack a script that the client has named
		uri = c.URI
		path, own, _ := bytes.Cut(uri, []byte("?"))
		target = route.CleanPath(path)
		if original := findScript(c.Root, c.Scripts, c.Index, string(target), mayWait); original.unsure || original.named && !hasControl(target) {
			s, query = original, own
		}
		s.needsSlash = s.needsSlash && !bytes.HasSuffix(target, []byte("/")) // a redirect would loop
	}
	if s.isPrivate(all, c.Params) {
		return dst, errNoScript
	}
	denied := s.checkLinks(c)
	if s.unsure {
		return dst, netloop.ErrAgain
	}
	if denied != nil {
		return dst, denied
	}
	if !s.named && c.NoCatchAll {
		return dst, errNoScript
	}
	if s.needsSlash { // no script runs, but a hidden one gets no redirect
		s.paths = slices.DeleteFunc(s.paths, func(p string) bool { return !strings.HasPrefix(p, FileMark+"/") })
	}
	if err := s.checkDecided(c); err != nil {
		return dst, err
	}
	if s.needsSlash {
		r := &rejection{status: http.StatusMovedPermanently, text: "this is a directory", location: c.Prefix + route.EscapeAsBrowser(target) + "/"}
		if at := bytes.IndexByte(uri, '?'); at >= 0 {
			r.location += string(uri[at:])
		}
		if method := string(q.Method); method != http.MethodGet && method != http.MethodHead {
			r.status = http.StatusPermanentRedirect // keeps the method
		}
		return dst, r
	}
	h.script = s.name
	q.Target, q.Query = uri, query
	dst, ok := appendParams(appendRecord(dst, typeBegin, beginResponder), c, q, s)
	if !ok {
		return dst, errVariable
	}
	return dst, nil
}

func hasControl(path []byte) bool {
	return slices.ContainsFunc(path, func(b byte) bool { return b < ' ' })
}
