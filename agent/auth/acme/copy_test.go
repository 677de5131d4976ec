package acme_test

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"math/big"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondel-project/rondel/agent/auth/acme"
	"github.com/rondel-project/rondel/agent/auth/acmetest"
)

// bundlePeers are other agents with the certificate that the channel contains.
type bundlePeers struct {
	others
	bundle chan []byte
}

func (p *bundlePeers) Bundles(context.Context, string) [][]byte {
	select {
	case b := <-p.bundle:
		return [][]byte{b}
	default:
		return nil
	}
}

// An agent whose orders fail waits longer and longer until the next one. Meanwhile it copies the
// certificate that another agent gets.
func TestManager_copiesWhileItsOrdersFail(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		peers := &bundlePeers{others: others{turn: true}, bundle: make(chan []byte, 1)}
		s := start(t, &acmetest.Authority{Directory: "https://127.0.0.1:1/"}, func(o *acme.Options) { o.Peers = peers })
		time.Sleep(30 * time.Minute) // the next order is an hour later
		peers.bundle <- selfSigned(t, "shop.example.com")
		time.Sleep(2 * time.Minute)
		if n := len(s.certificates()); n != 1 {
			t.Errorf("%d certificates two minutes after another agent had one", n)
		}
	})
}

func selfSigned(t *testing.T, host string) []byte {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{SerialNumber: big.NewInt(1), DNSNames: []string{host}, NotBefore: time.Now(), NotAfter: time.Now().Add(24 * time.Hour)}
	cert, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	private, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		t.Fatal(err)
	}
	return append(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert}), pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private})...)
}
