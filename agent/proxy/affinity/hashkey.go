package affinity

import (
	"bytes"

	"github.com/rondel-project/rondel/agent/protocol/http1"
	"github.com/rondel-project/rondel/agent/proxy/route"
)

// HashKey returns the part of a request that the route hashes, or nil. client is the
// address that the request comes from.
func HashKey(q *http1.Request, r *route.Route, client []byte) []byte {
	switch r.HashOn.From {
	case route.HashHeader:
		for i := range q.Fields.Fields {
			if f := &q.Fields.Fields[i]; bytes.EqualFold(f.Name, []byte(r.HashOn.Name)) {
				return f.Value
			}
		}
	case route.HashQuery:
		return queryParameter(q.Query, r.HashOn.Name)
	case route.HashCookie:
		return CookieValue(q, r.HashOn.Name)
	case route.HashPath:
		return q.Path
	case route.HashClientIP:
		return client
	}
	return nil
}
