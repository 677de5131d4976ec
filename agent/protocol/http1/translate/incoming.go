package translate

import "github.com/rondel-project/rondel/agent/protocol/http1"

// Incoming is a message that arrives. Its methods append it to a buffer as HTTP/1.1.
type Incoming struct {
	Head bool // the request's method is HEAD: the response has no body

	framing   framing
	remaining int64 // of a body with a known length
}

// framing is the HTTP/1.1 framing of a body.
type framing uint8

const (
	sized   framing = iota // with a known length
	chunked                // in chunks
	tunnel                 // bytes in both directions without framing
)

// IsTunnel reports whether the request asks for a tunnel that was not refused.
func (m *Incoming) IsTunnel() bool { return m.framing == tunnel }

// IsChunked reports whether each piece of the body becomes a chunk.
func (m *Incoming) IsChunked() bool { return m.framing == chunked }

// IsComplete reports whether a body of known length has arrived.
func (m *Incoming) IsComplete() bool { return m.framing == sized && m.remaining == 0 }

// Data appends a piece of the body. With end set it is the last one.
func (m *Incoming) Data(dst, data []byte, end bool) ([]byte, error) {
	switch m.framing {
	case sized:
		if m.remaining -= int64(len(data)); m.remaining < 0 || end && m.remaining > 0 {
			return dst, errLength
		}
	case chunked:
		if len(data) > 0 {
			dst = http1.AppendChunk(dst, data)
		}
		if end {
			dst = append(dst, http1.LastChunk...)
		}
		return dst, nil
	}
	return append(dst, data...), nil
}

// Trailers appends the end of a body, with the trailers if pass is set.
func (m *Incoming) Trailers(dst []byte, s *Section, pass bool) ([]byte, error) {
	switch {
	case !s.End || len(s.pseudo) > 0 || s.Err != nil || s.TooLarge || m.framing == tunnel:
		return dst, errTrailer
	case m.framing == sized && m.remaining > 0:
		return dst, errLength
	case m.framing == sized:
		return dst, nil
	}
	dst = append(dst, "0\r\n"...)
	for i := range s.fields {
		if f := &s.fields[i]; pass {
			dst = appendLine(dst, f.name, f.value)
		}
	}
	return append(dst, "\r\n"...), nil
}

func appendLine(dst []byte, name, value string) []byte {
	dst = append(dst, name...)
	dst = append(dst, ": "...)
	dst = append(dst, value...)
	return append(dst, "\r\n"...)
}
