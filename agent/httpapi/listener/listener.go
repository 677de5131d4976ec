package listener

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"os/user"
	"path/filepath"
	"strconv"

	"github.com/hashicorp/go-hclog"

	"github.com/rondel-project/rondel/agent/auth/certs"
	"github.com/rondel-project/rondel/agent/config"
	"github.com/rondel-project/rondel/agent/internal/activation"
	"github.com/rondel-project/rondel/agent/internal/netloop"
)

// Listeners are where the HTTP API is reached.
type Listeners struct {
	All    []net.Listener // the port first
	Socket string         // the path of the unix socket among them; "": none

	certificate *certs.Store // nil: no TLS
	tls         *tls.Config
}

// Secure takes over the port of the API. Where the configuration has a certificate, the
// port speaks TLS.
func Secure(port net.Listener, c config.API, handshakes *netloop.Pacer, log hclog.Logger) (*Listeners, error) {
	l := &Listeners{All: []net.Listener{port}}
	if c.CertFile == "" {
		return l, nil
	}
	l.certificate = certs.New(log.Named("http"))
	show, err := l.certificate.Prepare([]certs.Pair{{Cert: c.CertFile, Key: c.KeyFile}})
	if err != nil {
		return nil, errors.Join(fmt.Errorf("certificate of the HTTP API: %w", err), port.Close())
	}
	show()
	l.tls = &tls.Config{MinVersion: tls.VersionTLS12, GetCertificate: l.certificate.Get}
	l.tls.GetConfigForClient = func(*tls.ClientHelloInfo) (*tls.Config, error) {
		handshakes.Wait() // the key exchange and the signature follow
		return l.tls, nil
	}
	if c.ClientCA.File != "" {
		l.tls.ClientAuth, l.tls.ClientCAs = tls.RequireAndVerifyClientCert, c.ClientCA.Pool()
	}
	l.All[0] = l.Encrypt(port)
	return l, nil
}

// Encrypt has another port speak TLS like that of the API, if that does.
func (l *Listeners) Encrypt(port net.Listener) net.Listener {
	if l.tls == nil {
		return port
	}
	return tls.NewListener(port, l.tls)
}

// Run renews the certificate from its files until ctx ends.
func (l *Listeners) Run(ctx context.Context) error {
	if l.certificate == nil {
		return nil
	}
	return l.certificate.Run(ctx)
}

// Port returns the port of the API.
func (l *Listeners) Port() uint16 { return netip.MustParseAddrPort(l.All[0].Addr().String()).Port() }

// Close closes all listeners.
func (l *Listeners) Close() error {
	var errs []error
	for _, p := range l.All {
		errs = append(errs, p.Close())
	}
	return errors.Join(errs...)
}

// socketName is the name of the socket in a temporary directory.
const socketName = "api.sock"

// AddSocket opens the unix socket: where the configuration wants it, else at the path
// given, else in a temporary directory. Only a configured one has to succeed.
func (l *Listeners) AddSocket(c config.API, path string, log hclog.Logger) error {
	s, path, err := openSocket(c, path)
	switch {
	case err == nil:
		l.All, l.Socket = append(l.All, s), path
	case c.Socket != "":
		return fmt.Errorf("open api.socket: %w", err)
	default:
		log.Warn("commands on this machine need a token: the API has no socket", "error", err)
	}
	return nil
}

func openSocket(c config.API, path string) (_ net.Listener, _ string, err error) {
	if c.Socket != "" {
		path = c.Socket
	}
	if l := activation.Unix(path); l != nil {
		return l, l.Addr().String(), nil
	}
	created := path
	if path == "" {
		if created, err = os.MkdirTemp("", "rondel-"); err != nil { // for this user alone
			return nil, "", err
		}
		path = filepath.Join(created, socketName)
	}
	l, err := listenSocket(path, os.FileMode(c.SocketMode))
	if err != nil {
		if created != path {
			os.Remove(created)
		}
		return nil, "", err
	}
	named := path
	if whole, err := filepath.Abs(path); err == nil {
		named = whole // commands run in other directories
	}
	return &socket{l, created}, named, nil
}

// ListenUnix opens another unix socket in the way of the API's. It replaces no other kind of file.
func ListenUnix(path string, mode config.FileMode, group string) (net.Listener, error) {
	if l := activation.Unix(path); l != nil {
		return l, nil
	}
	if info, err := os.Lstat(path); err == nil && info.Mode().Type() != os.ModeSocket {
		return nil, fmt.Errorf("%s exists and is not a socket", path)
	}
	l, err := listenSocket(path, os.FileMode(mode))
	if err != nil {
		return nil, err
	}
	s := &socket{l, path}
	if err := setGroup(path, group); err != nil {
		return nil, errors.Join(err, s.Close())
	}
	return s, nil
}

// setGroup gives a socket to a group, by name or number, unless that is "".
func setGroup(path, group string) error {
	if group == "" {
		return nil
	}
	id, err := strconv.Atoi(group)
	if err != nil {
		found, err := user.LookupGroup(group)
		if err != nil {
			return err
		}
		id, _ = strconv.Atoi(found.Gid) // a number on all systems with unix sockets
	}
	if err := os.Lchown(path, -1, id); err != nil {
		return fmt.Errorf("%w: the agent has to be a member of the group; with systemd, set SupplementaryGroups=%s in its unit", err, group)
	}
	return nil
}

// socket is a unix socket that is removed when it is closed.
type socket struct {
	net.Listener
	created string // its file, or the directory made for it
}

// Close implements net.Listener.
func (s *socket) Close() error { return errors.Join(s.Listener.Close(), os.RemoveAll(s.created)) }

// listenSocket listens at a path, with these permissions from the first moment. It
// replaces the socket of an agent that was killed.
func listenSocket(path string, mode os.FileMode) (_ net.Listener, err error) {
	if c, err := net.Dial("unix", path); err == nil {
		c.Close()
		return nil, fmt.Errorf("another program listens at %s", path)
	}
	dir, err := os.MkdirTemp(filepath.Dir(path), ".") // for this user alone
	if err != nil {
		return nil, err
	}
	defer os.Remove(dir)
	first := filepath.Join(dir, "s") // package endpoint recognises the sockets of agents by this name
	l, err := net.Listen("unix", first)
	if err != nil {
		return nil, fmt.Errorf("%w (the path of a socket has at most 107 characters)", err)
	}
	if err := errors.Join(os.Chmod(first, mode), os.Rename(first, path)); err != nil {
		return nil, errors.Join(err, l.Close())
	}
	return l, nil
}
