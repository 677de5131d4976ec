package convert

import (
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/asn1"
	"encoding/pem"
	"errors"
	"fmt"
	"math/big"
	"os"
	"path"
	"strings"
	"sync"
	"time"
)

const user, password = "ann", "secret"

// furnish creates what nginx needs to start: users, addresses, directories, certificates and passwords.
func furnish(config *node) (err error) {
	users, groups := "root:x:0:0::/:\nnobody:x:65534:65534::/:\n", "root:x:0:\nnogroup:x:65534:\n"
	for _, d := range config.own("user") {
		users += fmt.Sprintf("%s:x:33:33::/:\n", d.arg(0))
		groups += fmt.Sprintf("%s:x:33:\n", d.arg(len(d.args)-1))
	}
	err = errors.Join(writeFile("/etc/passwd", users), writeFile("/etc/group", groups))
	for _, l := range listenersOf(config.servers()...) {
		err = errors.Join(err, claimAddr(l.addr.Addr()))
	}
	for _, name := range config.firstArgs("access_log", "error_log", "pid", "lock_file", "proxy_cache_path", "fastcgi_cache_path", "uwsgi_cache_path",
		"client_body_temp_path", "proxy_temp_path", "fastcgi_temp_path", "uwsgi_temp_path", "scgi_temp_path") {
		err = errors.Join(err, makeDirs(path.Dir(path.Clean(absolute(nginxPrefix, name)))))
	}
	create := func(content func() string, directives ...string) {
		for _, name := range config.firstArgs(directives...) {
			err = errors.Join(err, writeFile(absolute("/etc/nginx", name), content()))
		}
	}
	create(keyPair, "ssl_certificate", "ssl_certificate_key", "ssl_trusted_certificate", "ssl_client_certificate")
	create(dhParameters, "ssl_dhparam")
	create(func() string { return user + ":{PLAIN}" + password + "\n" }, "auth_basic_user_file")
	return err
}

// writeFile replaces a file or link.
func writeFile(name, content string) error {
	_ = os.Remove(name)
	return errors.Join(makeDirs(path.Dir(name)), os.WriteFile(name, []byte(content), 0o644))
}

// keyPair returns a certificate and its key. It uses RSA, because many sites list only ciphers for that.
var keyPair = sync.OnceValue(func() string {
	key := must(rsa.GenerateKey(rand.Reader, 2048))
	template := &x509.Certificate{DNSNames: []string{"stand-in.test"}, NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().AddDate(1, 0, 0)}
	certificate := must(x509.CreateCertificate(rand.Reader, template, template, key.Public(), key))
	return inPEM("CERTIFICATE", certificate) + inPEM("RSA PRIVATE KEY", x509.MarshalPKCS1PrivateKey(key))
})

// dhParameters returns parameters that nginx can load. No client of the rig uses them.
func dhParameters() string {
	modulus, _ := new(big.Int).SetString(strings.Repeat("f", 512), 16)
	return inPEM("DH PARAMETERS", must(asn1.Marshal([]*big.Int{modulus, big.NewInt(2)})))
}

func inPEM(kind string, content []byte) string {
	return string(pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: content}))
}

// must is for calls whose arguments are fixed and valid.
func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}
