package header

import (
	"bytes"

	"github.com/rondel-project/rondel/agent/protocol/http1"
)

// Caching is what a response's Cache-Control tells shared caches.
type Caching uint8

// The kinds of Caching. Where a response has several, the last one here counts.
const (
	Unstated Caching = iota
	Public
	Private
)

// CachingOf reads the header lines of a response as the client gets them.
func CachingOf(lines []byte) (c Caching) {
	for line := range bytes.Lines(lines) {
		name, value, _ := bytes.Cut(line, []byte(":"))
		if !http1.EqualFold(name, "cache-control") {
			continue
		}
		http1.EachToken(bytes.TrimSpace(value), func(token []byte) bool {
			switch directive, seconds, _ := bytes.Cut(token, []byte("=")); {
			case http1.EqualFold(token, "private"), http1.EqualFold(token, "no-store"):
				c = Private
			case http1.EqualFold(token, "public"), http1.EqualFold(directive, "s-maxage") && string(seconds) != "0":
				c = max(c, Public)
			}
			return true
		})
	}
	return c
}
