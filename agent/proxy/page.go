package proxy

import (
	"bytes"

	"github.com/cespare/xxhash/v2"

	"github.com/rondel-project/rondel/agent/protocol/http1"
)

// pageOf returns a number that requests for the same kind of page share. It leaves out what is likely to be an id:
// the parts of the path that have a digit, and the values in the query.
func pageOf(q *http1.Request) uint64 {
	name := append(append(make([]byte, 0, 256), q.Method...), q.Host...)
	for part := range bytes.SplitSeq(q.Path, []byte("/")) {
		if name = append(name, '/'); !bytes.ContainsAny(part, "0123456789") {
			name = append(name, part...)
		}
	}
	for pair := range bytes.SplitSeq(q.Query, []byte("&")) {
		if key, _, hasValue := bytes.Cut(pair, []byte("=")); hasValue {
			name = append(append(name, '?'), key...)
		}
	}
	return xxhash.Sum64(name)
}
