package header

import (
	"bytes"

	"github.com/rondel-project/rondel/agent/protocol/http1"
)

// ViaName follows the version of HTTP in the Via field that every agent adds to a request.
const ViaName = " rondel"

// Passes returns how often agents have forwarded a request before.
func Passes(q *http1.Request) (n int) {
	for i := range q.Fields.Fields {
		f := &q.Fields.Fields[i]
		n += passes(f.Name, f.Value)
	}
	return n
}

// passes counts the agents that one field names. Other proxies may have joined several fields.
func passes(name, value []byte) int {
	if len(name) != len("via") || !http1.EqualFold(name, "via") {
		return 0
	}
	return bytes.Count(value, []byte(ViaName))
}
