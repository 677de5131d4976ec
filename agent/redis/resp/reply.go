package resp

import (
	"bytes"
	"slices"
	"strconv"
)

// AppendStatus appends a short text such as OK.
func AppendStatus(out []byte, text string) []byte { return appendLine(out, '+', text) }

// AppendError appends an error. Its first word is its code, which clients compare.
func AppendError(out []byte, text string) []byte { return appendLine(out, '-', text) }

// appendLine appends a text without its line ends, which would end the reply.
func appendLine(out []byte, kind byte, text string) []byte {
	out = append(out, kind)
	for _, b := range []byte(text) {
		if b == '\r' || b == '\n' {
			b = ' '
		}
		out = append(out, b)
	}
	return append(out, "\r\n"...)
}

// AppendInt appends a number.
func AppendInt(out []byte, n int64) []byte { return appendHead(out, ':', n) }

// AppendBulk appends a value.
func AppendBulk[T string | []byte](out []byte, value T) []byte {
	if n := len(out) + len(value) + 16; n > cap(out) && n > 64<<10 {
		out = slices.Grow(out, max(len(out), len(value)+16)) // append would leave up to five times the reply as garbage
	}
	return append(append(appendHead(out, '$', int64(len(value))), value...), "\r\n"...)
}

// AppendBulkHead begins a value of n bytes, which follow with a line end.
func AppendBulkHead(out []byte, n int) []byte { return appendHead(out, '$', int64(n)) }

// AppendNull appends the reply for what does not exist.
func AppendNull(out []byte) []byte { return append(out, "_\r\n"...) }

// AppendArray begins an array of n replies, which follow.
func AppendArray(out []byte, n int) []byte { return appendHead(out, '*', int64(n)) }

// AppendList appends an array of values.
func AppendList(out []byte, list []string) []byte {
	out = AppendArray(out, len(list))
	for _, text := range list {
		out = AppendBulk(out, text)
	}
	return out
}

// AppendMap begins a map of n pairs, which follow.
func AppendMap(out []byte, n int) []byte { return appendHead(out, '%', int64(n)) }

// AppendPush begins a message of n parts, which follow.
func AppendPush(out []byte, n int) []byte { return appendHead(out, '>', int64(n)) }

// AppendSet begins a set of n replies, which follow.
func AppendSet(out []byte, n int) []byte { return appendHead(out, '~', int64(n)) }

// AppendInvalidate appends a message that a key has changed, as for clients that keep what they
// read.
func AppendInvalidate(out, key []byte) []byte {
	return AppendBulk(append(out, ">2\r\n$10\r\ninvalidate\r\n*1\r\n"...), key)
}

func appendHead(out []byte, kind byte, n int64) []byte {
	return append(strconv.AppendInt(append(out, kind), n, 10), "\r\n"...)
}

// ForVersion2 translates the replies that out has from a position on, so that clients that know
// version 2 alone can read them.
func ForVersion2(out []byte, from int) []byte {
	if len(out) > from && bytes.IndexByte([]byte("+-:$"), out[from]) >= 0 {
		return out // most replies; one of these is alone
	}
	replies := bytes.Clone(out[from:])
	out = out[:from]
	for len(replies) > 0 {
		line, rest, _ := bytes.Cut(replies, []byte("\r\n"))
		kind, text := line[0], line[1:]
		n, _ := strconv.Atoi(string(text)) // of those kinds that have a length
		switch kind {
		case '_':
			out = append(out, "$-1\r\n"...)
		case '#':
			out = AppendInt(out, int64(bytes.Count(text, []byte("t"))))
		case ',', '(':
			out = AppendBulk(out, text)
		case NullArray:
			out = AppendArray(out, -1)
		case Pair:
		case '%', Pairs:
			out = AppendArray(out, 2*n)
		case '~', '>':
			out = AppendArray(out, n)
		case '=':
			out = AppendBulk(out, rest[4:n]) // without the format, as in "txt:"
			rest = rest[n+2:]
		case '$':
			out = append(append(append(out, line...), "\r\n"...), rest[:n+2]...)
			rest = rest[n+2:]
		default:
			out = append(append(out, line...), "\r\n"...)
		}
		replies = rest
	}
	return out
}

// AppendVerbatim appends a text for people.
func AppendVerbatim(out []byte, text string) []byte {
	return append(append(append(appendHead(out, '=', int64(len(text)+4)), "txt:"...), text...), "\r\n"...)
}
