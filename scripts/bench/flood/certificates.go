package main

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"math/big"
	"time"

	"github.com/rondel-project/rondel/internal/agents"
)

// domain follows the kind of key in the name of each certificate.
const domain = ".example.com"

// writeCertificates writes one for each kind of key, and returns their blocks of the configuration.
// Clients that name no host get the first.
func writeCertificates(g *agents.Group) (blocks string, _ error) {
	for _, kind := range []struct {
		name   string
		newKey func() (crypto.Signer, error)
	}{
		{"ecdsa", func() (crypto.Signer, error) { return ecdsa.GenerateKey(elliptic.P256(), rand.Reader) }},
		{"rsa2048", func() (crypto.Signer, error) { return rsa.GenerateKey(rand.Reader, 2048) }},
		{"rsa4096", func() (crypto.Signer, error) { return rsa.GenerateKey(rand.Reader, 4096) }},
	} {
		key, err := kind.newKey()
		if err != nil {
			return "", err
		}
		pair, err := selfSigned(kind.name+domain, key)
		if err != nil {
			return "", err
		}
		file, err := g.Write(kind.name+".pem", pair)
		if err != nil {
			return "", err
		}
		blocks += fmt.Sprintf("certificate {\ncert_file = %q\nkey_file = %[1]q\n}\n", file)
	}
	return blocks, nil
}

// selfSigned returns a certificate and its key as PEM.
func selfSigned(host string, key crypto.Signer) (string, error) {
	template := &x509.Certificate{SerialNumber: big.NewInt(1), DNSNames: []string{host}, NotAfter: time.Now().AddDate(1, 0, 0)}
	cert, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		return "", err
	}
	secret, err := x509.MarshalPKCS8PrivateKey(key)
	return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert})) + string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: secret})), err
}
