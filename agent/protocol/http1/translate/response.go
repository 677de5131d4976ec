package translate

import (
	"strconv"
	"strings"

	"github.com/rondel-project/rondel/agent/protocol/http1"
)

// ErrResponse is the error for an invalid response.
var ErrResponse = &http1.Error{Status: 502, Reason: "malformed HTTP/2 response"}

// Response checks the header section of a response and appends it as HTTP/1.1. With interim
// set, another one follows.
func (m *Incoming) Response(dst []byte, s *Section) (_ []byte, interim bool, err *http1.Error) {
	if s.TooLarge {
		return dst, false, http1.ErrHeadSize
	}
	status, ok := parseLength(s.value(":status"))
	if !ok || len(s.value(":status")) != 3 || len(s.pseudo) != 1 || status < 100 || status == 101 || s.Err != nil {
		return dst, false, ErrResponse
	}
	announced := false
	for i := range s.fields {
		f := &s.fields[i]
		if isHopByHop(f.name) {
			return dst, false, ErrResponse
		}
		// With a length, HTTP/1.1 has no place for trailers.
		announced = announced || f.name == "trailer" || f.name == "content-type" && strings.HasPrefix(strings.ToLower(f.value), "application/grpc")
	}
	if status < 200 {
		if s.End {
			return dst, false, ErrResponse
		}
		return append(s.appendHead(dst, int(status)), "\r\n"...), true, nil
	}
	length, bad := s.length()
	bodiless := m.Head || status == 204 || status == 304
	if bad != nil || s.End && length > 0 && !bodiless {
		return dst, false, ErrResponse
	}
	dst = s.appendHead(dst, int(status))
	switch {
	case bodiless || s.End || length >= 0 && !announced:
		if s.End && !bodiless {
			length = 0
		}
		if length >= 0 && status != 204 {
			dst = append(dst, "content-length: "...)
			dst = append(strconv.AppendInt(dst, length, 10), "\r\n"...)
		}
		if m.framing = sized; !bodiless {
			m.remaining = length
		}
	default:
		m.framing = chunked
		dst = append(dst, "transfer-encoding: chunked\r\n"...)
	}
	return append(dst, "\r\n"...), false, nil
}

func (s *Section) appendHead(dst []byte, status int) []byte {
	dst = append(dst, "HTTP/1.1 "...)
	dst = append(strconv.AppendInt(dst, int64(status), 10), " \r\n"...)
	for i := range s.fields {
		if f := &s.fields[i]; f.name != "content-length" {
			dst = appendLine(dst, f.name, f.value)
		}
	}
	return dst
}
