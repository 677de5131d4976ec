package affinity

import (
	"bytes"
	"net/url"
	"strings"

	"golang.org/x/net/publicsuffix"

	"github.com/rondel-project/rondel/agent/protocol/http1"
	"github.com/rondel-project/rondel/agent/proxy/route"
)

// MayHoldBack reports whether the browser may have a cookie that SameSite keeps out of this request.
// A new cookie would replace that one, and the user would lose their session.
func (c *Client) MayHoldBack() bool {
	q, s := c.request, &c.route.Sticky
	switch {
	case !c.HasSessions(), s.SameSite == "None", CookieValue(q, s.Cookie) != nil:
		return false
	case s.SameSite != "Strict" && isSafeNavigation(q):
		return false // a Lax cookie would have been sent: this is a new visitor
	}
	return isCrossSite(q, s)
}

// isSafeNavigation reports whether the request loads a top-level page by GET or HEAD. Without Sec-Fetch
// headers a frame or an image passes for one. That does no harm: browsers reject a Lax cookie from those.
func isSafeNavigation(q *http1.Request) bool {
	dest, mode := q.Value("sec-fetch-dest"), q.Value("sec-fetch-mode")
	return (string(q.Method) == "GET" || string(q.Method) == "HEAD") &&
		(dest == nil || string(dest) == "document") && (mode == nil || string(mode) == "navigate")
}

// isCrossSite reports whether another site has caused the request. Browsers send Sec-Fetch-Site only
// to HTTPS sites and to localhost.
func isCrossSite(q *http1.Request, s *route.Sticky) bool {
	if site := q.Value("sec-fetch-site"); site != nil {
		return string(site) == "cross-site"
	}
	from := q.Value("origin")                         // "null" if the browser hides it, as it does from HTTPS to HTTP
	if len(from) == 0 && string(q.Method) != "POST" { // a POST without Origin is a script's, which needs its cookie
		from = q.Value("referer")
	}
	if len(from) == 0 {
		return s.Marker() != "" && CookieValue(q, s.Marker()) != nil
	}
	_, host, _ := bytes.Cut(from, []byte("://"))
	host, _, _ = bytes.Cut(host, []byte("/"))
	return siteOf(host) != siteOf(q.Host)
}

// siteOf returns the registrable domain of a host, or the host without its port if it has none.
func siteOf(host []byte) string {
	name := strings.ToLower((&url.URL{Host: string(host)}).Hostname())
	if site, err := publicsuffix.EffectiveTLDPlusOne(name); err == nil {
		return site
	}
	return name
}

// AppendMarker sets the marker of a Strict cookie in a browser that sends no Sec-Fetch-Site. There
// a link without Referer looks like a new visitor who has typed the address. The marker is Lax, so it comes
// with the link and shows that the browser has the cookie. It holds nothing secret.
func AppendMarker(dst []byte, q *http1.Request, s *route.Sticky, https bool) []byte {
	if s.Marker() == "" || q.Value("sec-fetch-site") != nil || !bytes.HasPrefix(q.Value("user-agent"), []byte("Mozilla/")) {
		return dst
	}
	return AppendCookie(dst, markerOf(s), "1", "1", https)
}

// AppendExpiredMarker deletes the marker if the request has one.
func AppendExpiredMarker(dst []byte, q *http1.Request, s *route.Sticky, https bool) []byte {
	if s.Marker() == "" || CookieValue(q, s.Marker()) == nil {
		return dst
	}
	return AppendExpiredCookie(dst, markerOf(s), https)
}

// markerOf returns the attributes of the marker, which has the cookie's scope and lifetime.
func markerOf(s *route.Sticky) *route.Sticky {
	marker := *s
	marker.Cookie, marker.SameSite = s.Marker(), "Lax"
	return &marker
}
