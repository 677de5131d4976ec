package fastcgi

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"slices"
	"strconv"
	"strings"

	"github.com/rondel-project/rondel/agent/protocol/http1"
	"github.com/rondel-project/rondel/agent/proxy/route"
)

// params writes the variables of a request as records.
type params struct {
	out      []byte
	record   int               // where the last record begins in out
	fixed    map[string]string // the route's own variables
	tooLarge bool              // a variable does not fit into a record
}

// appendParams appends all variables of a request. It reports whether they can be sent.
func appendParams(dst []byte, c *Call, q *http1.Request, s script) ([]byte, bool) {
	p := &params{record: len(dst), out: appendRecord(dst, typeParams, "")}
	root := cmp.Or(c.Params["DOCUMENT_ROOT"], s.root) // a server in a container may have another path
	filename := strings.TrimSuffix(root, "/") + s.name
	for name, value := range c.Params {
		if strings.Contains(value, route.ScriptPlaceholder) {
			value = strings.ReplaceAll(value, route.ScriptPlaceholder, filename)
		}
		set(p, name, value)
	}
	p.fixed = c.Params

	set(p, "DOCUMENT_ROOT", root)
	set(p, "SCRIPT_FILENAME", filename)
	public := s.name
	if c.Candidate != nil { // applications build their URLs from it
		public = c.Candidate.PathOf(s.name)
	}
	set(p, "SCRIPT_NAME", public)
	if own := c.Params["SCRIPT_NAME"]; own != "" {
		public = strings.ReplaceAll(own, route.ScriptPlaceholder, filename)
	}
	set(p, "DOCUMENT_URI", public+s.pathInfo)
	if s.pathInfo != "" {
		set(p, "PATH_INFO", s.pathInfo)
	}
	set(p, "REQUEST_METHOD", q.Method)
	set(p, "REQUEST_URI", q.Target)
	set(p, "QUERY_STRING", q.Query)
	set(p, "CONTENT_TYPE", q.Value("content-type"))
	set(p, "CONTENT_LENGTH", q.Value("content-length"))
	set(p, "GATEWAY_INTERFACE", "CGI/1.1")
	set(p, "SERVER_SOFTWARE", "rondel (like nginx)") // Moodle and WordPress look for a server that they know
	set(p, "REDIRECT_STATUS", "200")                 // php-cgi runs nothing without it
	p.setConnection(c, q.Host)
	p.setHeaders(&q.Fields)
	return appendRecord(p.out, typeParams, ""), !p.tooLarge
}

// setConnection describes both ends. Applications build URLs from the server's name and port, so
// these are the ones that the client used, not the listener's.
func (p *params) setConnection(c *Call, host []byte) {
	scheme, port := "http", []byte("80")
	if c.HTTPS {
		scheme, port = "https", []byte("443")
		set(p, "HTTPS", "on")
	}
	if colon := bytes.LastIndexByte(host, ':'); colon > bytes.LastIndexByte(host, ']') {
		if colon+1 < len(host) {
			port = host[colon+1:]
		}
		host = host[:colon]
	}
	set(p, "REQUEST_SCHEME", scheme)
	set(p, "SERVER_PROTOCOL", c.Protocol)
	set(p, "SERVER_NAME", host)
	set(p, "SERVER_PORT", port)
	set(p, "SERVER_ADDR", c.ServerAddr)
	set(p, "REMOTE_ADDR", c.RemoteAddr)
	if c.User != "" {
		set(p, "REMOTE_USER", c.User)
	}
	if c.RemotePort != 0 {
		set(p, "REMOTE_PORT", strconv.AppendUint(make([]byte, 0, 5), uint64(c.RemotePort), 10))
	}
}

// setHeaders turns the headers into HTTP_ variables. It joins those of one name, since PHP would
// keep only the last.
func (p *params) setHeaders(h *http1.Fields) {
	fields := make([]*http1.Field, 0, 32)
	for i := range h.Fields {
		if f := &h.Fields[i]; isVariable(f) {
			fields = append(fields, f)
		}
	}
	slices.SortStableFunc(fields, compareNames)
	name := make([]byte, 0, 64)
	for len(fields) > 0 {
		f, separator := fields[0], ", "
		if f.Known == http1.Cookie {
			separator = "; "
		}
		value := slices.Clip(f.Value)
		for fields = fields[1:]; len(fields) > 0 && compareNames(f, fields[0]) == 0; fields = fields[1:] {
			value = append(append(value, separator...), fields[0].Value...)
		}
		name = append(name[:0], "HTTP_"...)
		for _, b := range f.Name {
			name = append(name, variableByte(b))
		}
		set(p, name, value)
	}
}

// isVariable reports whether a header is passed on. "X_User" is not, because it would pass for an
// "X-User" that a proxy sets or removes. Libraries would send their own requests to HTTP_PROXY.
func isVariable(f *http1.Field) bool {
	for _, b := range f.Name {
		if variableByte(b) == 0 {
			return false
		}
	}
	return f.Known != http1.Connection && !http1.EqualFold(f.Name, "proxy")
}

// variableByte returns what a byte of a header's name is in its variable, or 0 if it is not allowed.
func variableByte(b byte) byte {
	switch {
	case b >= 'a' && b <= 'z':
		return b - 'a' + 'A'
	case b >= 'A' && b <= 'Z', b >= '0' && b <= '9':
		return b
	case b == '-':
		return '_'
	}
	return 0
}

// compareNames orders headers so that those of one variable follow each other.
func compareNames(a, b *http1.Field) int {
	order := len(a.Name) - len(b.Name)
	for i := 0; order == 0 && i < len(a.Name); i++ {
		order = cmp.Compare(variableByte(a.Name[i]), variableByte(b.Name[i]))
	}
	return order
}

// set adds a variable, unless the route has set it. php-fpm rejects a variable that continues in
// the next record.
func set[N, V string | []byte](p *params, name N, value V) {
	if len(p.fixed) > 0 {
		if _, fixed := p.fixed[string(name)]; fixed {
			return
		}
	}
	size := 2*4 + len(name) + len(value) // at most
	if size > maxContent {
		p.tooLarge = true
		return
	}
	if p.recordLen()+size > maxContent {
		p.record, p.out = len(p.out), appendRecord(p.out, typeParams, "")
	}
	p.out = append(append(appendLength(appendLength(p.out, len(name)), len(value)), name...), value...)
	binary.BigEndian.PutUint16(p.out[p.record+4:], uint16(p.recordLen()))
}

func (p *params) recordLen() int { return len(p.out) - p.record - headerLen }

func appendLength(dst []byte, n int) []byte {
	if n < 1<<7 {
		return append(dst, byte(n))
	}
	return binary.BigEndian.AppendUint32(dst, uint32(n)|1<<31)
}
