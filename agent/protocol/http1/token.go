package http1

// class says where a byte is valid.
type class uint8

const (
	token  class = 1 << iota // a field name or a method
	lower                    // a field name in lower case
	value                    // a field value
	target                   // a request target
	reg                      // a host name
)

// classes never changes.
var classes = func() (t [256]class) {
	for c := range t {
		b := byte(c)
		alnum := b >= '0' && b <= '9' || b >= 'a' && b <= 'z' || b >= 'A' && b <= 'Z'
		if alnum || in(b, "!#$%&'*+-.^_`|~") {
			t[c] |= token
			if b < 'A' || b > 'Z' {
				t[c] |= lower
			}
		}
		if alnum || in(b, "-._~%!$&'()*+,;=") {
			t[c] |= reg
		}
		if b >= ' ' && b != 0x7f || b == '\t' {
			t[c] |= value
		}
		if b > ' ' && b != 0x7f && b != '#' {
			t[c] |= target
		}
	}
	return t
}()

func in(b byte, set string) bool {
	for i := range len(set) {
		if set[i] == b {
			return true
		}
	}
	return false
}

// all reports whether all bytes of s are in class k.
func all[T string | []byte](s T, k class) bool {
	for i := range len(s) {
		if classes[s[i]]&k == 0 {
			return false
		}
	}
	return true
}

// IsLowerName reports whether s is a valid field name in lower case.
func IsLowerName(s string) bool { return s != "" && all(s, lower) }

// IsValue reports whether s is a valid field value. Those of two readers could differ if there were spaces at
// the ends.
func IsValue(s string) bool {
	return s == "" || all(s, value) && !isSpace(s[0]) && !isSpace(s[len(s)-1])
}

func isSpace(b byte) bool { return b == ' ' || b == '\t' }

// Trim removes spaces and tabs at both ends.
func Trim(s []byte) []byte {
	for len(s) > 0 && isSpace(s[0]) {
		s = s[1:]
	}
	for len(s) > 0 && isSpace(s[len(s)-1]) {
		s = s[:len(s)-1]
	}
	return s
}

// EqualFold compares s with a lower-case ASCII word, ignoring case.
func EqualFold(s []byte, lower string) bool {
	if len(s) != len(lower) {
		return false
	}
	for i, b := range s {
		if b >= 'A' && b <= 'Z' {
			b |= 0x20
		}
		if b != lower[i] {
			return false
		}
	}
	return true
}

// EachToken calls f with each element of a comma-separated list, trimmed and without empty
// ones, until f returns false.
func EachToken(list []byte, f func([]byte) bool) {
	for len(list) > 0 {
		i := 0
		for i < len(list) && list[i] != ',' {
			i++
		}
		if one := Trim(list[:i]); len(one) > 0 && !f(one) {
			return
		}
		list = list[min(i+1, len(list)):]
	}
}
