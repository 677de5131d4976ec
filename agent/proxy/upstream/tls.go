package upstream

import (
	"cmp"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"strings"
)

// TLS has the settings for instances that use TLS.
type TLS struct {
	Roots       *x509.CertPool   // authorities of their certificates; nil: the system's
	Name        string           // the name in their certificates, with the service's name in place of "*"; "": their address
	SkipVerify  bool             // accept any certificate
	Certificate *tls.Certificate // of the client; nil: it has none
	Sessions    tls.ClientSessionCache
	Fingerprint [sha256.Size]byte // changes with the settings
}

// Config returns the configuration for a connection to an instance, for requests and health checks alike.
func (t TLS) Config(service, addr string) *tls.Config {
	host, _, _ := net.SplitHostPort(addr) // a unix socket has none
	c := &tls.Config{
		RootCAs: t.Roots, ServerName: cmp.Or(strings.Replace(t.Name, "*", service, 1), host, "localhost"),
		InsecureSkipVerify: t.SkipVerify, ClientSessionCache: t.Sessions, MinVersion: tls.VersionTLS12,
	}
	if t.Certificate != nil { // also if the instance lists other CAs, so that its log says why it refuses
		c.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return t.Certificate, nil }
	}
	return c
}

// IsRefusal reports whether an error is a failed handshake. With TLS 1.3 an instance refuses the client's
// certificate only after the handshake, with an alert in place of the first response.
func IsRefusal(err error) bool {
	var alert *net.OpError
	return errors.Is(err, errHandshake) || errors.As(err, &alert) && alert.Op == "remote error"
}
