package option

import (
	"net/netip"
	"strings"

	"golang.org/x/net/idna"
)

// MaxName is the length of the longest name of a member or a route, and NameRule the
// rule for such a name.
const (
	MaxName  = 64
	NameRule = "must be 1 to 64 letters, digits, dots, hyphens or underscores"
)

// IsName reports whether s consists of letters, digits, dots, hyphens and underscores, like
// the names of members, services and routes. They need no quoting in URLs and logs.
func IsName(s string) bool {
	return strings.Trim(s, ".") != "" && !strings.ContainsFunc(s, func(r rune) bool { return !isAlnum(r) && !strings.ContainsRune("-_.", r) })
}

// IsHost reports whether s is a DNS name: labels of letters, digits, hyphens
// and underscores, none of them empty.
func IsHost(s string) bool {
	if s == "" || len(s) > 253 {
		return false
	}
	for label := range strings.SplitSeq(s, ".") {
		if label == "" || len(label) > 63 || strings.ContainsFunc(label, func(r rune) bool { return !isAlnum(r) && r != '-' && r != '_' }) {
			return false
		}
	}
	return true
}

// NormalHost returns a host name as clients send it: in lower-case ASCII, without a final dot.
func NormalHost(s string) string {
	s = strings.TrimSuffix(strings.ToLower(s), ".")
	if ascii, err := idna.Lookup.ToASCII(s); err == nil && !IsHost(s) {
		return ascii
	}
	return s
}

// IsAddress reports whether s is an IP address.
func IsAddress(s string) bool {
	_, err := netip.ParseAddr(s)
	return err == nil
}

// IsToken reports whether s is a token in the sense of RFC 9110, as the names of
// cookies and headers are.
func IsToken(s string) bool {
	return s != "" && !strings.ContainsFunc(s, func(r rune) bool { return !isAlnum(r) && !strings.ContainsRune("!#$%&'*+-.^_`|~", r) })
}

func isAlnum(r rune) bool {
	return 'a' <= r && r <= 'z' || 'A' <= r && r <= 'Z' || '0' <= r && r <= '9'
}
