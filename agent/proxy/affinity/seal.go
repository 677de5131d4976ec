package affinity

import (
	"bytes"
	"crypto/subtle"
	"net/netip"
	"net/url"
	"strings"
)

// Sealed returns the text that follows a session's id in the cookie: the tag, and then a seal. That ties the id to the
// cookie's name and to the hosts to which a browser would send it. So a user cannot copy the cookie to another site.
func (c *Client) Sealed(id, tag string) string {
	if seal := c.seal(id, c.scope()); seal != "" {
		return tag + "." + seal
	}
	return tag
}

// hasSeal reports whether a cookie has the right seal for its verified id. That for the request's host is right on every
// route, since a browser sends such a cookie to all of them.
func (c *Client) hasSeal(id string, cookie []byte) bool {
	got := cookie[bytes.LastIndexByte(cookie, '.')+1:]
	isRight := func(want string) bool { return want == "" || subtle.ConstantTimeCompare(got, []byte(want)) == 1 }
	return isRight(c.seal(id, c.scope())) || isRight(c.seal(id, c.host()))
}

func (c *Client) seal(id, scope string) string {
	return c.sessions.Seal(id, c.route.Sticky.Cookie+"="+scope)
}

// scope names the hosts at which a new cookie is valid. A route for any host is the same site at each machine's address.
func (c *Client) scope() string {
	if domain := c.route.Sticky.Domain; domain != "" {
		return "domain " + strings.ToLower(strings.TrimPrefix(domain, "."))
	}
	host := c.host()
	if _, err := netip.ParseAddr(host); c.route.Host == "" && (err == nil || host == "localhost") {
		return "any address"
	}
	return host
}

// host returns the request's host without its port, which cookies ignore.
func (c *Client) host() string {
	return strings.ToLower((&url.URL{Host: string(c.request.Host)}).Hostname())
}
