package sql

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/rondel-project/rondel/internal/needtest"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

type identity struct {
	cert            *x509.Certificate
	key             *ecdsa.PrivateKey
	certPEM, keyPEM []byte
}

// issue returns a certificate for a name. Without an issuer it is that of a CA.
func issue(t *testing.T, name string, issuer *identity) *identity {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	must(t, err)
	id := &identity{key: key, cert: &x509.Certificate{
		Subject: pkix.Name{CommonName: name}, DNSNames: []string{name}, IsCA: issuer == nil, BasicConstraintsValid: true,
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour),
	}}
	if issuer == nil {
		issuer = id
	}
	der, err := x509.CreateCertificate(rand.Reader, id.cert, issuer.cert, key.Public(), issuer.key)
	must(t, err)
	id.certPEM = pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})
	der, err = x509.MarshalPKCS8PrivateKey(key)
	must(t, err)
	id.keyPEM = pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der})
	return id
}

func tempFile(t *testing.T, text []byte) string {
	path := filepath.Join(t.TempDir(), "file.pem")
	must(t, os.WriteFile(path, text, 0o600))
	return path
}

// wantEncrypted asks the server whether a connection to an address uses TLS.
func wantEncrypted(t *testing.T, address string, want bool) {
	t.Helper()
	s := open(t, address)
	var encrypted bool
	must(t, s.db.QueryRow(map[string]string{
		"postgres": "SELECT ssl FROM pg_stat_ssl WHERE pid = pg_backend_pid()",
		"mysql":    "SELECT variable_value <> '' FROM information_schema.session_status WHERE variable_name = 'SSL_CIPHER'",
	}[s.name]).Scan(&encrypted))
	if encrypted != want {
		t.Errorf("encrypted: %v, want %v", encrypted, want)
	}
}

func TestOpen_TLS(t *testing.T) {
	t.Parallel()
	if address := os.Getenv("RONDEL_TEST_TRUSTED"); address != "" {
		wantEncrypted(t, address, true)
		return
	}
	const (
		encrypted = "encrypted"
		trusted   = "encrypted if the system trusts the CA"
		plain     = "plain"
		wrongHost = "certificate for 127.0.0.1"
		wrongCA   = "certificate signed by unknown authority"
		missing   = "the address requires TLS, but the database does not offer it"
	)
	// The certificate is for NAME. IP is the same server, and PLAIN one without TLS.
	cases := map[string]map[string]string{
		"postgres": {
			"root@IP":                                                   encrypted,
			"root@IP?sslmode=require":                                   encrypted,
			"root@IP?sslmode=disable":                                   plain,
			"root@NAME?sslrootcert=system":                              trusted,
			"root@NAME?sslmode=verify-full&sslrootcert=$CA":             encrypted,
			"root@127.0.0.1:1,NAME?sslmode=verify-full&sslrootcert=$CA": encrypted,
			"root@IP?sslmode=verify-full&sslrootcert=$CA":               wrongHost,
			"root@NAME?sslmode=verify-full&sslrootcert=$OTHER":          wrongCA,
			"root@IP?sslmode=verify-ca&sslrootcert=$CA":                 encrypted,
			"root@IP?sslmode=verify-ca&sslrootcert=$OTHER":              wrongCA,
			"root@PLAIN":                 plain,
			"root@PLAIN?sslmode=require": missing,
			"root@PLAIN?sslmode=verify-full&sslrootcert=$CA": missing,
		},
		"mysql": {
			"root@IP":                                           encrypted,
			"root@IP?tls=skip-verify":                           encrypted,
			"root@IP?ssl-mode=REQUIRED":                         encrypted,
			"root@IP?tls=false":                                 plain,
			"root@IP?ssl-mode=DISABLED":                         plain,
			"root@NAME?tls=true":                                trusted,
			"root@NAME?sslaccept=strict":                        trusted,
			"root@NAME?tls=1":                                   wrongCA,
			`root@NAME?ssl={"rejectUnauthorized":true}`:         wrongCA,
			"root@IP?tls=true":                                  wrongHost,
			"root@NAME?ssl-ca=$CA":                              encrypted,
			"root@NAME?ssl-ca=$CA&tls=false":                    encrypted,
			"root@IP?ssl-ca=$CA":                                wrongHost,
			"root@NAME?ssl-ca=$OTHER":                           wrongCA,
			"root@IP?ssl-mode=VERIFY_CA&ssl-ca=$CA":             encrypted,
			"root@IP?ssl-mode=VERIFY_CA&ssl-ca=$OTHER":          wrongCA,
			"root@IP?ssl-mode=VERIFY_IDENTITY&ssl-ca=$CA":       wrongHost,
			"agent@NAME?ssl-ca=$CA&ssl-cert=$CERT&ssl-key=$KEY": encrypted,
			"agent@NAME?ssl-ca=$CA":                             "the database refuses this user",
			"root@PLAIN":                                        plain,
			"root@PLAIN?tls=preferred&ssl-ca=$CA":               plain,
			"root@PLAIN?ssl-ca=$CA":                             missing,
			"root@PLAIN?ssl-cert=$CERT&ssl-key=$KEY":            missing,
			"root@PLAIN?tls=true":                               missing,
			"root@PLAIN?ssl-mode=REQUIRED":                      missing,
		},
	}
	each(t, func(t *testing.T, kind string) {
		ca := issue(t, "ca", nil)
		host, client, caFile := issue(t, "localhost", ca), issue(t, "agent", ca), tempFile(t, ca.certPEM)
		server, _ := startServer(t, kind)
		port, err := server.ListenTLS(ca.certPEM, host.certPEM, host.keyPEM)
		must(t, err)
		if kind == "mysql" {
			must(t, server.Exec("CREATE USER agent REQUIRE X509"))
			must(t, server.Exec("GRANT ALL ON own.* TO agent"))
		}
		names := strings.NewReplacer(
			"NAME", fmt.Sprintf("localhost:%d/own", port), "IP", fmt.Sprintf("127.0.0.1:%d/own", port),
			"PLAIN", newRelay(t, kind).addr+databasePath(t, kind),
			"$CA", caFile, "$OTHER", tempFile(t, issue(t, "other", nil).certPEM),
			"$CERT", tempFile(t, client.certPEM), "$KEY", tempFile(t, client.keyPEM),
		)
		for pattern, want := range cases[kind] {
			t.Run(pattern, func(t *testing.T) {
				switch address := kind + "://" + names.Replace(pattern); want {
				case encrypted, plain:
					wantEncrypted(t, address, want == encrypted)
				case trusted: // a process reads the system's CAs only once
					if runtime.GOOS == "darwin" {
						needtest.Missing(t, "a system that reads SSL_CERT_FILE", "run the tests on Linux")
					}
					child := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^TestOpen_TLS$")
					child.Env = append(os.Environ(), "SSL_CERT_FILE="+caFile, "RONDEL_TEST_TRUSTED="+address)
					if out, err := child.CombinedOutput(); err != nil {
						t.Errorf("%v\n%s", err, out)
					}
				default:
					wantError(t, address, 1, want)
				}
			})
		}
	})
}
