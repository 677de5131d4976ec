package http1

import (
	"bytes"
	"slices"
)

// Known is the number of a field name that this package or the proxy treats specially;
// Other for all others.
type Known uint8

// The special field names.
const (
	Other Known = iota
	Connection
	ContentLength
	Cookie
	Date
	Expect
	Forwarded
	Host
	HTTP2Settings
	KeepAlive
	ProxyConnection
	SetCookie
	TE
	TransferEncoding
	Upgrade
	XForwardedFor
	XForwardedHost
	XForwardedProto
)

// Field is one header field. Its slices lie in the receive buffer.
type Field struct {
	Line        []byte // the whole line with its CRLF
	Name, Value []byte // Value without the whitespace around it
	Known       Known
}

func known(name []byte) Known {
	is := func(s string, k Known) Known {
		if EqualFold(name, s) {
			return k
		}
		return Other
	}
	switch len(name) {
	case 2:
		return is("te", TE)
	case 4:
		if name[0]|0x20 == 'd' {
			return is("date", Date)
		}
		return is("host", Host)
	case 6:
		if name[0]|0x20 == 'c' {
			return is("cookie", Cookie)
		}
		return is("expect", Expect)
	case 7:
		return is("upgrade", Upgrade)
	case 9:
		return is("forwarded", Forwarded)
	case 10:
		switch name[0] | 0x20 {
		case 'c':
			return is("connection", Connection)
		case 'k':
			return is("keep-alive", KeepAlive)
		}
		return is("set-cookie", SetCookie)
	case 14:
		if name[0]|0x20 == 'h' {
			return is("http2-settings", HTTP2Settings)
		}
		return is("content-length", ContentLength)
	case 15:
		return is("x-forwarded-for", XForwardedFor)
	case 16:
		if name[0]|0x20 == 'p' {
			return is("proxy-connection", ProxyConnection)
		}
		return is("x-forwarded-host", XForwardedHost)
	case 17:
		if name[0]|0x20 == 't' {
			return is("transfer-encoding", TransferEncoding)
		}
		return is("x-forwarded-proto", XForwardedProto)
	}
	return Other
}

// parseField reads one field line. A folded line starts with whitespace and so
// has no valid name.
func parseField(line []byte) (Field, error) {
	if len(line) < 2 || line[len(line)-2] != '\r' {
		return Field{}, ErrLineFeed
	}
	text := line[:len(line)-2]
	colon := bytes.IndexByte(text, ':')
	if colon <= 0 || !all(text[:colon], token) {
		return Field{}, ErrFieldName
	}
	f := Field{Line: line, Name: text[:colon], Value: Trim(text[colon+1:])}
	if !all(f.Value, value) {
		return Field{}, ErrFieldValue
	}
	f.Known = known(f.Name)
	return f, nil
}

// Fields are the field lines of a request or a response, and what they say about body and
// connection.
type Fields struct {
	Minor  int // 0 for HTTP/1.0, 1 for all later versions
	Fields []Field

	Framing Framing
	Length  int64 // with Framing Sized; otherwise -1, or the Content-Length of a response without a body

	// ConnectionAuth says that a field names a scheme that authenticates the connection, such as NTLM.
	ConnectionAuth bool

	Close       bool // the connection ends after this message
	UpgradeAsk  bool // Connection names Upgrade
	hasLength   bool
	lengthText  []byte
	codings     int
	chunkedOnly bool
	chunkedLast bool
	named       [][]byte // other fields that Connection names
}

func (h *Fields) reset() {
	*h = Fields{Fields: h.Fields[:0], named: h.named[:0], Length: -1}
}

// parse reads the field lines, including the empty one at the end.
func (h *Fields) parse(rest []byte) error {
	closes, keeps := false, false
	for {
		eol := bytes.IndexByte(rest, '\n')
		if eol < 0 {
			return ErrLineFeed
		}
		line := rest[:eol+1]
		rest = rest[eol+1:]
		if len(line) == 2 && line[0] == '\r' {
			break
		}
		f, err := parseField(line)
		if err != nil {
			return err
		}
		switch f.Known {
		case Connection:
			EachToken(f.Value, func(tok []byte) bool {
				switch {
				case EqualFold(tok, "close"):
					closes = true
				case EqualFold(tok, "keep-alive"):
					keeps = true
				case EqualFold(tok, "upgrade"):
					h.UpgradeAsk = true
				case EqualFold(tok, "te"):
				default:
					h.named = append(h.named, tok)
				}
				return true
			})
		case ContentLength:
			if err := h.length(f.Value); err != nil {
				return err
			}
		case TransferEncoding:
			h.coding(f.Value)
		case Other:
			if len(f.Name) >= len("authorization") && namesConnectionAuth(&f) {
				h.ConnectionAuth = true
			}
		}
		h.Fields = append(h.Fields, f)
	}
	h.Close = closes || h.Minor == 0 && !keeps
	return nil
}

// length reads a Content-Length. Several lines must have the same text. It refuses anything
// but one plain number, also a list.
func (h *Fields) length(v []byte) error {
	n, err := parseLength(v)
	if err != nil || h.hasLength && !bytes.Equal(v, h.lengthText) {
		return ErrLength
	}
	h.Length, h.hasLength, h.lengthText = n, true, v
	return nil
}

func parseLength(v []byte) (n int64, err error) {
	if len(v) == 0 || len(v) > 18 {
		return 0, ErrLength
	}
	for _, b := range v {
		if b < '0' || b > '9' {
			return 0, ErrLength
		}
		n = n*10 + int64(b-'0')
	}
	return n, nil
}

// coding reads a Transfer-Encoding. It accepts only the single word "chunked" on a single
// line: a proxy before this one may read a list differently.
func (h *Fields) coding(v []byte) {
	h.codings++
	last := Trim(v[bytes.LastIndexByte(v, ',')+1:])
	h.chunkedLast = EqualFold(last, "chunked")
	h.chunkedOnly = h.codings == 1 && h.chunkedLast && len(last) == len(v)
}

// HopByHop reports whether the field concerns this connection only and must not be
// forwarded. That includes the framing fields, since a proxy writes its own, and TE: see
// Request.Trailers.
func (h *Fields) HopByHop(f *Field) bool {
	switch f.Known {
	case Connection, ContentLength, TransferEncoding, KeepAlive, ProxyConnection, TE, Upgrade, HTTP2Settings:
		return true
	case Host:
		return false
	}
	for _, n := range h.named {
		if bytes.EqualFold(n, f.Name) {
			return true
		}
	}
	return false
}

// Value returns the value of the first field with a lower-case name, or nil.
func (h *Fields) Value(name string) []byte {
	for i := range h.Fields {
		if f := &h.Fields[i]; EqualFold(f.Name, name) {
			return f.Value
		}
	}
	return nil
}

// EachToken calls f with each element of the lists in all fields with a lower-case name, as in
// Cache-Control, until f returns false.
func (h *Fields) EachToken(name string, f func([]byte) bool) {
	more := true
	for i := range h.Fields {
		if more && EqualFold(h.Fields[i].Name, name) {
			EachToken(h.Fields[i].Value, func(token []byte) bool {
				more = f(token)
				return more
			})
		}
	}
}

// HasToken reports whether one of these elements is the token, which is in lower case.
func (h *Fields) HasToken(name, token string) (found bool) {
	h.EachToken(name, func(t []byte) bool {
		found = EqualFold(t, token)
		return !found
	})
	return found
}

// Set changes the first field with this name, or adds it. An empty value removes the field.
func (h *Fields) Set(name, value string) {
	line := []byte(name + ": " + value + "\r\n")
	f := Field{Line: line, Name: line[:len(name)], Value: line[len(name)+2 : len(line)-2], Known: known([]byte(name))}
	i := slices.IndexFunc(h.Fields, func(f Field) bool { return bytes.EqualFold(f.Name, []byte(name)) })
	switch {
	case i < 0 && value != "":
		h.Fields = append(h.Fields, f)
	case i >= 0 && value != "":
		h.Fields[i] = f
	case i >= 0:
		h.Fields = slices.Delete(h.Fields, i, i+1)
	}
}
