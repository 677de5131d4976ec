package frontend

import (
	"crypto/tls"
	"io"
	"net"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/rondel-project/rondel/agent/ring"
)

// A browser resumes its TLS session at another agent, also on later days.
func TestTickets_areSharedByAgents(t *testing.T) {
	t.Parallel()
	https := httptest.NewTLSServer(nil)
	defer https.Close()
	agent := func(keys ...ring.Key) *tickets {
		a := &tickets{config: &tls.Config{Certificates: https.TLS.Certificates, MinVersion: tls.VersionTLS12}}
		if err := a.setKeys(keys, time.Now()); err != nil {
			t.Fatal(err)
		}
		return a
	}
	client := &tls.Config{InsecureSkipVerify: true, ServerName: "x", ClientSessionCache: tls.NewLRUClientSessionCache(1)}
	resumes := func(a *tickets) bool { return resumes(t, a, client) }
	old, next := ring.Key{ID: 1, Secret: [32]byte{1}}, ring.Key{ID: 2, Secret: [32]byte{2}}
	one, two := agent(old), agent(old)
	if resumes(one) || !resumes(two) {
		t.Error("the session was not resumed at the other agent")
	}
	if !resumes(agent(old, next)) {
		t.Error("not after the table got another key")
	}
	for days, want := range map[int]bool{3: true, 9: false} {
		later := agent(old, next)
		if err := later.renew(time.Now().Add(time.Duration(days) * 24 * time.Hour)); err != nil {
			t.Fatal(err)
		}
		client.ClientSessionCache = tls.NewLRUClientSessionCache(1)
		resumes(one)
		if got := resumes(later); got != want {
			t.Errorf("after %d days: %v", days, got)
		}
	}
}

// What is on an agent's disk must not decrypt recorded traffic.
func TestTickets_notWithTLS12(t *testing.T) {
	t.Parallel()
	https := httptest.NewTLSServer(nil)
	defer https.Close()
	f := &Frontend{certificates: &certificates{}}
	f.certificates.config.Store(&tls.Config{Certificates: https.TLS.Certificates, MinVersion: tls.VersionTLS12})
	f.tickets.config = f.newTLS(nil)
	if err := f.tickets.setKeys([]ring.Key{{ID: 1}}, time.Now()); err != nil {
		t.Fatal(err)
	}
	for version, want := range map[uint16]bool{tls.VersionTLS12: false, tls.VersionTLS13: true} {
		client := &tls.Config{InsecureSkipVerify: true, ServerName: "x", MaxVersion: version, ClientSessionCache: tls.NewLRUClientSessionCache(1)}
		resumes(t, &f.tickets, client)
		if got := resumes(t, &f.tickets, client); got != want {
			t.Errorf("%s: %v", tls.VersionName(version), got)
		}
	}
}

// resumes connects a client and reports whether it has resumed its TLS session.
func resumes(t *testing.T, a *tickets, client *tls.Config) bool {
	t.Helper()
	in, out := net.Pipe()
	defer out.Close()
	go func() {
		server := tls.Server(in, a.config)
		io.WriteString(server, "x")
		io.Copy(io.Discard, server)
		server.Close()
	}()
	c := tls.Client(out, client)
	if _, err := c.Read(make([]byte, 1)); err != nil { // the ticket came before
		t.Fatal(err)
	}
	return c.ConnectionState().DidResume
}
