package config

import (
	"crypto/x509"
	"encoding/base64"
	"errors"
	"io/fs"
	"net/url"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/agent/internal/option"
	"github.com/rondel-project/rondel/api/pemfile"
)

// Certificate names the files of one certificate, with its chain, and its key.
type Certificate struct {
	CertFile string `opt:"cert_file"`
	KeyFile  string `opt:"key_file"`
}

// ACME holds the options of certificates that an authority issues. Without hosts
// none are requested.
type ACME struct {
	Hosts     []string    `opt:"proxy.acme.hosts,reload"` // lower case
	Email     string      `opt:"proxy.acme.email,reload"`
	Directory string      `opt:"proxy.acme.directory,reload" secret:"path" default:"https://acme-v02.api.letsencrypt.org/directory"`
	CA        Authorities `opt:"proxy.acme.ca_file,reload"` // of the directory's own certificate
	Agree     bool        `opt:"proxy.acme.agree,reload"`
	EABKeyID  string      `opt:"proxy.acme.eab_key_id,reload"`
	EABKey    string      `opt:"proxy.acme.eab_key,reload" secret:"key"` // unpadded base64url
}

// Authorities is a file with certificates of authorities, and its content when the
// configuration was read. So a reload applies a changed file like a changed option.
type Authorities struct {
	File string // empty: the system's
	pem  string
}

// String returns the option's value.
func (a Authorities) String() string { return a.File }

// UnmarshalText reads the option's value.
func (a *Authorities) UnmarshalText(text []byte) error {
	a.File = string(text)
	return nil
}

// ReadAuthorities reads the certificates in a file.
func ReadAuthorities(file string) (Authorities, error) {
	_, pem, err := pemfile.Authorities(file)
	return Authorities{File: file, pem: string(pem)}, err
}

// Pool returns the certificates, nil for the system's.
func (a Authorities) Pool() *x509.CertPool {
	if a.File == "" {
		return nil
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(a.pem)) // ReadAuthorities has checked them
	return roots
}

func (l *loader) readAuthorities(name string, a *Authorities) {
	if a.File == "" {
		return
	}
	var err error
	if *a, err = ReadAuthorities(a.File); err != nil {
		l.fail(name, a.File, reason(err))
	}
}

// checkPair checks a certificate and its key. If the pair is not used, the files need
// not exist.
func (l *loader) checkPair(path, cert, key string, used bool) {
	switch {
	case cert == "":
		l.fail(path+".cert_file", "", "must name a PEM certificate with its chain, for key_file")
	case used:
		if _, err := pemfile.KeyPair(cert, key); err != nil && key == "" {
			l.fail(path+".cert_file", cert, "cannot be used without key_file: "+err.Error())
		} else if missing := (*fs.PathError)(nil); errors.As(err, &missing) && missing.Path == key {
			l.fail(path+".key_file", key, reason(err))
		} else if err != nil {
			l.fail(path+".cert_file", cert, "cannot be used with key_file: "+err.Error())
		}
	}
}

func (p *PKI) check(l *loader) {
	if p.CA.File+p.CertFile+p.KeyFile == "" {
		return
	}
	if p.CA.File == "" {
		l.fail("tls.ca_file", "", "must name the certificates of the authorities that sign the other agents' certificates")
	}
	l.readAuthorities("tls.ca_file", &p.CA)
	l.checkPair("tls", p.CertFile, p.KeyFile, true)
}

func (a *ACME) check(l *loader, https bool) {
	if len(a.Hosts) == 0 {
		return
	}
	for i, host := range a.Hosts {
		name := option.NormalHost(host)
		switch {
		case strings.HasPrefix(host, "*."):
			l.fail("proxy.acme.hosts", host, "must be a name without *: authorities issue wildcards only after verification by DNS; use a certificate block")
		case option.IsAddress(host), !option.IsHost(name):
			l.fail("proxy.acme.hosts", host, `must be a host name without scheme or port, as in "shop.example.com"`)
		case slices.Contains(a.Hosts[:i], name):
			l.fail("proxy.acme.hosts", host, "is given twice")
		}
		a.Hosts[i] = name
	}
	if !https {
		l.fail("proxy.acme.hosts", strings.Join(a.Hosts, ","), "needs proxy.https, where the certificates are used")
	}
	if !a.Agree {
		l.fail("proxy.acme.agree", false, "must be true: read the terms of the authority at "+a.Directory+", then agree to them")
	}
	if u, err := url.Parse(a.Directory); err != nil || u.Scheme != "https" || u.Host == "" {
		l.fail("proxy.acme.directory", a.Directory, "must be the https URL of an ACME directory")
	}
	if a.Email != "" && !strings.Contains(strings.Trim(a.Email, "@"), "@") {
		l.fail("proxy.acme.email", a.Email, "must be an email address")
	}
	a.EABKey = strings.NewReplacer("+", "-", "/", "_", "=", "").Replace(strings.TrimSpace(a.EABKey))
	if _, err := base64.RawURLEncoding.DecodeString(a.EABKey); err != nil || (a.EABKey == "") != (a.EABKeyID == "") {
		l.fail("proxy.acme.eab_key", a.EABKey, "must be the CA's HMAC key in base64, and be set together with eab_key_id")
	}
	l.readAuthorities("proxy.acme.ca_file", &a.CA)
}
