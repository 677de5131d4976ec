package certs

import (
	"crypto/tls"
	"strings"
	"testing"
	"time"

	"github.com/quic-go/quic-go"
)

func TestStore_outsideItsDatesComesLast(t *testing.T) {
	t.Parallel()
	const shop = "shop.example.com"
	// The first name of a certificate tells which one a client has got.
	old, oldWildcard := pairFor(t, -time.Minute, "old", shop), pairFor(t, -time.Minute, "old wildcard", "*.example.com")
	exact, wildcard := pairFor(t, time.Hour, "exact", shop), pairFor(t, time.Hour, "wildcard", "*.example.com")
	for _, c := range []struct {
		files      []Pair
		name, want string
	}{
		{[]Pair{old, exact}, shop, "exact"},
		{[]Pair{exact, old}, shop, "exact"},
		{[]Pair{old, wildcard}, shop, "wildcard"},
		{[]Pair{old, wildcard, exact}, shop, "exact"},
		{[]Pair{oldWildcard, wildcard}, shop, "wildcard"},
		{[]Pair{oldWildcard, old}, shop, "old"},
		{[]Pair{old, exact}, "", "exact"},
		{[]Pair{old, oldWildcard}, "", "old"},
		{[]Pair{exact, oldWildcard}, "blog.example.com", "old wildcard"},
	} {
		s, _ := newStore(t, c.files...)
		if got := handshake(t, s, &tls.Config{ServerName: c.name}); got != c.want {
			t.Errorf("%q gets %q, want %q", c.name, got, c.want)
		}
	}
}

func TestStore_choiceFollowsTheClock(t *testing.T) {
	t.Parallel()
	s, log := newStore(t, pairFor(t, time.Hour, "shop.example.com"))
	p := pairFor(t, 3*time.Hour, "shop.example.com")
	obtained, err := tls.LoadX509KeyPair(p.Cert, p.Key)
	if err != nil {
		t.Fatal(err)
	}
	obtained.Leaf.NotBefore = time.Now().Add(-3 * time.Hour)
	s.SetObtained("acme", []*tls.Certificate{&obtained})
	hello := &tls.ClientHelloInfo{
		ServerName: "shop.example.com", SupportedVersions: []uint16{tls.VersionTLS13}, SignatureSchemes: []tls.SignatureScheme{tls.ECDSAWithP256AndSHA256},
	}
	for hours, want := range map[time.Duration]bool{-2: true, 0: false, 2: true, 4: false} {
		if got, err := s.index.Load().find(hello, time.Now().Add(hours*time.Hour)); err != nil || (got == &obtained) != want {
			t.Errorf("after %d hours the obtained one is chosen: %v, %v", hours, !want, err)
		}
	}
	s.Refresh(time.Now().Add(61 * time.Minute))
	if text := log.String(); !strings.Contains(text, "clients get a valid one") || strings.Contains(text, "clients refuse it") {
		t.Errorf("log: %s", text)
	}
}

func TestStore_selfSignedUntilTheFirstIsObtained(t *testing.T) {
	t.Parallel()
	s, _ := newStore(t)
	s.SetAwaiting(true)
	placeholder, err := s.Get(&tls.ClientHelloInfo{})
	if err != nil || len(s.Status()) > 0 {
		t.Fatalf("%v, with the status %v", err, s.Status())
	}
	if err := setFiles(s, pairFor(t, time.Hour, "shop.example.com")); err != nil {
		t.Fatal(err)
	}
	if got, err := s.Get(&tls.ClientHelloInfo{}); err != nil || got == placeholder {
		t.Errorf("the self-signed one stays: %v", err)
	}
}

// A name without a certificate needs some handshake for its challenge, over QUIC as well.
func TestStore_awaitedNameHasAHandshake(t *testing.T) {
	t.Parallel()
	for want, files := range map[string][]Pair{"": nil, "blog.example.com": {pairFor(t, time.Hour, "blog.example.com")}} {
		s, _ := newStore(t, files...)
		s.SetAwaiting(true)
		ln, err := quic.ListenAddr("127.0.0.1:0", &tls.Config{GetCertificate: s.Get, NextProtos: []string{"h3"}}, &quic.Config{HandshakeIdleTimeout: time.Minute})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = ln.Close() })
		client := &tls.Config{ServerName: "shop.example.com", InsecureSkipVerify: true, NextProtos: []string{"h3"}}
		c, err := quic.DialAddr(t.Context(), ln.Addr().String(), client, &quic.Config{HandshakeIdleTimeout: time.Minute})
		if err != nil {
			t.Fatal(err)
		}
		if got := strings.Join(c.ConnectionState().TLS.PeerCertificates[0].DNSNames, " "); got != want {
			t.Errorf("a certificate for %q, want %q", got, want)
		}
		_ = c.CloseWithError(0, "")
	}
}
