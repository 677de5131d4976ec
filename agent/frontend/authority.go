package frontend

import (
	"context"
	"crypto/tls"
	"fmt"
	"reflect"
	"sync"

	"github.com/hashicorp/go-hclog"

	"github.com/rondel-project/rondel/agent/auth/acme"
	"github.com/rondel-project/rondel/agent/auth/certs"
	"github.com/rondel-project/rondel/agent/config"
	"github.com/rondel-project/rondel/agent/internal/watch"
)

// acmeSource begins the source of each certificate that the authority has obtained.
const acmeSource = "acme"

// authority obtains certificates by ACME. A reload that changes its options replaces the manager.
type authority struct {
	dir   string
	peers *acmePeers
	store *certs.Store
	log   hclog.Logger

	current watch.Value[*acme.Manager]
	options acmeOptions // of current; guarded like Frontend.config

	mu sync.Mutex // orders the changes of the store
}

// acmeOptions are those of the configuration that a manager depends on.
type acmeOptions struct {
	config.ACME
	http, https bool
}

func newAuthority(o Options, store *certs.Store) (*authority, error) {
	a := &authority{dir: o.ACMEDir, store: store, log: o.Log.Named("proxy")}
	a.peers = &acmePeers{self: o.Self, transport: o.Transport, members: o.Members, keyring: o.Keyring, sessions: o.Sessions}
	commit, err := a.prepare(o.Config.Proxy)
	if err != nil {
		return nil, err
	}
	commit()
	a.peers.handle(a.current.Get)
	return a, nil
}

// prepare reads the certificates of another configuration. The function that it returns puts them in force.
func (a *authority) prepare(cfg config.Proxy) (commit func(), err error) {
	next, old := acmeOptions{cfg.ACME, cfg.HTTP.IsValid(), cfg.HTTPS.IsValid()}, a.current.Get()
	if old != nil && reflect.DeepEqual(next, a.options) {
		return func() {}, nil
	}
	var m *acme.Manager
	var obtained []*tls.Certificate
	m, err = acme.New(acme.Options{
		Hosts: next.Hosts, Directory: next.Directory, Roots: next.CA.Pool(), Email: next.Email, Dir: a.dir, EABKeyID: next.EABKeyID, EABKey: next.EABKey,
		HTTP: next.http, TLS: next.https, Log: a.log, Peers: a.peers, Previous: old,
		Changed: func(list []*tls.Certificate) {
			a.mu.Lock()
			defer a.mu.Unlock()
			if obtained = list; m != nil && m == a.current.Get() {
				a.store.SetObtained(acmeSource, list)
			}
		},
	})
	if err != nil {
		return nil, fmt.Errorf("certificates of an authority: %w", err)
	}
	return func() {
		a.mu.Lock()
		defer a.mu.Unlock()
		a.options = next
		a.current.Set(m)
		a.store.SetObtained(acmeSource, obtained)
		a.store.SetAwaiting(len(next.Hosts) > 0)
	}, nil
}

// run runs one manager after the other until ctx ends.
func (a *authority) run(ctx context.Context) error {
	for ctx.Err() == nil {
		m, replaced := a.current.Watch()
		running, stop := context.WithCancel(ctx)
		done := make(chan error, 1)
		go func() { done <- m.Run(running) }()
		select {
		case <-replaced:
		case <-ctx.Done():
		}
		stop()
		if err := <-done; err != nil {
			return err
		}
	}
	return nil
}

// Covers implements proxy.Challenges.
func (a *authority) Covers(host string) bool { return a.current.Get().Covers(host) }

// Expects implements proxy.Challenges.
func (a *authority) Expects(token string) bool { return a.current.Get().Expects(token) }

// Respond implements proxy.Challenges.
func (a *authority) Respond(ctx context.Context, token string) (string, bool) {
	return a.current.Get().Respond(ctx, token)
}
