package check

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"time"
)

// alertWait is how long a TCP check waits for an alert. With TLS 1.3 a server refuses the client's certificate
// after the handshake.
const alertWait = 100 * time.Millisecond

// tlsConfig returns the configuration that requests have, since a check must fail if they would. Requests do not go
// to other addresses, so their certificates say nothing about the instance.
func (p probe) tlsConfig() *tls.Config {
	if p.tls == nil {
		return &tls.Config{InsecureSkipVerify: true, ServerName: serverName(p.Host)}
	}
	return p.tls.Config(p.addr)
}

// tryHandshake returns an error if a TLS handshake fails. One that takes too long passes: the instance is only busy.
func (p probe) tryHandshake(ctx context.Context, conn net.Conn) error {
	secure := tls.Client(conn, p.tlsConfig())
	if err := secure.HandshakeContext(ctx); err != nil && ctx.Err() == nil {
		return fmt.Errorf("TLS handshake: %w", err)
	}
	_ = secure.SetReadDeadline(time.Now().Add(alertWait)) // fails on a closed connection, as the read will
	var alert *net.OpError
	if _, err := secure.Read(make([]byte, 1)); errors.As(err, &alert) && alert.Op == "remote error" {
		return fmt.Errorf("TLS handshake: %w", err)
	}
	_ = secure.Close() // servers log a connection that ends without the closing message
	return nil
}
