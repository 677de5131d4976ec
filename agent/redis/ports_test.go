package redis

import (
	"bufio"
	"crypto/ed25519"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"math/big"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/rondel-project/rondel/agent/auth/secret"
	"github.com/rondel-project/rondel/agent/auth/token"
	"github.com/rondel-project/rondel/agent/mesh/rpc"
	"github.com/rondel-project/rondel/agent/mesh/wire"
	"github.com/rondel-project/rondel/agent/redis/pubsub"
)

func withHub(o *Options) {
	log := hclog.NewNullLogger()
	o.Hub = pubsub.New(wire.New(wire.Options{}, log), func() []rpc.Target { return nil }, log)
}

// port is a server with one way to connect to it.
type port struct {
	*Server
	owner *owner
	dial  func() *peer
}

// ports runs a test over TCP, a unix socket, and TLS with a password.
func ports(t *testing.T, f func(t *testing.T, p port)) {
	t.Parallel()
	for _, kind := range []string{"tcp", "unix", "tls"} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			o := &owner{}
			s, addr := serve(t, o, withHub, func(o *Options) { o.NeedsPassword = kind == "tls" })
			network := "tcp"
			switch kind {
			case "unix":
				network, addr = kind, listen(t, s, kind, filepath.Join(shortDir(t), "s"), nil)
			case "tls":
				addr = listen(t, s, network, "127.0.0.1:0", selfSigned(t))
			}
			f(t, port{s, o, func() *peer {
				nc, err := net.Dial(network, addr)
				must(t, err)
				must(t, nc.SetDeadline(time.Now().Add(soon)))
				t.Cleanup(func() { _ = nc.Close() }) // the test may have closed it
				if kind != "tls" {
					return &peer{t, nc, bufio.NewReader(nc)}
				}
				secure := tls.Client(nc, &tls.Config{InsecureSkipVerify: true})
				c := &peer{t, secure, bufio.NewReader(secure)}
				c.login()
				return c
			}})
		})
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// shortDir returns a directory whose path fits into the address of a unix socket.
func shortDir(t *testing.T) string {
	dir, err := os.MkdirTemp("", "redis")
	must(t, err)
	t.Cleanup(func() { must(t, os.RemoveAll(dir)) })
	return dir
}

// listen has a server accept connections at another address, and returns that.
func listen(t *testing.T, s *Server, network, addr string, secure *tls.Config) string {
	l, err := net.Listen(network, addr)
	must(t, err)
	if secure != nil {
		l = tls.NewListener(l, secure)
	}
	ended := make(chan error, 1)
	go func() { ended <- s.accept(t.Context(), l) }()
	t.Cleanup(func() { must(t, <-ended) })
	return l.Addr().String()
}

func selfSigned(t *testing.T) *tls.Config {
	public, private, err := ed25519.GenerateKey(nil)
	must(t, err)
	template := &x509.Certificate{SerialNumber: big.NewInt(1)}
	der, err := x509.CreateCertificate(nil, template, template, public, private)
	must(t, err)
	return &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: private}}}
}

func (p *peer) login() {
	p.t.Helper()
	p.send(encode("AUTH", token.New(token.Service, time.Now().Add(time.Hour)).Sign(secret.Known())))
	p.want("+OK\r\n")
}

// closed reads what is left, expects the end of the connection, and returns the last line.
func (p *peer) closed() string {
	p.t.Helper()
	rest, err := io.ReadAll(p.in)
	if errors.Is(err, os.ErrDeadlineExceeded) {
		p.t.Fatal("the connection is still open")
	}
	text := strings.TrimSpace(string(rest))
	return text[strings.LastIndexByte(text, '\n')+1:]
}

// withKeys returns a command with n keys that begin with a prefix.
func withKeys(name, prefix string, n int) string {
	args := []string{name}
	for i := range n {
		args = append(args, prefix+strconv.Itoa(i))
	}
	return encode(args...)
}

// skip reads lines.
func (p *peer) skip(lines int) {
	p.t.Helper()
	for range lines {
		_, err := p.in.ReadString('\n')
		must(p.t, err)
	}
}
