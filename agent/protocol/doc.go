// Package protocol is the area that reads and writes what browsers and load balancers speak. Its code is in:
//
//	http1       HTTP/1.1, parsed in place
//	http2       HTTP/2, translated to and from HTTP/1.1
//	http3       HTTP/3, translated in the same way
//	proxyproto  the PROXY protocol
//
// Start with http1/request.go: the proxy sees every request in that form. The area knows no routes and no sessions.
package protocol
