package nginx

import (
	"cmp"
	"strings"

	"github.com/rondel-project/rondel/command/convert/draft"
)

// tlsOf translates the directives for TLS to an upstream. Unlike Rondel, nginx verifies nothing by default.
func tlsOf(r request, a *answer, address string) draft.TLS {
	s := r.scope
	tls := draft.TLS{SkipVerify: !s.isOn("proxy_ssl_verify")}
	file := func(name string) string {
		d := s.last(name)
		if d == nil {
			return ""
		}
		if value := r.expand(d.Arg(0)); !isFixed(value) {
			a.Notes = append(a.Notes, note(d, "instance_tls lacks this file: "+r.site.lacks(d, value)))
			return ""
		}
		return r.site.inDir(r.expand(d.Arg(0)))
	}
	if cert, key := file("proxy_ssl_certificate"), file("proxy_ssl_certificate_key"); cert != "" && key != "" {
		tls.CertFile, tls.KeyFile = cert, key
	}
	if !tls.SkipVerify {
		tls.CAFile = file("proxy_ssl_trusted_certificate")
	}
	if !tls.SkipVerify || s.isOn("proxy_ssl_server_name") {
		tls.ServerName = tlsName(r, a, address)
	}
	return tls
}

// tlsName returns the name that nginx sends to an upstream and verifies, or "" if that is the instance's address.
func tlsName(r request, a *answer, address string) string {
	name, d := address, r.scope.last("proxy_ssl_name")
	if d != nil {
		name = strings.ReplaceAll(r.set("proxy_host", address).expand(d.Arg(0)), vHostHeader, vHost)
	}
	if name == vHost && len(r.server.names) > 0 && isHost(r.server.names[0]) {
		name = r.server.names[0]
		n := note(d, "the application is always asked for the name "+name+", whatever host a request has")
		n.Minor = len(r.server.names) == 1
		a.Notes = append(a.Notes, n)
	}
	in, isValid := parseInstance(name, 443)
	switch {
	case !isValid && d != nil:
		a.Notes = append(a.Notes, note(d, "the application is asked for the name of its address, until you set server_name in instance_tls: "+r.site.lacks(d, name)))
	case name != address || r.site.upstreams[address] != nil || in.Address == "" && in.Socket == "":
		host, _, _ := strings.Cut(name, ":")
		return cmp.Or(in.Address, host)
	}
	return ""
}
