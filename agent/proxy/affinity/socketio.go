package affinity

import (
	"time"

	"github.com/rondel-project/rondel/agent/protocol/http1"
	"github.com/rondel-project/rondel/agent/proxy/route"
)

// socketMarkerAge has to exceed the duration of a login.
const socketMarkerAge = 10 * time.Minute

// isSocketIO reports whether a request belongs to a connection of Socket.IO, under any path.
func isSocketIO(q *http1.Request) bool { return queryParameter(q.Query, "EIO") != nil }

// AppendSocketMarker sets a second cookie when p first says that the client uses Socket.IO. The response to
// a parallel login may overwrite p, but not this.
func (c *Chooser) AppendSocketMarker(dst []byte, p Placement, https bool) []byte {
	if !p.socket || !c.mayMove(c.Client.Placement) {
		return dst
	}
	marker := c.Route.Sticky
	marker.Cookie, marker.MaxAge = marker.Cookie+route.SocketMarkerSuffix, socketMarkerAge
	return AppendCookie(dst, &marker, "1", "1", https)
}

// continuesEarlierSocket reports whether the request belongs to Socket.IO, and a login has moved the client
// without knowing of its handshake. Handshakes count like polls, so that both reach one instance even if
// the client ignores Set-Cookie.
func (c *Chooser) continuesEarlierSocket() bool {
	q := c.Client.request
	return c.isSettled() && !c.Client.Placement.socket && isSocketIO(q) &&
		CookieValue(q, c.Route.Sticky.Cookie+route.SocketMarkerSuffix) != nil
}
