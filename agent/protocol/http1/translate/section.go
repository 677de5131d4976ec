package translate

import (
	"errors"

	"github.com/rondel-project/rondel/agent/protocol/http1"
)

var (
	errPseudo  = errors.New("malformed pseudo-header fields")
	errField   = errors.New("malformed field")
	errHop     = errors.New("connection-specific field")
	errHost    = errors.New("host differs from :authority")
	errTarget  = errors.New("malformed :path")
	errLength  = errors.New("content-length differs from the body's")
	errTrailer = errors.New("malformed trailer section")
	errChunk   = errors.New("malformed chunk")
)

// fieldCost is what each field adds to the size of a section (RFC 9113, section 10.5.1).
const fieldCost = 32

// Section is one header section that arrives, with its fields in their order. It is reused
// for the next one.
type Section struct {
	End      bool // the message ends with it
	Size     int  // of all fields, as RFC 9113 counts it
	TooLarge bool // Size is over the limit
	Err      error

	limit  int
	pseudo []field // the pseudo-header fields
	fields []field
}

type field struct{ name, value string }

// Begin starts a section of at most limit bytes.
func (s *Section) Begin(limit int) {
	clear(s.pseudo)
	clear(s.fields)
	*s = Section{limit: limit, pseudo: s.pseudo[:0], fields: s.fields[:0]}
}

// Free frees the memory for fields.
func (s *Section) Free() { s.pseudo, s.fields = nil, nil }

// Add adds the next field. Fields over the limit are only counted.
func (s *Section) Add(name, value string) {
	s.Size += len(name) + len(value) + fieldCost
	if s.Size > s.limit {
		s.TooLarge = true
		return
	}
	if s.Err != nil {
		return
	}
	f := field{name, value}
	if name != "" && name[0] == ':' {
		if len(s.fields) > 0 || s.find(name) != nil {
			s.Err = errPseudo
		}
		s.pseudo = append(s.pseudo, f)
	} else {
		if !http1.IsLowerName(name) {
			s.Err = errField
		}
		s.fields = append(s.fields, f)
	}
	if !http1.IsValue(value) {
		s.Err = errField
	}
}

// find returns a pseudo-header field, or nil.
func (s *Section) find(name string) *field {
	for i := range s.pseudo {
		if s.pseudo[i].name == name {
			return &s.pseudo[i]
		}
	}
	return nil
}

// value returns the value of a pseudo-header field.
func (s *Section) value(name string) string {
	if f := s.find(name); f != nil {
		return f.value
	}
	return ""
}

// AnnouncesBody reports whether a request says itself that it has a body, or opens a tunnel.
func (s *Section) AnnouncesBody() bool {
	for i := range s.fields {
		if f := &s.fields[i]; f.name == "content-length" && f.value != "0" || f.name == "expect" {
			return true
		}
	}
	return s.find(":protocol") != nil
}

// length returns the Content-Length, or -1.
func (s *Section) length() (int64, error) {
	length := int64(-1)
	for i := range s.fields {
		if f := &s.fields[i]; f.name == "content-length" {
			n, ok := parseLength(f.value)
			if !ok || length >= 0 && n != length {
				return 0, errLength
			}
			length = n
		}
	}
	return length, nil
}

func parseLength(v string) (n int64, ok bool) {
	if v == "" || len(v) > 18 {
		return 0, false
	}
	for i := range len(v) {
		if v[i] < '0' || v[i] > '9' {
			return 0, false
		}
		n = n*10 + int64(v[i]-'0')
	}
	return n, true
}

// isHopByHop reports whether a field concerns a single connection. HTTP/2 and HTTP/3 have
// no such fields.
func isHopByHop(name string) bool {
	switch name {
	case "connection", "keep-alive", "proxy-connection", "transfer-encoding", "upgrade", "http2-settings":
		return true
	}
	return false
}
