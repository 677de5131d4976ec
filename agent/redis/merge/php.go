package merge

import (
	"bytes"
	"cmp"
	"fmt"
	"strconv"
)

// phpSession is what PHP's session handler "php" writes: NAME|VALUE for each entry.
type phpSession struct{}

func (f phpSession) isValid(value []byte) bool {
	_, ok := f.split(value)
	return ok
}

func (phpSession) inner() format { return phpValue{} }

func (phpSession) split(value []byte) (e entries, ok bool) {
	for len(value) > 0 {
		name, rest, found := bytes.Cut(value, []byte{'|'})
		n := skipPHP(rest, 0)
		if !found || n == 0 {
			return e, false
		}
		e.all = append(e.all, entry{key: string(name), value: rest[:n]})
		value = rest[n:]
	}
	return e, true
}

func (phpSession) join(e entries) []byte {
	out := []byte{}
	for _, x := range e.all {
		out = append(append(append(out, x.key...), '|'), x.value...)
	}
	return out
}

// phpValue is what PHP's serialize returns.
type phpValue struct{}

func (phpValue) isValid(value []byte) bool { return len(value) > 0 && skipPHP(value, 0) == len(value) }

func (phpValue) inner() format { return phpValue{} }

func (phpValue) split(value []byte) (e entries, ok bool) {
	switch value[0] {
	case 'a':
		e.isList = true
	case 'O':
		n, at := readPHPLength(value, `:"`)
		e.class, value = string(value[:at+n+1]), value[at+n:]
	default:
		return e, false
	}
	n, at := readPHPCount(value)
	for i := range n {
		key := skipPHP(value[at:], 0)
		size := skipPHP(value[at+key:], 0)
		e.all = append(e.all, entry{key: string(value[at:][:key]), value: value[at+key:][:size], isIndex: value[at] == 'i'})
		e.isList = e.isList && e.all[i].key == fmt.Sprintf("i:%d;", i)
		at += key + size
	}
	return e, true
}

func (phpValue) join(e entries) []byte {
	out := fmt.Appendf(nil, "%s:%d:{", cmp.Or(e.class, "a"), len(e.all))
	for i, x := range e.all {
		if e.isList {
			out = fmt.Appendf(out, "i:%d;", i)
		} else {
			out = append(out, x.key...)
		}
		out = append(out, x.value...)
	}
	return append(out, '}')
}

// phpString is a value of another format inside a serialized string. Laravel serializes a session, and
// its cache serializes the result.
type phpString struct{ format }

func (f phpString) isValid(value []byte) bool {
	return phpValue{}.isValid(value) && value[0] == 's' && f.format.isValid(f.content(value))
}

func (f phpString) split(value []byte) (entries, bool) { return f.format.split(f.content(value)) }

func (f phpString) join(e entries) []byte {
	content := f.format.join(e)
	return fmt.Appendf(nil, `s:%d:"%s";`, len(content), content)
}

func (phpString) content(value []byte) []byte {
	n, at := readPHPLength(value, `:"`)
	return value[at:][:n]
}

// maxDepth bounds the depth of values.
const maxDepth = 200

// skipPHP returns the length of the value that b begins with, or 0 if there is none. Values that
// refer to others are refused: they count their places.
func skipPHP(b []byte, depth int) int {
	if len(b) < 2 || depth > maxDepth {
		return 0
	}
	switch b[0] {
	case 'N':
		if b[1] == ';' {
			return 2
		}
	case 'b', 'i', 'd':
		if end := bytes.IndexByte(b, ';'); end > 2 && b[1] == ':' && !bytes.ContainsAny(b[2:end], `:{}"|`) {
			return end + 1
		}
	case 's', 'E':
		if n, at := readPHPLength(b, `:"`); at > 0 && n <= len(b)-at-2 && string(b[at+n:at+n+2]) == `";` {
			return at + n + 2
		}
	case 'a':
		n, at := readPHPCount(b)
		return skipPHPEntries(b, at, n, depth)
	case 'O':
		n, at := readPHPLength(b, `:"`)
		if at == 0 || n > len(b)-at-2 || b[at+n] != '"' {
			return 0
		}
		start := at + n // the number of properties follows, as that of entries after "a"
		count, size := readPHPCount(b[start:])
		if size == 0 {
			return 0
		}
		return skipPHPEntries(b, start+size, count, depth)
	}
	return 0
}

// skipPHPEntries returns the length of a value whose n entries begin at a place, or 0.
func skipPHPEntries(b []byte, at, n, depth int) int {
	if at == 0 || n > len(b) {
		return 0
	}
	for range 2 * n {
		size := skipPHP(b[at:], depth+1)
		if size == 0 {
			return 0
		}
		at += size
	}
	if at == len(b) || b[at] != '}' {
		return 0
	}
	return at + 1
}

// readPHPCount reads the number of entries, as in a:2:{, and returns where these begin, or 0.
func readPHPCount(b []byte) (n, at int) { return readPHPLength(b, ":{") }

// readPHPLength reads a number between the second byte and a text, and returns where that ends.
func readPHPLength(b []byte, until string) (n, at int) {
	if len(b) < 2 || b[1] != ':' {
		return 0, 0
	}
	end := bytes.Index(b[:min(len(b), 24)], []byte(until))
	if end < 2 {
		return 0, 0
	}
	number := b[2:max(end, 2)]
	n, err := strconv.Atoi(string(number))
	if err != nil || n < 0 || strconv.Itoa(n) != string(number) {
		return 0, 0
	}
	return n, end + len(until)
}
