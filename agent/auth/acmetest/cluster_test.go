package acmetest_test

import (
	"bytes"
	"context"
	"crypto/tls"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/netip"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/rondel-project/rondel/agent/agenttest"
	"github.com/rondel-project/rondel/agent/auth/acmetest"
	"github.com/rondel-project/rondel/agent/auth/secret"
	"github.com/rondel-project/rondel/agent/config"
	"github.com/rondel-project/rondel/internal/leaktest"
)

func TestMain(m *testing.M) {
	acmetest.Prepare()
	leaktest.Main(m, acmetest.Options()...)
}

// startNode starts an agent that obtains a certificate for shop.example.com.
func startNode(t *testing.T, n, expect int, others []*agenttest.Local, change func(*config.Runtime)) *agenttest.Local {
	t.Helper()
	return agenttest.Start(t, fmt.Sprintf("m%d", n), expect, others, func(cfg *config.Runtime) {
		cfg.Proxy.HTTPS = cfg.Proxy.HTTP // another free port
		cfg.Proxy.ACME.Hosts, cfg.Proxy.ACME.Agree = []string{"shop.example.com"}, true
		change(cfg)
	})
}

// authorities returns the option with which an agent trusts the authority's directory.
func authorities(t *testing.T, a *acmetest.Authority) config.Authorities {
	t.Helper()
	roots, err := config.ReadAuthorities(a.RootsFile)
	if err != nil {
		t.Fatal(err)
	}
	return roots
}

// plain returns the address of a node's proxy for HTTP.
func plain(n *agenttest.Local) string { return n.Frontend.Addrs()[0] }

// secure returns its address for HTTPS.
func secure(n *agenttest.Local) string {
	all := n.Frontend.Addrs()
	return all[len(all)-1]
}

// shownCertificate returns the certificate for the shop that a node sends; nil if there is none.
func shownCertificate(t *testing.T, n *agenttest.Local) []byte {
	d := tls.Dialer{Config: &tls.Config{InsecureSkipVerify: true, ServerName: "shop.example.com"}}
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	nc, err := d.DialContext(ctx, "tcp", secure(n))
	if err != nil {
		return nil
	}
	defer nc.Close()
	leaf := nc.(*tls.Conn).ConnectionState().PeerCertificates[0]
	if leaf.VerifyHostname("shop.example.com") != nil {
		return nil
	}
	return leaf.Raw
}

func awaitShown(t *testing.T, n *agenttest.Local) []byte {
	t.Helper()
	return awaitOther(t, n, nil)
}

func awaitOther(t *testing.T, n *agenttest.Local, former []byte) []byte {
	t.Helper()
	deadline := time.Now().Add(4 * time.Minute) // a failed order is repeated after a minute
	tick := time.NewTicker(50 * time.Millisecond)
	defer tick.Stop()
	for {
		if raw := shownCertificate(t, n); raw != nil && !bytes.Equal(raw, former) {
			return raw
		}
		if time.Now().After(deadline) {
			t.Fatal("no certificate in time")
		}
		<-tick.C
	}
}

// If validation by HTTP fails, the other kind is used at once.
func TestAgents_theOtherKind(t *testing.T) {
	t.Parallel()
	a := acmetest.Start(t, acmetest.Quarter)
	a.HTTP.SetTargets("127.0.0.1:1") // nothing listens there
	one := startNode(t, 1, 1, nil, func(cfg *config.Runtime) {
		cfg.Proxy.ACME.Directory, cfg.Proxy.ACME.CA = a.Directory, authorities(t, a)
	})
	a.TLS.SetTargets(secure(one))
	awaitShown(t, one)
}

// The authority checks two agents. Both have the certificate that one of them has ordered.
func TestAgents_oneCertificateForTwo(t *testing.T) {
	t.Parallel()
	for name, byHTTP := range map[string]bool{"HTTP-01": true, "TLS-ALPN-01": false} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			a := acmetest.Start(t, acmetest.Quarter)
			both := secret.New()
			set := func(cfg *config.Runtime) {
				cfg.Proxy.ACME.Directory, cfg.Proxy.ACME.CA = a.Directory, authorities(t, a)
				cfg.Join.Secrets = []secret.Secret{both}
				cfg.Proxy.RedirectHTTPS = true // this must not affect the authority's requests
				if !byHTTP {
					cfg.Proxy.HTTP = netip.AddrPort{}
				}
			}
			one := startNode(t, 1, 2, nil, set)
			two := startNode(t, 2, 2, []*agenttest.Local{one}, set)
			if byHTTP {
				a.HTTP.SetTargets(plain(one), plain(two))
			} else {
				a.TLS.SetTargets(secure(one), secure(two))
			}
			if !bytes.Equal(awaitShown(t, one), awaitShown(t, two)) {
				t.Error("they show two certificates")
			}
		})
	}
}

// Without a shared secret, agents do not send each other private keys: each orders its own
// certificate.
func TestAgents_withoutASecret(t *testing.T) {
	t.Parallel()
	a := acmetest.Start(t, acmetest.Quarter)
	set := func(cfg *config.Runtime) {
		cfg.Proxy.ACME.Directory, cfg.Proxy.ACME.CA = a.Directory, authorities(t, a)
	}
	one := startNode(t, 1, 2, nil, set)
	two := startNode(t, 2, 2, []*agenttest.Local{one}, set)
	a.HTTP.SetTargets(plain(one), plain(two))
	if bytes.Equal(awaitShown(t, one), awaitShown(t, two)) {
		t.Error("they show one certificate")
	}
}

// The authority also asks the agent that has not been reloaded yet.
func TestAgents_firstNameByReload(t *testing.T) {
	t.Parallel()
	a, both := acmetest.Start(t, acmetest.Quarter), secret.New()
	set := func(cfg *config.Runtime) {
		cfg.Join.Secrets, cfg.Proxy.ACME.Hosts = []secret.Secret{both}, nil
	}
	one := startNode(t, 1, 2, nil, set)
	two := startNode(t, 2, 2, []*agenttest.Local{one}, set)
	a.HTTP.SetTargets(plain(two))
	for deadline := time.Now().Add(time.Minute); len(one.Status.Unready()) > 1 || len(two.Status.Unserving()) > 0; <-time.After(50 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatal(one.Status.Unready())
		}
	}
	var shown [][]byte
	for _, n := range []*agenttest.Local{one, two} {
		cfg := n.Cluster.Config()
		cfg.Proxy.ACME = config.ACME{Hosts: []string{"shop.example.com"}, Agree: true, Directory: a.Directory, CA: authorities(t, a)}
		if err := n.Reload(cfg); err != nil {
			t.Fatal(err)
		}
		shown = append(shown, awaitShown(t, n))
	}
	if !bytes.Equal(shown[0], shown[1]) {
		t.Error("they show two certificates")
	}
}

func TestAgents_changeTheirCAOneAfterTheOther(t *testing.T) {
	t.Parallel()
	staging, production, both := acmetest.Start(t, acmetest.Quarter), acmetest.Start(t, acmetest.Quarter), secret.New()
	set := func(cfg *config.Runtime) {
		cfg.Proxy.ACME.Directory, cfg.Proxy.ACME.CA, cfg.Join.Secrets = staging.Directory, authorities(t, staging), []secret.Secret{both}
	}
	one := startNode(t, 1, 2, nil, set)
	two := startNode(t, 2, 2, []*agenttest.Local{one}, set)
	staging.HTTP.SetTargets(plain(one), plain(two))
	production.HTTP.SetTargets(plain(one), plain(two))
	former := awaitShown(t, one)
	awaitShown(t, two)
	for _, n := range []*agenttest.Local{one, two} {
		cfg := n.Cluster.Config()
		cfg.Proxy.ACME.Directory, cfg.Proxy.ACME.CA = production.Directory, authorities(t, production)
		if err := n.Reload(cfg); err != nil {
			t.Fatal(err)
		}
	}
	for _, n := range []*agenttest.Local{one, two} {
		if shownCertificate(t, n) == nil {
			t.Error("an agent shows no certificate")
		}
		awaitOther(t, n, former)
		for _, line := range n.Frontend.Certificates() {
			if !strings.Contains(line, "issued by CN=Pebble") || strings.Contains(line, "not confirmed") {
				t.Errorf("info says %q", line)
			}
		}
	}
}

// The CDN ends TLS itself, and reaches the agent only by HTTPS, without verifying it.
func TestAgents_firstCertificateBehindACDN(t *testing.T) {
	t.Parallel()
	for name, withHTTP := range map[string]bool{"both ports": true, "only https": false} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			a := acmetest.Start(t, acmetest.Quarter)
			one := startNode(t, 1, 1, nil, func(cfg *config.Runtime) {
				cfg.Proxy.ACME.Directory, cfg.Proxy.ACME.CA = a.Directory, authorities(t, a)
				if !withHTTP {
					cfg.Proxy.HTTP = netip.AddrPort{}
				}
			})
			origin := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "https", Host: secure(one)})
			origin.Transport = &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, DisableKeepAlives: true}
			cdn := httptest.NewServer(origin)
			t.Cleanup(cdn.Close)
			if shown := one.Frontend.ShownCertificates(); len(shown) > 0 {
				t.Errorf("before the challenge it has %v", shown)
			}
			a.TLS.SetTargets(cdn.Listener.Addr().String())
			a.HTTP.SetTargets(cdn.Listener.Addr().String())
			awaitShown(t, one)
		})
	}
}
