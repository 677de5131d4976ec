package affinity

import (
	"bytes"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"strconv"
	"time"

	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/protocol/http1"
	"github.com/rondel-project/rondel/agent/proxy/route"
)

// tagLen is the length of an instance's tag in the cookie.
const tagLen = 11

// CookieValue returns the first value of a cookie in the request, or nil.
func CookieValue(q *http1.Request, name string) []byte { return nthCookie(q, name, 0) }

// TagOf returns the tag of the instance that a request's cookie names, or nil.
func TagOf(q *http1.Request, s *route.Sticky) []byte {
	_, tag := splitCookie(CookieValue(q, s.Cookie))
	return tag
}

// nthCookie returns the nth value, counted from 0, of a cookie that the request may
// have more than once, or nil.
func nthCookie(q *http1.Request, name string, n int) []byte {
	for i := range q.Fields.Fields {
		f := &q.Fields.Fields[i]
		if f.Known != http1.Cookie {
			continue
		}
		for rest := f.Value; len(rest) > 0; {
			var one []byte
			one, rest, _ = bytes.Cut(rest, []byte{';'})
			for len(one) > 0 && (one[0] == ' ' || one[0] == '\t') {
				one = one[1:]
			}
			if len(one) > len(name) && one[len(name)] == '=' && string(one[:len(name)]) == name {
				if n--; n < 0 {
					return bytes.TrimRight(one[len(name)+1:], " \t")
				}
			}
		}
	}
	return nil
}

// splitCookie splits a cookie's value into session id and instance tag. Either may
// be missing, and neither is verified here. What follows a second dot is a [Placement].
func splitCookie(v []byte) (id, tag []byte) {
	if len(v) > 512 {
		return nil, nil
	}
	id, rest, _ := bytes.Cut(v, []byte{'.'})
	tag, _, _ = bytes.Cut(rest, []byte{'.'})
	if len(tag) != tagLen {
		tag = nil
	}
	return id, tag
}

// AppendCookie adds the Set-Cookie line that binds a client. The id was signed when
// session.Keyring created it; the tag is a keyed hash.
func AppendCookie(dst []byte, s *route.Sticky, id, tag string, https bool) []byte {
	dst = append(dst, "Set-Cookie: "...)
	dst = append(dst, s.Cookie...)
	dst = append(dst, '=')
	dst = append(dst, id...)
	dst = append(dst, '.')
	dst = append(dst, tag...)
	if s.MaxAge > 0 {
		dst = append(dst, "; Max-Age="...)
		dst = strconv.AppendInt(dst, int64(s.MaxAge/time.Second), 10)
	}
	return appendAttributes(dst, s, https)
}

// AppendExpiredCookie adds the Set-Cookie line that deletes the cookie. Path and Domain
// are the same, or the browser would take it for another cookie.
func AppendExpiredCookie(dst []byte, s *route.Sticky, https bool) []byte {
	dst = append(dst, "Set-Cookie: "...)
	dst = append(dst, s.Cookie...)
	dst = append(dst, "=; Max-Age=0; Expires=Thu, 01 Jan 1970 00:00:00 GMT"...)
	return appendAttributes(dst, s, https)
}

func appendAttributes(dst []byte, s *route.Sticky, https bool) []byte {
	dst = append(dst, "; Path="...)
	dst = append(dst, s.Path...)
	if s.Domain != "" {
		dst = append(dst, "; Domain="...)
		dst = append(dst, s.Domain...)
	}
	if s.HTTPOnly {
		dst = append(dst, "; HttpOnly"...)
	}
	if s.SameSite != "" {
		dst = append(dst, "; SameSite="...)
		dst = append(dst, s.SameSite...)
	}
	// Browsers refuse SameSite=None without Secure.
	if s.Secure == route.SecureOn || s.Secure == route.SecureAuto && https || s.SameSite == "None" {
		dst = append(dst, "; Secure"...)
	}
	return append(dst, "\r\n"...)
}

// InstanceTag returns a keyed hash of an instance's names, cut to 11 characters. It is
// the same on all agents and reveals nothing without the key.
func InstanceTag(tagKey []byte, m member.ID, id string) string {
	if len(tagKey) == 0 {
		return ""
	}
	h := hmac.New(sha256.New, tagKey)
	var n [8]byte
	binary.BigEndian.PutUint64(n[:], uint64(len(m)))
	h.Write(n[:])
	h.Write([]byte(m))
	h.Write([]byte(id))
	return base64.RawURLEncoding.EncodeToString(h.Sum(nil)[:8])
}
