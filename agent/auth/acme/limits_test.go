package acme

import (
	"bytes"
	"cmp"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"math/big"
	"net/http"
	"net/http/httptest"
	"os"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/mholt/acmez/v3/acme"
)

// mockCA is a CA in simulated time that needs no challenges. It does what Pebble cannot.
type mockCA struct {
	backdate, life, processing time.Duration
	missing                    time.Duration // for which a new certificate gets 404
	limited                    string        // a host that gets 429 for a day at a time
	dead                       string        // a host whose orders are rejected
	revoked                    int           // the first certificates, for which it advises a renewal
	noAdvice, knowsNone        bool          // it has no renewal information: at all, or for any certificate
	adviceFails                int           // the first requests for that get 503
	directory                  string        // "": https://ca.test/

	t      *testing.T
	mu     sync.Mutex
	orders []*mockOrder
}

type mockOrder struct {
	acme.Order
	cert  []byte
	ready time.Time
}

func (ca *mockCA) RoundTrip(r *http.Request) (*http.Response, error) {
	ca.mu.Lock()
	defer ca.mu.Unlock()
	w := httptest.NewRecorder()
	w.Header().Set("Replay-Nonce", "n")
	w.Header().Set("Content-Type", "application/json")
	var in struct {
		acme.Order
		CSR string
	}
	if r.Body != nil {
		var jws struct{ Payload string }
		_ = json.NewDecoder(r.Body).Decode(&jws)
		_ = json.Unmarshal(decode(jws.Payload), &in) // it is empty for a read
	}
	const at = "https://ca.test/"
	kind, id, _ := strings.Cut(r.URL.Path[1:], "/")
	n, _ := strconv.Atoi(id)
	var out any = struct{}{}
	switch kind {
	case "":
		directory := acme.Directory{NewNonce: at + "nonce", NewAccount: at + "account", NewOrder: at + "new"}
		if !ca.noAdvice {
			directory.RenewalInfo = at + "advice"
		}
		out = directory
	case "account":
		w.Header().Set("Location", at+"account")
	case "new":
		n = len(ca.orders)
		in.Status, in.Finalize, in.Certificate = acme.StatusReady, fmt.Sprint(at, "order/", n), fmt.Sprint(at, "cert/", n)
		ca.orders, out = append(ca.orders, &mockOrder{Order: in.Order}), in.Order
		w.Header().Set("Location", in.Finalize)
		if in.Identifiers[0].Value == ca.limited {
			w.Header().Set("Retry-After", "86400")
			w.WriteHeader(http.StatusTooManyRequests)
		}
		if in.Identifiers[0].Value == ca.dead {
			w.WriteHeader(http.StatusForbidden)
		}
	case "order":
		o := ca.orders[n]
		if in.CSR != "" {
			o.Status, o.cert, o.ready = acme.StatusProcessing, ca.issue(n+1, decode(in.CSR)), time.Now().Add(ca.processing)
		}
		if o.cert != nil && !time.Now().Before(o.ready) {
			o.Status = acme.StatusValid
		}
		w.Header().Set("Retry-After", "10")
		out = o.Order
	case "cert":
		if time.Since(ca.orders[n].ready) < ca.missing {
			w.Header().Set("Content-Type", "application/problem+json")
			w.WriteHeader(http.StatusNotFound)
			break
		}
		w.Header().Set("Content-Type", "application/pem-certificate-chain")
		err := pem.Encode(w, &pem.Block{Type: "CERTIFICATE", Bytes: ca.orders[n].cert})
		return w.Result(), err
	case "advice":
		if ca.adviceFails--; ca.adviceFails >= 0 {
			w.WriteHeader(http.StatusServiceUnavailable)
			break
		}
		if ca.knowsNone {
			w.Header().Set("Content-Type", "application/problem+json")
			w.WriteHeader(http.StatusNotFound)
			break
		}
		var advice acme.RenewalInfo
		window := &advice.SuggestedWindow
		if window.End = time.Now(); int(decode(id[1:])[0]) > ca.revoked {
			window.End = window.End.Add(10 * week)
		}
		window.Start = window.End.Add(-time.Hour)
		out = advice
	}
	err := json.NewEncoder(w).Encode(out)
	return w.Result(), err
}

func decode(text string) []byte {
	b, _ := base64.RawURLEncoding.DecodeString(text)
	return b
}

func (ca *mockCA) issue(serial int, der []byte) []byte {
	csr, err1 := x509.ParseCertificateRequest(der)
	key, err2 := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	template := &x509.Certificate{SerialNumber: big.NewInt(int64(serial)), DNSNames: csr.DNSNames, NotBefore: time.Now().Add(-ca.backdate), NotAfter: time.Now().Add(ca.life)}
	cert, err3 := x509.CreateCertificate(rand.Reader, template, template, csr.PublicKey, key)
	if err := errors.Join(err1, err2, err3); err != nil {
		ca.t.Error(err)
	}
	return cert
}

func (ca *mockCA) manager(t *testing.T, opt Options) *Manager {
	opt.Hosts = append(opt.Hosts, "shop.test")
	opt.Directory, opt.HTTP, opt.TLS, opt.Log, opt.Changed = cmp.Or(ca.directory, "https://ca.test/"), true, true, hclog.NewNullLogger(), func([]*tls.Certificate) {}
	m, err := New(opt)
	if err != nil {
		t.Fatal(err)
	}
	ca.t = t
	m.transport.RegisterProtocol("https", ca)
	return m
}

// ordersAfter checks how many orders there are after a time, and that the managers have a certificate.
func (ca *mockCA) ordersAfter(d time.Duration, want int, managers ...*Manager) {
	ca.t.Helper()
	time.Sleep(d)
	ca.mu.Lock()
	defer ca.mu.Unlock()
	if len(ca.orders) != want {
		ca.t.Fatalf("%d orders, want %d", len(ca.orders), want)
	}
	for _, m := range managers {
		if m.Bundle("shop.test") == nil {
			ca.t.Error("no certificate is served")
		}
	}
}

func run(t *testing.T, m *Manager) *Manager {
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	running.Go(func() { _ = m.Run(t.Context()) })
	return m
}

func TestManager_staysWithinLimits(t *testing.T) {
	for name, c := range map[string]struct {
		ca     *mockCA
		after  time.Duration
		orders int
	}{
		"usual":                 {&mockCA{life: week}, week, 2},
		"backdated":             {&mockCA{backdate: time.Hour, life: 20 * time.Minute}, 10 * time.Minute, 1},
		"backdated, renewed":    {&mockCA{backdate: time.Hour, life: 20 * time.Minute}, 19 * time.Minute, 2},
		"wrong clock":           {&mockCA{backdate: 20 * week, life: -week}, week, 3},
		"slow CA":               {&mockCA{life: week, processing: 200 * time.Second}, 4 * time.Minute, 1},
		"late download":         {&mockCA{life: week, missing: 5 * time.Minute}, time.Hour, 1},
		"revoked":               {&mockCA{life: week, revoked: 1}, 2 * time.Hour, 2},
		"always to be replaced": {&mockCA{life: 12 * week, revoked: 100}, week, 5},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c.ca.ordersAfter(c.after, c.orders, run(t, c.ca.manager(t, Options{})))
			})
			for i, o := range c.ca.orders {
				if (o.Replaces != "") != (i > 0) {
					t.Errorf("order %d replaces %q", i, o.Replaces)
				}
			}
		})
	}
}

func TestManager_obeysRetryAfterForOneHost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ca := &mockCA{life: week, limited: "first.test"}
		ca.ordersAfter(time.Second, 2, run(t, ca.manager(t, Options{Hosts: []string{"first.test"}})))
		ca.ordersAfter(23*time.Hour, 2)
		ca.ordersAfter(2*time.Hour, 3)
	})
}

func TestManager_repeatsOnlyAFailedWrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ca := &mockCA{life: week}
		m := ca.manager(t, Options{Dir: t.TempDir()})
		file := m.file("shop.test")
		if err := os.Mkdir(file, 0o700); err != nil {
			t.Fatal(err)
		}
		ca.ordersAfter(11*time.Minute+time.Second, 1, run(t, m))
		if err := os.Remove(file); err != nil {
			t.Fatal(err)
		}
		ca.ordersAfter(2*time.Minute, 1)
		if text, err := os.ReadFile(file); string(text) != string(m.Bundle("shop.test")) {
			t.Errorf("the file has %d bytes: %v", len(text), err)
		}
	})
}

// peer is the only other agent.
type peer struct {
	Peers
	mu      sync.Mutex // guards other once the manager runs
	other   *Manager
	orderer bool
}

func (p *peer) replace(m *Manager) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.other = m
}

func (p *peer) current() *Manager {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.other
}

func (p *peer) IsOrderer() bool { return p.orderer }

func (p *peer) Response(_ context.Context, kind Kind, name string) ([]byte, bool) {
	return p.current().Response(kind, name)
}

func (p *peer) Bundles(_ context.Context, host string) [][]byte {
	return [][]byte{p.current().Bundle(host)}
}

func TestManager_waitsForTheSlowOrderOfAnotherAgent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ca := &mockCA{backdate: 3 * time.Hour, life: time.Hour, processing: 10 * time.Minute}
		a, b := &peer{orderer: true}, &peer{}
		b.other, a.other = ca.manager(t, Options{Peers: a}), ca.manager(t, Options{Peers: b})
		ca.ordersAfter(30*time.Minute, 1, run(t, a.other), run(t, b.other))
	})
}

func FuzzRetryAfter(f *testing.F) {
	for _, text := range []string{"", "120", "-1", "99999999999999999999", "Fri, 31 Dec 2100 23:59:59 GMT"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if d := retryAfter(text); d < 0 || d > maxRetryAfter {
			t.Errorf("%q is %s", text, d)
		}
	})
}

// Agents change to another CA one after the other.
func TestManager_servesAnotherCAsCertificateOnlyUntilItHasItsOwn(t *testing.T) {
	for _, ordererFirst := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			staging, production := &mockCA{life: week}, &mockCA{life: week, directory: "https://production.test/"}
			former := run(t, staging.manager(t, Options{}))
			staging.ordersAfter(time.Second, 1, former)
			a, b := &peer{other: former, orderer: ordererFirst}, &peer{orderer: !ordererFirst}
			first := run(t, production.manager(t, Options{Peers: a}))
			if time.Sleep(30 * time.Second); first.Bundle("shop.test") == nil || first.IsOfAnotherCA("shop.test") == ordererFirst {
				t.Errorf("the first agent orders: %v, and serves none or the wrong one", ordererFirst)
			}
			b.other = first
			second := production.manager(t, Options{Peers: b, Previous: former})
			if second.Bundle("shop.test") == nil {
				t.Error("a reload has dropped the certificate")
			}
			a.replace(second)
			production.ordersAfter(time.Minute, 1, first, run(t, second))
			if first.IsOfAnotherCA("shop.test") || second.IsOfAnotherCA("shop.test") {
				t.Error("an agent stays with the other CA")
			}
		})
	}
}

// Earlier releases have stored the certificates of any CA as those of the configured one.
func TestManager_asksTheCAAboutACertificateThatNamesNone(t *testing.T) {
	for name, c := range map[string]struct {
		ca     *mockCA
		orders int
	}{
		"its own":                 {&mockCA{life: week}, 0},
		"its own, after 503":      {&mockCA{life: week, adviceFails: 5}, 0},
		"another CA's, after 503": {&mockCA{life: week, adviceFails: 5, knowsNone: true}, 1},
		"another CA's":            {&mockCA{life: week, knowsNone: true}, 1},
		"no renewal information":  {&mockCA{life: week, noAdvice: true, directory: "https://plain.test/"}, 1},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				earlier := &mockCA{life: week}
				issued := run(t, earlier.manager(t, Options{}))
				earlier.ordersAfter(time.Second, 1, issued)
				stored, _, _ := bytes.Cut(issued.Bundle("shop.test"), []byte("-----BEGIN "+caBlock))
				dir := t.TempDir()
				if err := os.WriteFile(c.ca.manager(t, Options{Dir: dir}).file("shop.test"), stored, 0o600); err != nil {
					t.Fatal(err)
				}
				m := c.ca.manager(t, Options{Dir: dir})
				if !m.IsOfAnotherCA("shop.test") {
					t.Error("it counts as the CA's own before that has confirmed it")
				}
				c.ca.ordersAfter(10*time.Minute, c.orders, run(t, m))
				if kept := bytes.HasPrefix(m.Bundle("shop.test"), stored); kept != (c.orders == 0) {
					t.Errorf("it is kept: %v", kept)
				}
				if c.ca.manager(t, Options{Dir: dir}).IsOfAnotherCA("shop.test") {
					t.Error("after a restart it counts as another CA's")
				}
			})
		})
	}
}
