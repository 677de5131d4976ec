package config

import (
	"crypto/sha256"
	"crypto/tls"
	"fmt"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/agent/internal/option"
	"github.com/rondel-project/rondel/agent/proxy/upstream"
	"github.com/rondel-project/rondel/api/pemfile"
)

// InstanceTLS says how this agent connects to the instances of one service. An option that the block leaves out has
// the proxy's value.
type InstanceTLS struct {
	Service    string      `opt:"-"`
	CA         Authorities `opt:"ca_file"`
	ServerName string      `opt:"server_name"`
	SkipVerify bool        `opt:"skip_verify"`
	CertFile   string      `opt:"cert_file"`
	KeyFile    string      `opt:"key_file"`

	certificate *tls.Certificate // from those files, so that a reload notices a renewal
}

// TLSOf returns the settings for the instances of a service.
func (p *Proxy) TLSOf(service string) upstream.TLS {
	t := InstanceTLS{CA: p.InstanceCA, ServerName: p.InstanceServerName, SkipVerify: p.InstanceSkipVerify}
	if i := slices.IndexFunc(p.InstanceTLS, func(own InstanceTLS) bool { return own.Service == service }); i >= 0 {
		t = p.InstanceTLS[i]
	}
	settings := fmt.Appendf(nil, "%q %q %t", t.CA.pem, t.ServerName, t.SkipVerify)
	if t.certificate != nil {
		settings = fmt.Appendf(settings, "%q", t.certificate.Certificate)
	}
	return upstream.TLS{Roots: t.CA.Pool(), Name: t.ServerName, SkipVerify: t.SkipVerify, Certificate: t.certificate, Fingerprint: sha256.Sum256(settings)}
}

func (p *Proxy) checkInstanceTLS(l *loader) {
	l.readAuthorities("proxy.instance_ca_file", &p.InstanceCA)
	checkServerName(l, "proxy.instance_server_name", p.InstanceServerName)
	for i := range p.InstanceTLS {
		p.InstanceTLS[i].complete(l, p)
	}
}

func (t *InstanceTLS) complete(l *loader, defaults *Proxy) {
	path := "proxy.instance_tls." + t.Service
	if !option.IsName(t.Service) {
		l.fail(path, nil, "must have the name of a service as its label")
	}
	if l.readAuthorities(path+".ca_file", &t.CA); !l.isSet(path + ".ca_file") {
		t.CA = defaults.InstanceCA
	}
	if checkServerName(l, path+".server_name", t.ServerName); !l.isSet(path + ".server_name") {
		t.ServerName = defaults.InstanceServerName
	}
	if !l.isSet(path + ".skip_verify") {
		t.SkipVerify = defaults.InstanceSkipVerify
	}
	if t.CertFile+t.KeyFile == "" {
		return
	}
	if pair, err := pemfile.KeyPair(t.CertFile, t.KeyFile); err == nil {
		t.certificate = &pair
	} else {
		l.checkPair(path, t.CertFile, t.KeyFile, true)
	}
}

func checkServerName(l *loader, path, name string) {
	if name != "" && (strings.Count(name, "*") > 1 || !option.IsHost(strings.Replace(name, "*", "service", 1))) {
		l.fail(path, name, `must be a host name, in which one "*" may stand for the service's name, as in "*.internal"`)
	}
}
