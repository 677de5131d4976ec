package wire

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/rondel-project/rondel/agent/auth/secret"
)

// An agent with another secret gets no data and can change nothing. Both sides log the
// reason once.
func TestDial_anotherSecret(t *testing.T) {
	t.Parallel()
	var logs [2]bytes.Buffer
	var nodes [2]*Transport
	for i, name := range []string{"a", "b"} {
		self := hello(name)
		nodes[i] = New(patient(Options{
			Listener: listenLoopback(t), Self: func() Hello { return self }, Keyring: secret.NewKeyring(secret.New()),
		}), hclog.New(&hclog.LoggerOptions{Output: &logs[i], Level: hclog.Info}))
		go nodes[i].Run(t.Context())
	}
	for range 3 {
		if _, err := nodes[0].Call(t.Context(), nodes[1].Addr().String(), methodEcho, nil); !errors.Is(err, ErrSecret) || !errors.Is(err, ErrUnreachable) {
			t.Errorf("call: %v", err)
		}
	}
	eventually(t, "the other end has seen all", func() bool { return nodes[1].Stats().Broken == 3 })
	for i, node := range nodes {
		node.Close()
		if text := logs[i].String(); strings.Count(text, "refused an agent") != 1 || !strings.Contains(text, "give all agents of the cluster the same") {
			t.Errorf("agent %d logs %q", i, text)
		}
	}
}

// A reload that adds a secret, changes the first and removes the old one keeps members
// connected, whichever of them is first.
func TestDial_secretsChange(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := newMemNet()
		old, next := secret.New(), secret.New()
		var rings [2]*secret.Keyring
		var nodes [2]*Transport
		for i, name := range []string{"a", "b"} {
			self := hello(name)
			rings[i] = secret.NewKeyring(old)
			nodes[i] = New(Options{Listener: n.listen(name), Dial: n.dial, Self: func() Hello { return self }, Keyring: rings[i]}, quiet)
			go nodes[i].Run(t.Context())
			defer nodes[i].Close()
		}
		var unknown *CodedError
		for _, step := range [][]secret.Secret{{old, next}, {next, old}, {next}} {
			for _, ring := range rings {
				ring.Set(step)
				time.Sleep(2 * time.Minute) // idle connections are closed
				for i, addr := range []string{"b", "a"} {
					if _, err := nodes[i].Call(t.Context(), addr, 9, nil); !errors.As(err, &unknown) {
						t.Errorf("with %d secrets, to %s: %v", len(step), addr, err)
					}
				}
			}
		}
	})
}

func TestServe_connectionsWithoutTheSecret(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := newMemNet()
		b := prepare(t, Options{Listener: n.listen("b"), Dial: n.dial}, hello("b"))
		var log bytes.Buffer
		b.log = hclog.New(&hclog.LoggerOptions{Output: &log, Level: hclog.Info})
		b.start(t)
		dial := func() net.Conn {
			conn, err := n.dial(t.Context(), "b")
			if err != nil {
				t.Fatal(err)
			}
			return conn
		}
		// A handshake without encryption, like that of agents of earlier versions.
		conn := dial()
		go conn.Write(greeting{version: version, tag: byte(Call), hello: hello("x")}.appendTo(nil))
		if got, err := io.ReadAll(conn); err != nil || bytes.Contains(got, []byte(magic)) {
			t.Errorf("in the clear: %q, %v", got, err)
		}
		// TLS without a certificate.
		conn = dial()
		client := tls.Client(conn, &tls.Config{InsecureSkipVerify: true})
		if err := client.Handshake(); err == nil {
			_, err = client.Read(make([]byte, 1))
			if err == nil {
				t.Error("a stranger without a certificate gets a response")
			}
		}
		conn.Close()
		// A member that claims to be another.
		conn = dial()
		in := sealed(t, conn, hello("x"), true)
		if _, err := greet(in, hello("y"), Call, want{}, time.Second); err == nil {
			t.Error("a false id is accepted")
		}
		in.Close()
		// An incomplete handshake is ended soon, after few bytes.
		conn = dial()
		start, sent := time.Now(), 0
		record := append([]byte{22, 3, 1, 0x40, 0, 1, 0, 0xff, 0xff}, make([]byte, 0x4000-4)...)
		for {
			k, err := conn.Write(record)
			if sent += k; err != nil {
				break
			}
		}
		if sent > 2*maxHandshake || time.Since(start) > 2*time.Second {
			t.Errorf("%d bytes of a stranger taken, in %v", sent, time.Since(start))
		}
		conn.Close()
		// One address cannot use all places for unfinished handshakes.
		var open []net.Conn
		for range 100 {
			open = append(open, dial())
		}
		synctest.Wait()
		b.Transport.mu.Lock()
		if len(b.conns) != 64 {
			t.Errorf("%d connections of one address may greet", len(b.conns))
		}
		b.Transport.mu.Unlock()
		for _, conn := range open {
			conn.Close()
		}
		synctest.Wait()
		if n := strings.Count(log.String(), "without a greeting"); n != 1 || b.Stats().Broken < 3 {
			t.Errorf("%d lines of log about %d strangers", n, b.Stats().Broken)
		}
	})
}

// With an operator's own certificates, the secret alone is not sufficient.
func TestDial_ownPKI(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := newMemNet()
		authority, key, err := authorityOf(secret.New())
		if err != nil {
			t.Fatal(err)
		}
		certificate := func() *PKI {
			own, err := issue(authority, key, "web1.example.com")
			if err != nil {
				t.Fatal(err)
			}
			roots := x509.NewCertPool()
			roots.AddCert(authority)
			return &PKI{own, roots}
		}
		own := func(name string) *node {
			pki := certificate()
			return prepare(t, Options{Listener: n.listen(name), Dial: n.dial, PKI: func() *PKI { return pki }}, hello(name)).start(t)
		}
		a, b, c := own("a"), own("b"), mem(t, n, hello("c"))
		var unknown *CodedError
		if _, err := a.Call(t.Context(), "b", 9, nil); !errors.As(err, &unknown) {
			t.Errorf("between two with certificates: %v", err)
		}
		if _, err := c.Call(t.Context(), "b", 9, nil); !errors.Is(err, ErrUnreachable) {
			t.Errorf("without one: %v", err)
		}
		a.stop()
		b.stop()
		c.stop()
	})
}
