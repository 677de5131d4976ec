package sql

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/api/pemfile"
)

// tlsMode is what an address demands of a connection to MySQL. Each demands more than the one
// before.
type tlsMode int

const (
	tlsUnset tlsMode = iota
	tlsDisabled
	tlsPreferred
	tlsRequired
	tlsVerifyCA
	tlsVerifyHost
)

var sslModes = map[string]tlsMode{
	"disabled": tlsDisabled, "preferred": tlsPreferred, "required": tlsRequired, "verify_ca": tlsVerifyCA, "verify_identity": tlsVerifyHost,
}

// tlsOptions are the ways in which clients of MySQL spell a mode, by option and value.
var tlsOptions = map[string]map[string]tlsMode{
	"ssl-mode": sslModes, "ssl_mode": sslModes, "sslMode": sslModes, "sslmode": sslModes,
	"tls": {
		"": tlsDisabled, "false": tlsDisabled, "0": tlsDisabled, "preferred": tlsPreferred,
		"skip-verify": tlsRequired, "true": tlsVerifyHost, "1": tlsVerifyHost,
	},
	"sslaccept": {"accept_invalid_certs": tlsRequired, "strict": tlsVerifyHost},
	"ssl": {
		"false": tlsDisabled, "true": tlsVerifyHost,
		`{"rejectunauthorized":false}`: tlsRequired, `{"rejectunauthorized":true}`: tlsVerifyHost,
	},
}

// takeTLSMode returns the strictest mode that the options name.
func takeTLSMode(o options) (mode tlsMode, err error) {
	for name, values := range tlsOptions {
		if _, ok := o[name]; !ok {
			continue
		}
		named, ok := values[strings.ToLower(o.take(name))]
		if !ok {
			return 0, fmt.Errorf("%s must be one of %q", name, slices.Sorted(maps.Keys(values)))
		}
		mode = max(mode, named)
	}
	return mode, nil
}

// mysqlTLS takes the TLS options of an address. It returns nil for plain text, and whether a
// server without TLS is acceptable.
func mysqlTLS(o options, host string, socket bool) (cfg *tls.Config, optional bool, err error) {
	mode, err := takeTLSMode(o)
	if err != nil {
		return nil, false, err
	}
	ca, cert, key := o.take("ssl-ca"), o.take("ssl-cert"), o.take("ssl-key")
	optional = mode == tlsPreferred
	switch {
	case ca != "" && mode != tlsVerifyCA, cert != "" && mode < tlsPreferred:
		mode = tlsVerifyHost // a certificate in the address is never ignored
	case mode == tlsDisabled, mode == tlsUnset && socket:
		return nil, false, nil
	case mode == tlsUnset:
		optional = true // as with PostgreSQL's clients
	}
	if cfg, err = certificates(ca, cert, key); err != nil {
		return nil, false, err
	}
	cfg.ServerName, cfg.InsecureSkipVerify = host, mode != tlsVerifyHost
	if mode == tlsVerifyCA {
		cfg.VerifyConnection = verifyChain(cfg.RootCAs)
	}
	return cfg, optional, nil
}

// verifyChain accepts a certificate of one of the CAs, for any host.
func verifyChain(roots *x509.CertPool) func(tls.ConnectionState) error {
	return func(state tls.ConnectionState) error {
		intermediates := x509.NewCertPool()
		for _, cert := range state.PeerCertificates[1:] {
			intermediates.AddCert(cert)
		}
		_, err := state.PeerCertificates[0].Verify(x509.VerifyOptions{Roots: roots, Intermediates: intermediates})
		return err
	}
}

// certificates returns the settings for TLS with a CA and a client certificate.
func certificates(ca, cert, key string) (*tls.Config, error) {
	cfg := &tls.Config{}
	if ca != "" {
		var err error
		if cfg.RootCAs, _, err = pemfile.Authorities(ca); err != nil {
			return nil, fmt.Errorf("ssl-ca: %w", err)
		}
	}
	if cert != "" {
		pair, err := pemfile.KeyPair(cert, key)
		if err != nil {
			return nil, fmt.Errorf("ssl-cert and ssl-key: %w", err)
		}
		cfg.Certificates = []tls.Certificate{pair}
	}
	return cfg, nil
}
