package pemfile

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"math/big"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// newChain returns a leaf, an intermediate and a root, and the leaf's key.
func newChain() (chain [][]byte, key []byte) {
	var parent *x509.Certificate
	var signer *ecdsa.PrivateKey
	for _, name := range []string{"root", "intermediate", "leaf"} {
		own := must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))
		c := &x509.Certificate{SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: name}}
		if parent == nil {
			parent, signer = c, own
		}
		chain = append([][]byte{must(x509.CreateCertificate(rand.Reader, c, parent, own.Public(), signer))}, chain...)
		parent, signer = c, own
	}
	return chain, must(x509.MarshalPKCS8PrivateKey(signer))
}

func file(t *testing.T, content string) string {
	if content == "" {
		return ""
	}
	path := filepath.Join(t.TempDir(), "f")
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestKeyPair_allFormsGiveTheSameChain(t *testing.T) {
	c, der := newChain()
	chain, key := string(encode(certificate, c...)), string(encode(privateKey, der))
	for name, files := range map[string][2]string{
		"clean":            {chain, key},
		"one file":         {key + chain},
		"reversed":         {string(encode(certificate, c[2], c[1], c[0])), key},
		"root second":      {string(encode(certificate, c[0], c[2], c[1])), key},
		"marks":            {strings.ReplaceAll(chain, "-----BEGIN", "\ufeff-----BEGIN"), "\ufeff" + key},
		"no final newline": {strings.ReplaceAll(chain, "\n-----BEGIN", "-----BEGIN"), key},
		"indented":         {strings.ReplaceAll(chain, "\n", " \r\n  "), key},
		"commented out":    {chain + "#" + string(encode(certificate, c[2])), key},
		"DER key":          {chain, string(der)},
	} {
		if pair, err := KeyPair(file(t, files[0]), file(t, files[1])); err != nil || !reflect.DeepEqual(pair.Certificate, c) {
			t.Errorf("%s: %d certificates, %v", name, len(pair.Certificate), err)
		}
	}
	if _, text, err := Authorities(file(t, string(c[2]))); err != nil || string(text) != string(encode(certificate, c[2])) {
		t.Errorf("a CA in DER: %s, %v", text, err)
	}
}

func TestKeyPair_namesTheCause(t *testing.T) {
	c, der := newChain()
	_, other := newChain()
	chain, key := string(encode(certificate, c...)), string(encode(privateKey, der))
	for want, files := range map[string][2]string{
		"belongs to no certificate": {chain, string(other)},
		"has no private key":        {chain},
		`but a block "PRIVATE KEY"`: {key, chain},
		"cut off":                   {chain[:100], key},
		"encrypted":                 {chain, string(encode(encryptedKey, der))},
		"passphrase":                {chain, string(pem.EncodeToMemory(&pem.Block{Type: "RSA PRIVATE KEY", Headers: map[string]string{"Proc-Type": "4,ENCRYPTED"}, Bytes: der}))},
		"PFX":                       {"\x30\x05\x02\x01\x03\x30\x00"},
		"P7B":                       {string(encode(pkcs7, der)), key},
	} {
		if _, err := KeyPair(file(t, files[0]), file(t, files[1])); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func FuzzBlocks(f *testing.F) {
	f.Add([]byte("\x30\x05\x02\x01\x03\x30\x00"))
	f.Add(encode(certificate, []byte("a")))
	f.Fuzz(func(t *testing.T, data []byte) {
		for _, b := range blocks(data) {
			if len(b.Bytes) > len(data) {
				t.Fatalf("a block of %d bytes in %d", len(b.Bytes), len(data))
			}
		}
	})
}
