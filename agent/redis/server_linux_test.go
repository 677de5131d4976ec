package redis

import (
	"crypto/tls"
	"testing"
)

func TestServer_onlyTLSNeedsAGoroutine(t *testing.T) {
	ports(t, func(t *testing.T, p port) {
		c := p.dial()
		c.send(encode("PING"))
		c.want("+PONG\r\n")
		_, secure := c.Conn.(*tls.Conn)
		if inLoop := p.clients()[0].loop != nil; inLoop == secure {
			t.Errorf("in an event loop: %v, with TLS: %v", inLoop, secure)
		}
	})
}
