package pemfile

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/asn1"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"regexp"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/api/textfile"
)

// Types of PEM blocks.
const (
	certificate  = "CERTIFICATE"
	privateKey   = "PRIVATE KEY"
	encryptedKey = "ENCRYPTED PRIVATE KEY"
	pkcs7        = "PKCS7"
	pkcs12       = "PKCS12"
)

// unusable says what to do about a block that stands in place of a certificate or a key.
var unusable = map[string]string{
	encryptedKey:          "its key is encrypted with a passphrase: decrypt it with `openssl pkey -in FILE -out key.pem`",
	pkcs7:                 "it is a PKCS #7 (P7B) file: convert it with `openssl pkcs7 -print_certs -in FILE -out cert.pem`, adding `-inform DER` if it is binary",
	pkcs12:                "it is a PKCS #12 (PFX) file: convert it with `openssl pkcs12 -nodes -in FILE -out site.pem`",
	"CERTIFICATE REQUEST": "it is a signing request (CSR): use the certificate that the CA has issued for it",
	"OPENSSH PRIVATE KEY": "it is a key of OpenSSH",
}

// KeyPair reads a certificate with its chain, and its key. Without keyFile the key is in certFile.
func KeyPair(certFile, keyFile string) (tls.Certificate, error) {
	chain, err := read(certFile, certificate)
	if err != nil {
		return tls.Certificate{}, err
	}
	if keyFile == "" {
		keyFile = certFile
	}
	keys, err := read(keyFile, privateKey)
	if err != nil {
		return tls.Certificate{}, err
	}
	var first error
	for i, leaf := range chain {
		pair, err := tls.X509KeyPair(encode(certificate, leaf), encode(privateKey, keys[0]))
		if err == nil {
			pair.Certificate = ordered(leaf, slices.Delete(chain, i, i+1))
			return pair, nil
		}
		if i == 0 {
			first = err
		}
	}
	return tls.Certificate{}, fmt.Errorf("%w: the key in %s belongs to no certificate in %s", first, keyFile, certFile)
}

// ordered returns a chain in which each certificate is followed by its issuer, as TLS 1.2 demands.
// Certificates that have no place in it come last.
func ordered(leaf []byte, rest [][]byte) [][]byte {
	chain := [][]byte{leaf}
	for {
		last, err := x509.ParseCertificate(chain[len(chain)-1])
		if err != nil {
			return append(chain, rest...)
		}
		i := slices.IndexFunc(rest, func(der []byte) bool {
			c, err := x509.ParseCertificate(der)
			return err == nil && bytes.Equal(c.RawSubject, last.RawIssuer)
		})
		if i < 0 {
			return append(chain, rest...)
		}
		chain = append(chain, rest[i])
		rest = slices.Delete(rest, i, i+1)
	}
}

// Authorities reads the certificates of CAs, and returns them as a pool and as plain PEM.
func Authorities(file string) (*x509.CertPool, []byte, error) {
	all, err := read(file, certificate)
	if err != nil {
		return nil, nil, err
	}
	pool, text := x509.NewCertPool(), encode(certificate, all...)
	if !pool.AppendCertsFromPEM(text) {
		return nil, nil, fmt.Errorf("the certificates in %s are corrupt", file)
	}
	return pool, text, nil
}

func encode(kind string, ders ...[]byte) (text []byte) {
	for _, der := range ders {
		text = append(text, pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der})...)
	}
	return text
}

// read returns the blocks of one kind in a file, at least one.
func read(file, kind string) (found [][]byte, err error) {
	data, err := textfile.ReadFile(file)
	if named := (*fs.PathError)(nil); err != nil && !errors.As(err, &named) {
		err = fmt.Errorf("%s: %w", file, err)
	}
	if err != nil {
		return nil, err
	}
	why := ""
	for _, b := range blocks(data) {
		switch {
		case b.Type == kind:
			found = append(found, b.Bytes)
		case unusable[b.Type] != "":
			why = "; " + strings.ReplaceAll(unusable[b.Type], "FILE", file)
		case why == "":
			why = fmt.Sprintf(", but a block %.40q", b.Type)
		}
	}
	if len(found) > 0 {
		return found, nil
	}
	if why == "" && bytes.Contains(data, []byte("-----BEGIN")) {
		why = "; it is cut off or corrupt"
	}
	return nil, fmt.Errorf("%s has no %s in PEM form%s", file, strings.ToLower(kind), why)
}

// boundary matches the lines around a block also where they are indented, or where cat has joined
// files without a final newline.
var boundary = regexp.MustCompile(`\s*(-----(?:BEGIN|END) [A-Z0-9 ]+-----)\s*`)

func blocks(data []byte) (all []*pem.Block) {
	if kind := kindOfDER(data); kind != "" {
		return []*pem.Block{{Type: kind, Bytes: data}}
	}
	// A block behind a comment sign is switched off, and must stay so.
	lines := slices.DeleteFunc(bytes.Split(data, []byte("\n")), func(line []byte) bool { return bytes.HasPrefix(bytes.TrimSpace(line), []byte("#")) })
	data = boundary.ReplaceAll(bytes.Join(lines, []byte("\n")), []byte("\n$1\n"))
	for b, rest := pem.Decode(data); b != nil; b, rest = pem.Decode(rest) {
		switch {
		case strings.Contains(b.Headers["Proc-Type"], "ENCRYPTED"):
			b.Type = encryptedKey
		case strings.HasSuffix(b.Type, privateKey) && unusable[b.Type] == "":
			b.Type = privateKey
		}
		all = append(all, b)
	}
	return all
}

// kindOfDER tells binary formats apart by their first two fields. It returns "" for other data.
func kindOfDER(data []byte) string {
	var fields []asn1.RawValue
	if _, err := asn1.Unmarshal(data, &fields); err != nil || len(fields) < 2 {
		return ""
	}
	switch first := fields[0]; {
	case first.Tag == asn1.TagOID:
		return pkcs7
	case first.Tag == asn1.TagInteger && bytes.Equal(first.Bytes, []byte{3}): // the version; keys have 0 or 1
		return pkcs12
	case first.Tag == asn1.TagInteger:
		return privateKey
	case fields[1].Tag == asn1.TagOctetString:
		return encryptedKey
	}
	return certificate
}
