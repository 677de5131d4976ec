package translate

import (
	"crypto/rand"
	"encoding/base64"
	"strconv"
	"strings"
)

// Open checks the header section of a request and finds the framing of its body.
// AppendRequest follows.
func (m *Incoming) Open(s *Section) error {
	if s.Err != nil {
		return s.Err
	}
	method, path, scheme, authority, protocol := s.value(":method"), s.value(":path"), s.value(":scheme"), s.find(":authority"), s.find(":protocol")
	switch {
	case method == "" || strings.ContainsAny(method, " \t") || s.find(":status") != nil || len(s.pseudo) > s.known():
		return errPseudo
	case method == "CONNECT" && protocol == nil:
		if path != "" || scheme != "" || authority == nil {
			return errPseudo
		}
	case path == "" || scheme == "" || protocol != nil && (method != "CONNECT" || protocol.value == ""):
		return errPseudo
	case path[0] != '/' && !(path == "*" && method == "OPTIONS"), strings.ContainsAny(path, " \t"):
		return errTarget
	}
	host := authority
	for i := range s.fields {
		f := &s.fields[i]
		switch {
		case isHopByHop(f.name), f.name == "te" && f.value != "trailers":
			return errHop
		case f.name != "host":
		case host != nil && !strings.EqualFold(host.value, f.value):
			return errHost
		default:
			host = f
		}
	}
	if authority != nil && authority.value == "" || host != nil && strings.ContainsAny(host.value, " \t") {
		return errHost
	}
	length, err := s.length()
	if err != nil {
		return err
	}
	*m = Incoming{Head: method == "HEAD"}
	switch {
	case protocol != nil:
		m.framing = tunnel
	case s.End && length > 0:
		return errLength
	case !s.End && length < 0:
		m.framing = chunked
	default:
		m.remaining = max(length, 0)
	}
	return nil
}

// known counts the pseudo-header fields that are valid in requests.
func (s *Section) known() (n int) {
	for _, name := range []string{":method", ":path", ":scheme", ":authority", ":protocol"} {
		if s.find(name) != nil {
			n++
		}
	}
	return n
}

// AppendRequest appends the head of the request that Open has accepted.
func (m *Incoming) AppendRequest(dst []byte, s *Section) []byte {
	method, target, host := s.value(":method"), s.value(":path"), s.value(":authority")
	if m.framing == tunnel {
		method = "GET"
	}
	if target == "" {
		target = host
	}
	dst = append(dst, method...)
	dst = append(dst, ' ')
	dst = append(dst, target...)
	dst = append(dst, " HTTP/1.1\r\n"...)
	known := s.find(":authority") != nil
	if known {
		dst = appendLine(dst, "host", host)
	}
	keyed, crumbs := false, 0
	for i := range s.fields {
		f := &s.fields[i]
		switch f.name {
		case "content-length":
			continue
		case "host":
			if known {
				continue
			}
			known = true
		case "cookie":
			crumbs++
			continue
		case "sec-websocket-key":
			keyed = true
		}
		dst = appendLine(dst, f.name, f.value)
	}
	if crumbs > 0 {
		dst = s.appendCookie(dst)
	}
	switch m.framing {
	case tunnel:
		if !keyed { // handshakes over HTTP/2 and HTTP/3 have no key
			var key [16]byte
			rand.Read(key[:])
			dst = appendLine(dst, "sec-websocket-key", base64.StdEncoding.EncodeToString(key[:]))
		}
		dst = appendLine(dst, "connection", "upgrade")
		dst = appendLine(dst, "upgrade", s.value(":protocol"))
	case chunked:
		dst = append(dst, "transfer-encoding: chunked\r\n"...)
	default:
		if n, _ := s.length(); n >= 0 {
			dst = append(dst, "content-length: "...)
			dst = append(strconv.AppendInt(dst, n, 10), "\r\n"...)
		}
	}
	return append(dst, "\r\n"...)
}

// appendCookie joins the Cookie fields into one, since HTTP/2 and HTTP/3 may split it.
func (s *Section) appendCookie(dst []byte) []byte {
	sep := "cookie: "
	for i := range s.fields {
		if f := &s.fields[i]; f.name == "cookie" {
			dst = append(append(dst, sep...), f.value...)
			sep = "; "
		}
	}
	return append(dst, "\r\n"...)
}
