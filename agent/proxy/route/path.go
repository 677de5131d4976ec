package route

import (
	"bytes"
	"encoding/hex"
	"iter"
	"net/url"
	"path"
	"slices"
	"strings"
)

// A reading is a way in which servers understand a path. The zero value is the proxy's own, which
// is also that of nginx.
type reading uint8

const (
	escapedSlashIsText reading = 1 << iota // as in most routers
	emptySegmentsCount                     // as in RFC 3986
	parametersAreCut                       // "/a;b" is "/a", as in Java's servers
	backslashIsSlash                       // as in the URL standard of browsers and Node.js
	readings                               // the number of combinations
)

// relevantReadings returns those that can make a difference for the path.
func relevantReadings(path []byte) (r reading) {
	for last := byte(0); len(path) > 0; {
		b, n := decodeByte(path)
		switch {
		case b == ';':
			r |= parametersAreCut
		case b == '\\':
			r |= backslashIsSlash | escapedSlashIsText
		case b == '/' && n > 1:
			r |= escapedSlashIsText
		case b == '.' && last == '.':
			r |= emptySegmentsCount
		}
		last, path = b, path[n:]
	}
	return r
}

// readingsOf yields the readings that may differ for a path.
func readingsOf(path []byte) iter.Seq[reading] {
	return func(yield func(reading) bool) {
		relevant := relevantReadings(path)
		for r := range readings {
			if r&^relevant == 0 && !yield(r) {
				return
			}
		}
	}
}

// IsPlain reports whether all readings leave a path as it is.
func IsPlain(path []byte) bool {
	for i, b := range path {
		switch b {
		case '%', ';', '\\':
			return false
		case '/', '.':
			if i > 0 && path[i-1] == '/' {
				return false
			}
		}
	}
	return true
}

// MaxDotSegments is how many "." and ".." a path may have where routes compare cleaned paths. Each one
// costs a search in each reading.
const MaxDotSegments = 40

// HasDotSegments reports whether some server would find a "." or ".." in a path.
func HasDotSegments(path []byte) bool { return dotSegments(path) > 0 }

// dotSegments counts the segments that are "." or ".." in some reading.
func dotSegments(path []byte) (count int) {
	for dots := 0; ; { // at the start of the segment; more than two: it is another one
		b, n := byte('/'), 0
		if len(path) > 0 {
			b, n = decodeByte(path)
		}
		if (b == '/' || b == '\\' || b == ';') && (dots == 1 || dots == 2) {
			count++
		}
		switch path = path[n:]; {
		case n == 0:
			return count
		case b == '/', b == '\\':
			dots = 0
		case b == '.':
			dots++
		default:
			dots = 3
		}
	}
}

// CleanPath decodes a path once, merges its slashes and resolves its dot segments. The result
// keeps a final slash and a "%" that begins no escape, may contain any byte, and may be path itself.
func CleanPath(path []byte) []byte {
	if IsPlain(path) {
		return path
	}
	return reading(0).clean(nil, path, nil)
}

// maxName is the length of the longest path in any file system.
const maxName = 4 << 10

// EachReading visits a path as each kind of server reads it, decoded and cleaned. It also visits the directory before
// each "..", since a server may not resolve that. The memory of a reading is reused for the next one.
func EachReading(sent []byte, visit func(read []byte)) {
	var buf []byte
	for r := range readingsOf(sent) {
		buf = r.clean(buf, sent, func(from, _ []byte) { visit(from) })
		visit(buf)
	}
}

// FileNames returns the names below a directory that some server may read in a path as it is sent. Except for "/", they
// have no final slash, which many ignore.
func FileNames(sent []byte) (names []string) {
	for r := range readingsOf(sent) {
		if name := path.Clean(string(r.clean(nil, sent, nil))); len(name) <= maxName && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names
}

// Climbs reports whether a path has a ".." segment, in any spelling.
func Climbs(path []byte) (found bool) {
	reading(0).clean(nil, path, func(_, _ []byte) { found = true })
	return found
}

// IsWellFormed reports whether a path begins with a slash, has only valid escapes, none of which is %00, and stays below its root.
func IsWellFormed(path []byte) bool {
	if !bytes.HasPrefix(path, []byte("/")) {
		return false
	}
	for rest := path; len(rest) > 0; {
		b, n := decodeByte(rest)
		if b == 0 || b == '%' && n == 1 {
			return false
		}
		rest = rest[n:]
	}
	isBelowRoot := true
	if HasDotSegments(path) {
		reading(0).clean(nil, path, func(from, _ []byte) { isBelowRoot = isBelowRoot && len(from) > 1 })
	}
	return isBelowRoot
}

// HasOddCharacter reports whether a path has a character by which it could avoid a pattern that was written for PCRE. There,
// a dot matches no line break, and "$" also matches before one. And RE2 takes two letters outside ASCII for "s" and "k"
// where it ignores case.
func HasOddCharacter(path []byte) bool {
	const longS, kelvin = 0xC5BF, 0xE284AA // in UTF-8
	last := uint32(0)                      // bytes
	for rest := path; len(rest) > 0; {
		b, n := decodeByte(rest)
		if last, rest = last<<8|uint32(b), rest[n:]; b < ' ' || b == 0x7F || last&0xFFFF == longS || last&0xFFFFFF == kelvin {
			return true
		}
	}
	return false
}

// EscapePath returns a decoded path as it is sent. Agents compare the result with each other's.
func EscapePath(path []byte) string { return (&url.URL{Path: string(path)}).EscapedPath() }

var marks = strings.NewReplacer("%21", "!", "%27", "'", "%28", "(", "%29", ")", "%2A", "*", "%5B", "[", "%5D", "]")

// EscapeAsBrowser is EscapePath for a redirect or a rewrite. It leaves the characters that browsers leave, because an
// application may tell "Products(1)" from "Products%281%29", or have signed the path.
func EscapeAsBrowser(path []byte) string { return marks.Replace(EscapePath(path)) }

// clean returns the path in this reading, in the memory of buf. Unless up is nil, it is called for
// each ".." with the directories before and after it.
func (r reading) clean(buf, path []byte, up func(from, to []byte)) []byte {
	out := append(buf[:0], '/')
	path = bytes.TrimPrefix(path, out)
	for more := true; more; {
		dir := len(out)
		out, path, more = r.appendSegment(out, path)
		switch segment := out[dir:]; {
		case string(segment) == "..":
			parent := max(1, bytes.LastIndexByte(out[:dir-1], '/')+1)
			if up != nil {
				up(out[:dir], out[:parent])
			}
			out = out[:parent]
		case string(segment) == ".":
			out = out[:dir]
		case more && (len(segment) > 0 || r&emptySegmentsCount != 0):
			out = append(out, '/')
		}
	}
	return out
}

// appendSegment decodes path up to its first separator. It reports whether there is one, and
// returns what follows it.
func (r reading) appendSegment(dst, path []byte) (_, rest []byte, more bool) {
	for cut := false; len(path) > 0; {
		b, n := decodeByte(path)
		path = path[n:]
		separates := b == '/' || b == '\\' && r&backslashIsSlash != 0
		switch {
		case separates && (n == 1 || r&escapedSlashIsText == 0):
			return dst, path, true
		case cut, b == ';' && r&parametersAreCut != 0:
			cut = true
		case b == '/':
			dst = append(dst, "%2F"...)
		default:
			dst = append(dst, b)
		}
	}
	return dst, nil, false
}

// decodeByte returns the first byte that path stands for, and how long it is there.
func decodeByte(path []byte) (b byte, n int) {
	if path[0] == '%' && len(path) >= 3 {
		var out [1]byte
		if _, err := hex.Decode(out[:], path[1:3]); err == nil {
			return out[0], 3
		}
	}
	return path[0], 1
}

// StripPrefix removes the segments of a Match's Prefix from its Path, however they are spelled.
// The rest stays byte for byte, and begins with a slash.
func StripPrefix(path []byte, prefix string) []byte {
	rest := path
	var space [64]byte
	for left := strings.Count(prefix, "/"); left > 0 && len(rest) > 0; {
		var segment []byte
		if segment, rest, _ = reading(0).appendSegment(space[:0], rest); len(segment) > 0 && string(segment) != "." {
			left--
		}
	}
	switch at := len(path) - len(rest); {
	case at == 0:
		return path
	case path[at-1] == '/':
		return path[at-1:]
	}
	return append([]byte{'/'}, rest...)
}
