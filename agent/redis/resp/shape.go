package resp

import (
	"bytes"
	"math"
	"strconv"
)

// These kinds of reply never reach a client. Their form in version 2 does not follow from that in
// version 3, and the owner of a key does not know the client's version.
const (
	Pairs     = '&' // an array of pairs, which version 2 flattens
	Pair      = '^' // one element of Pairs
	NullArray = '?' // a null in place of an array
)

// AppendPairs begins an array of n pairs. AppendPair begins each of them.
func AppendPairs(out []byte, n int) []byte { return appendHead(out, Pairs, int64(n)) }

// AppendPair begins a pair of replies, which follow.
func AppendPair(out []byte) []byte { return appendHead(out, Pair, 2) }

// AppendNullArray appends the reply for an array that does not exist.
func AppendNullArray(out []byte) []byte { return append(out, NullArray, '\r', '\n') }

// AppendDouble appends a floating-point number.
func AppendDouble(out []byte, f float64) []byte { return appendLine(out, ',', FormatFloat(f, 17)) }

// AppendBigNumber appends an integer of any length.
func AppendBigNumber(out []byte, digits string) []byte { return appendLine(out, '(', digits) }

// FormatFloat formats a number as C's %g does with this many digits.
func FormatFloat(f float64, digits int) string {
	switch {
	case math.IsInf(f, 1):
		return "inf"
	case math.IsInf(f, -1):
		return "-inf"
	case math.IsNaN(f):
		return "nan"
	}
	return strconv.FormatFloat(f, 'g', digits, 64)
}

// ForVersion3 translates replies in place for clients that speak version 3.
func ForVersion3(replies []byte) {
	if len(replies) > 0 && (replies[0] == '$' || replies[0] == '+') {
		return // most replies; one of these is alone
	}
	for len(replies) > 0 {
		switch replies[0] {
		case Pairs, Pair:
			replies[0] = '*'
		case NullArray:
			replies[0] = '_'
		}
		_, replies = Next(replies)
	}
}

// Item is a reply without the replies that it contains.
type Item struct {
	Kind     byte
	Text     []byte // the value of a bulk reply, else the rest of the line
	Elements int    // the replies that follow and belong to it; negative for a null of version 2
}

// Next returns the first item of replies that this package has written. They must not be empty.
func Next(replies []byte) (item Item, rest []byte) {
	item.Kind = replies[0]
	item.Text, rest, _ = bytes.Cut(replies[1:], []byte("\r\n"))
	switch item.Kind {
	case '$', '=', '*', '~', '>', '%', Pairs, Pair:
		item.Elements, _ = strconv.Atoi(string(item.Text))
	}
	if n := item.Elements; item.Kind == '%' {
		item.Elements *= 2
	} else if (item.Kind == '$' || item.Kind == '=') && n >= 0 {
		item.Text, item.Elements, rest = rest[:n], 0, rest[n+2:]
	}
	return item, rest
}

// Cut splits replies after the first one.
func Cut(replies []byte) (first, rest []byte) {
	rest = replies
	for missing := 1; missing > 0 && len(rest) > 0; missing-- {
		var item Item
		item, rest = Next(rest)
		missing += max(item.Elements, 0)
	}
	return replies[:len(replies)-len(rest)], rest
}
