package wire

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"fmt"
	"math/big"
	"net"
	"slices"
	"time"

	"github.com/rondel-project/rondel/agent/auth/secret"
	"github.com/rondel-project/rondel/agent/mesh/member"
)

// ErrSecret means that the agent at the other end has another secret, or none.
var ErrSecret = errors.New("it has another secret: give all agents of the cluster the same")

// credentials prove that an agent is a member. Every agent derives the same certificate
// authority from a secret and issues a certificate to itself, which names its member id.
type credentials struct {
	from   []secret.Secret
	pki    *PKI
	config *tls.Config // of either end
}

// PKI is a certificate of an operator's own authority. It need not name the
// member that shows it.
type PKI struct {
	Certificate tls.Certificate
	Roots       *x509.CertPool
}

func newCredentials(from []secret.Secret, pki *PKI, id member.ID) (*credentials, error) {
	if pki != nil {
		return &credentials{from, pki, mutual(pki.Certificate, pki.Roots)}, nil
	}
	roots := x509.NewCertPool()
	var own tls.Certificate
	for i, s := range from {
		authority, key, err := authorityOf(s)
		if err != nil {
			return nil, fmt.Errorf("derive the certificate authority: %w", err)
		}
		roots.AddCert(authority)
		if i == 0 {
			if own, err = issue(authority, key, id); err != nil {
				return nil, fmt.Errorf("issue a certificate: %w", err)
			}
		}
	}
	return &credentials{from, nil, mutual(own, roots)}, nil
}

// mutual returns the configuration of either end: it shows its certificate, and requires one
// of these authorities from the other end.
func mutual(own tls.Certificate, roots *x509.CertPool) *tls.Config {
	return &tls.Config{
		Certificates: []tls.Certificate{own}, MinVersion: tls.VersionTLS13,
		// Names and addresses mean nothing here: VerifyConnection checks the certificate.
		InsecureSkipVerify: true, ClientAuth: tls.RequireAnyClientCert,
		VerifyConnection:       func(s tls.ConnectionState) error { return verify(s, roots) },
		SessionTicketsDisabled: true, DynamicRecordSizingDisabled: true,
	}
}

// lifetime has a certificate never expire: clocks of machines may be wrong, and it is used only
// by the process that issued it.
func lifetime(c *x509.Certificate) *x509.Certificate {
	c.NotBefore, c.NotAfter = time.Unix(0, 0), time.Date(9999, 12, 31, 23, 59, 59, 0, time.UTC)
	return c
}

// authorityOf derives the same authority wherever it is called.
func authorityOf(s secret.Secret) (*x509.Certificate, ed25519.PrivateKey, error) {
	key := ed25519.NewKeyFromSeed(s.Key("certificate authority between agents", ed25519.SeedSize))
	template := lifetime(&x509.Certificate{
		SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "rondel " + s.ID()},
		IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign,
	})
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		return nil, nil, err
	}
	c, err := x509.ParseCertificate(der)
	return c, key, err
}

func issue(authority *x509.Certificate, by ed25519.PrivateKey, id member.ID) (tls.Certificate, error) {
	public, private, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		return tls.Certificate{}, err
	}
	template := lifetime(&x509.Certificate{SerialNumber: big.NewInt(2), Subject: pkix.Name{CommonName: string(id)}})
	der, err := x509.CreateCertificate(rand.Reader, template, authority, public, by)
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: private}, err
}

// verify accepts a peer whose certificate one of the authorities has signed.
func verify(s tls.ConnectionState, roots *x509.CertPool) error {
	chain := s.PeerCertificates
	if len(chain) == 0 {
		return ErrSecret
	}
	between := x509.NewCertPool()
	for _, c := range chain[1:] {
		between.AddCert(c)
	}
	_, err := chain[0].Verify(x509.VerifyOptions{
		Roots: roots, Intermediates: between, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageAny},
	})
	if err != nil {
		return fmt.Errorf("%w (%w)", ErrSecret, err)
	}
	return nil
}

// credentials returns those of the present secrets.
func (t *Transport) credentials() (*credentials, error) {
	secrets := t.opts.Keyring.Get()
	var pki *PKI
	if t.opts.PKI != nil {
		pki = t.opts.PKI()
	}
	if c := t.proof.Load(); c != nil && c.pki == pki && slices.Equal(c.from, secrets) {
		return c, nil
	}
	c, err := newCredentials(secrets, pki, t.opts.Self().ID)
	if err == nil {
		t.proof.Store(c)
	}
	return c, err
}

// secure makes an encrypted connection of conn, with a member at the other end.
func (t *Transport) secure(conn net.Conn, dialled bool, timeout time.Duration) (*sealedConn, error) {
	if err := conn.SetDeadline(time.Now().Add(timeout)); err != nil {
		return nil, err
	}
	c, err := t.credentials()
	if err != nil {
		return nil, err
	}
	return seal(conn, c, dialled)
}

func seal(conn net.Conn, c *credentials, dialled bool) (*sealedConn, error) {
	s := newSocket(conn)
	sealed := &sealedConn{socket: s, named: c.pki == nil}
	if dialled {
		sealed.Conn = tls.Client(s, c.config)
	} else {
		sealed.Conn = tls.Server(s, c.config)
	}
	if err := sealed.Handshake(); err != nil {
		return nil, refusal(err)
	}
	s.established()
	return sealed, nil
}

// refusal returns ErrSecret where an error means that the other end refused this agent.
func refusal(err error) error {
	var remote *net.OpError
	if errors.As(err, &remote) && remote.Op == "remote error" {
		return fmt.Errorf("%w (%w)", ErrSecret, err)
	}
	return err
}

// proves reports whether the other end's certificate allows it to be this member: one that is
// derived from the secret names its member.
func (c *sealedConn) proves(id member.ID) bool {
	return !c.named || c.ConnectionState().PeerCertificates[0].Subject.CommonName == string(id)
}

// logSecret warns of an agent with another secret, at most once a minute.
func (t *Transport) logSecret(addr string, err error) {
	if errors.Is(err, ErrSecret) && t.warned.Allow() {
		t.log.Warn("refused an agent", "addr", addr, "error", err)
	}
}
