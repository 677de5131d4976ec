package check

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"strings"
	"syscall"
	"time"

	"github.com/rondel-project/rondel/agent/internal/endpoint"
	"github.com/rondel-project/rondel/api"
)

// MaxReason is the length of the longest reason, in bytes.
const MaxReason = 200

// CutReason shortens a reason that is too long.
func CutReason(s string) string {
	if len(s) > MaxReason {
		return strings.ToValidUTF8(s[:MaxReason], "")
	}
	return s
}

// errWarning marks a result as a warning.
var errWarning = errors.New("warning")

// Status is the state of a check.
type Status string

// The states. An instance with a warning gets traffic.
const (
	Passing  Status = "passing"
	Warning  Status = "warning"
	Critical Status = "critical"
)

// Target is the instance that is checked.
type Target struct {
	Addr     string  // HOST:PORT, or the path of a unix socket
	Protocol string  // http1, https, h2 or h2c
	Preface  string  // first bytes of each connection, before TLS
	Gateway  Gateway // nil: it speaks HTTP itself
	Site     Site    // nil: not known
	TLS      TLS     // nil: its certificate is not verified
	Dialer   endpoint.Dialer
}

// Site is how users address an instance. Applications reject other hosts, and redirect other schemes. Its values
// are comparable.
type Site interface {
	// Origin returns the host of users' requests, or "", and whether they use HTTPS.
	Origin() (host string, https bool)
}

// TLS is how the proxy connects to an instance whose protocol has TLS. Its values are comparable.
type TLS interface {
	Config(addr string) *tls.Config
}

// Gateway lets an HTTP check reach an instance of another protocol. Its values are comparable.
type Gateway interface {
	// Open returns a connection over nc that takes a preface and then the request for a URL.
	Open(nc net.Conn, u *url.URL, https bool) (conn net.Conn, preface string)
	// Problem says why the instance would fail every request, although it listens.
	Problem() error
}

// probe is one check with its target. HTTP is a URL and TCP a full address.
// Protocol and preface are empty where the check connects to another address.
type probe struct {
	api.ServiceCheck
	protocol, preface string
	gateway           Gateway
	site              Site
	tls               TLS
	dialer            endpoint.Dialer
	addr              string // to connect to: HOST:PORT, or the path of a unix socket
}

func newProbe(c api.ServiceCheck, at Target) probe {
	p := probe{ServiceCheck: c, dialer: at.Dialer}
	addr, base := c.TCP, at.Addr
	if endpoint.IsSocket(at.Addr) {
		base = "localhost"
	}
	if u, err := requestURL(c.HTTP, base); c.HTTP != "" && err == nil {
		if strings.HasPrefix(c.HTTP, "/") && (c.Scheme == "https" || c.Scheme == "" && (at.Protocol == "https" || at.Protocol == "h2")) {
			u.Scheme = "https"
		}
		p.HTTP = u.String()
		addr = net.JoinHostPort(u.Hostname(), portOf(u))
		if strings.HasPrefix(c.HTTP, "/") && endpoint.IsSocket(at.Addr) {
			addr = at.Addr
		}
	}
	if host, port, err := splitPort(c.TCP); c.TCP != "" && err == nil {
		if host == "" {
			host = serverName(base)
		}
		addr = net.JoinHostPort(host, port)
		p.TCP = addr
	}
	if p.addr = addr; addr == at.Addr {
		p.protocol, p.preface, p.gateway = at.Protocol, at.Preface, at.Gateway
		if at.Protocol == "https" || at.Protocol == "h2" {
			p.tls = at.TLS
		}
		if strings.HasPrefix(c.HTTP, "/") { // a URL names its own host
			p.site = at.Site
		}
	}
	return p
}

// Addr returns the address that a check of an instance connects to, or "" if it connects to none.
func Addr(c api.ServiceCheck, instance string) string {
	return newProbe(c, Target{Addr: instance}).addr
}

// run checks once. It returns the reason why the instance is healthy, or an error.
func (p probe) run(ctx context.Context) (string, error) {
	began := time.Now()
	why, err := p.try(ctx)
	if err != nil && time.Since(began) > p.Timeout.Std()+time.Second { // the agent has been paused, which says nothing about the instance
		return p.try(ctx)
	}
	return why, err
}

func (p probe) try(ctx context.Context) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, p.Timeout.Std())
	defer cancel()
	var why string
	var err error
	if p.TCP != "" {
		why, err = p.probeTCP(ctx)
	} else {
		why, err = p.probeHTTP(ctx)
	}
	if err != nil && (errors.Is(err, context.DeadlineExceeded) || errors.Is(err, os.ErrDeadlineExceeded)) {
		err = fmt.Errorf("no response within %v", p.Timeout)
	}
	return why, err
}

// Trial is the result of trying another configuration with one service's healthy instances.
type Trial struct {
	Healthy int      // instances
	Failed  []string // those that would get no more requests, and why
}

// Try runs a check once. The error says why the instance would be critical; there is none
// for checks with a TTL, nor where ctx ends before there is a result.
func Try(ctx context.Context, at Target, c api.ServiceCheck) error {
	if c.TTL > 0 {
		return nil
	}
	_, err := newProbe(c, at).run(ctx)
	if errors.Is(err, errWarning) || ctx.Err() != nil {
		return nil
	}
	return err
}

func (p probe) probeTCP(ctx context.Context) (string, error) {
	if p.gateway != nil { // some FastCGI libraries exit when a connection ends without a request
		return "listens", cmp.Or(refused(p.dialer.Knock(ctx, p.addr), p.addr), p.gateway.Problem())
	}
	conn, err := p.dial(ctx, "tcp", p.TCP)
	if err != nil {
		return "", err
	}
	defer conn.Close()
	if p.tls != nil {
		return "connected", p.tryHandshake(ctx, conn)
	}
	if p.preface != "" {
		if _, err := conn.Write(nil); err != nil {
			return "", err
		}
	}
	return "connected", nil
}

// refused explains a refused connection, and returns other errors as they are.
func refused(err error, addr string) error {
	if errors.Is(err, syscall.ECONNREFUSED) {
		return errors.New("connection refused: no application listens on " + addr)
	}
	return err
}

// origin returns the host and scheme that the probe poses as.
func (p probe) origin() (host string, https bool) {
	if p.site != nil {
		host, https = p.site.Origin()
	}
	return cmp.Or(p.Host, host), https
}

// dial opens a connection that begins with the preface.
func (p probe) dial(ctx context.Context, _, addr string) (net.Conn, error) {
	if endpoint.IsSocket(p.addr) {
		addr = p.addr // the URL's host is a placeholder
	}
	conn, err := p.dialer.Dial(ctx, addr)
	if err = refused(err, addr); err == nil && p.gateway != nil && p.HTTP != "" {
		u, _ := url.Parse(p.HTTP) // newProbe has built it
		_, https := p.origin()
		conn, p.preface = p.gateway.Open(conn, u, https)
	}
	if err != nil || p.preface == "" {
		return conn, err
	}
	conn.SetWriteDeadline(time.Now().Add(p.Timeout.Std())) // an error here is repeated by the write
	return &prefaced{conn, p.preface}, nil
}

// prefaced sends a preface with the first write. If it went ahead alone, an instance could reject
// it before the request is sent, and net/http would drop that response.
type prefaced struct {
	net.Conn
	preface string
}

func (c *prefaced) Write(b []byte) (int, error) {
	preface := c.preface
	c.preface = ""
	n, err := c.Conn.Write(append([]byte(preface), b...))
	return max(n-len(preface), 0), err
}

func (p probe) probeHTTP(ctx context.Context) (string, error) {
	req, err := http.NewRequestWithContext(ctx, p.Method, p.HTTP, nil)
	if err != nil {
		return "", err
	}
	host, https := p.origin()
	req.Host = host
	req.Header.Set("User-Agent", "rondel-check")
	if https { // as the proxy says it
		req.Header.Set("X-Forwarded-Proto", "https")
		req.Header.Set("Forwarded", "proto=https")
	}
	// Each probe has its own transport: it shares no connection and leaves none open.
	transport := &http.Transport{
		DialContext:            p.dial,
		DisableKeepAlives:      true,
		DisableCompression:     true,
		MaxResponseHeaderBytes: 256 << 10,
		TLSClientConfig:        p.tlsConfig(),
	}
	transport.Protocols = p.protocols()
	defer transport.CloseIdleConnections()
	resp, err := transport.RoundTrip(req)
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()
	switch {
	case hasStatus(p.Healthy, resp.StatusCode):
	case hasStatus(p.Warning, resp.StatusCode):
		return "", fmt.Errorf("status %d: %w", resp.StatusCode, errWarning)
	default:
		return "", fmt.Errorf("status %d, want %s", resp.StatusCode, p.Healthy)
	}
	if p.Contains != "" {
		if err := search(io.LimitReader(resp.Body, p.BodyLimit), p.Contains); err != nil {
			return "", err
		}
	}
	return fmt.Sprintf("status %d", resp.StatusCode), nil
}

// search returns an error unless a body contains a text. It keeps little of the body, since many checks
// can run at once.
func search(body io.Reader, text string) error {
	want := []byte(text)
	window, kept, total := make([]byte, 2*len(want)+4<<10), 0, 0
	for found := false; ; {
		n, err := body.Read(window[kept:])
		found = found || bytes.Contains(window[:kept+n], want)
		kept, total = copy(window, window[max(0, kept+n-len(want)):kept+n]), total+n
		switch {
		case err == nil:
		case !errors.Is(err, io.EOF):
			return fmt.Errorf("read body: %w", err)
		case found:
			return nil
		default:
			return fmt.Errorf("the first %d bytes of the body do not contain %q", total, text)
		}
	}
}

// protocols returns the protocol of the instance: one with only HTTP/2 does not
// understand HTTP/1.1.
func (p probe) protocols() *http.Protocols {
	out := &http.Protocols{}
	switch p.protocol {
	case "h2":
		out.SetHTTP2(true)
	case "h2c":
		out.SetUnencryptedHTTP2(true)
	default:
		out.SetHTTP1(true)
	}
	return out
}

func serverName(host string) string {
	if h, _, err := net.SplitHostPort(host); err == nil {
		return h
	}
	return host
}
