package header

import (
	"bytes"
	"net/http"
	"slices"

	"github.com/rondel-project/rondel/agent/protocol/http1"
)

// Navigation says whether a request is for a page that a person will see.
type Navigation uint8

// MayNavigate is for clients that accept anything and do not say what for, such as curl.
const (
	DoesNotNavigate Navigation = iota
	MayNavigate
	Navigates
)

// NavigationOf judges a request by its Accept header. Browsers send Sec-Fetch-Dest only by HTTPS, and
// a service worker changes it.
func NavigationOf(q *http1.Request) Navigation {
	switch accept := q.Value("accept"); {
	case bytes.Contains(accept, []byte("text/html")):
		return Navigates
	case (len(accept) == 0 || string(accept) == "*/*") && q.Value("sec-fetch-dest") == nil:
		return MayNavigate
	}
	return DoesNotNavigate
}

// IsForPage reports whether a browser has sent a request for a link or a form, so that it can show a login page instead.
func IsForPage(q *http1.Request) bool {
	return NavigationOf(q) == Navigates && slices.Contains([]string{http.MethodGet, http.MethodHead, http.MethodPost}, string(q.Method))
}

// IsPreflight reports whether a request is a preflight of CORS. Those have no body.
func IsPreflight(q *http1.Request) bool {
	if q.Framing != http1.NoBody || q.UpgradeAsk {
		return false
	}
	return string(q.Method) == http.MethodOptions && len(q.Value("origin")) > 0 && len(q.Value("access-control-request-method")) > 0
}
