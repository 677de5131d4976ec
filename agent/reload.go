package agent

import (
	"fmt"
	"slices"

	"github.com/rondel-project/rondel/agent/config"
	"github.com/rondel-project/rondel/agent/mesh/wire"
	"github.com/rondel-project/rondel/api/pemfile"
)

// Reload takes over what this agent's files, environment and flags say, of which only options
// that can change differ from before, as a whole or not at all.
func (a *Agent) Reload(cfg config.Runtime) error {
	running := a.config.Get() // these two may come from Kubernetes
	cfg.Node.Zone, cfg.Join.BootstrapExpect = running.Node.Zone, running.Join.BootstrapExpect
	return a.Entries.Reload(cfg)
}

// apply takes over a configuration together with the cluster's entries. Entries calls it, one
// call at a time.
func (a *Agent) apply(cfg config.Runtime) error {
	old := a.config.Get()
	pki, err := loadPKI(cfg.PKI) // it may have been renewed
	if err != nil {
		return err
	}
	if cfg.Proxy.Closed && !old.Proxy.Closed {
		resume := a.handOverBeforeClose()
		defer resume()
	}
	err = a.Frontend.Reload(cfg, func() error {
		a.own.SetNamed(cfg.NamedAddresses()) // before the checks of new instances start
		if err := a.Services.SetConfigured(cfg.Services); err != nil {
			a.own.SetNamed(old.NamedAddresses())
			return fmt.Errorf("services: %w", err)
		}
		a.Services.SetDefaults(cfg.ServiceDefaults)
		return nil
	})
	if err != nil {
		return err
	}
	a.Cluster.SetProxyPort(a.Frontend.Port())
	a.Sessions.Reload(cfg)
	a.pki.Store(pki)
	if !slices.Equal(cfg.Join.Secrets, old.Join.Secrets) {
		a.keyring.Reload(cfg.Join)
	}
	a.server.Reload(cfg.API.Hosts, int(cfg.Session.MaxSize), anonymous(cfg))
	if a.redis != nil {
		a.redis.Reload(int(cfg.Session.MaxSize), cfg.LargeKeys())
		if redisNeedsLogin(cfg) { // first, since the same reload may remove the password
			a.redis.RequireLogin()
		}
		a.redis.SetPassword(cfg.Redis.Password)
	}
	a.config.Set(&cfg)
	if err := a.dir.SetDefaultService(cfg.DefaultService()); err != nil {
		a.log.Warn("the next start may choose another service for all requests: write routes", "error", err)
	}
	return nil
}

// AwaitsRestart takes the options that have changed in the files, and need a restart.
func (a *Agent) AwaitsRestart(options []string) { a.pending.Set(options) }

// Unrouted returns a warning for each service of this agent that gets no requests.
func (a *Agent) Unrouted() config.Problems { return a.config.Get().Unrouted() }

// Reopen creates the access log's file again if it was moved away.
func (a *Agent) Reopen() { a.Frontend.Reopen() }

// loadPKI reads the certificate that this agent shows to others, nil where it derives one
// from the secret.
func loadPKI(c config.PKI) (*wire.PKI, error) {
	if c.CertFile == "" {
		return nil, nil
	}
	own, err := pemfile.KeyPair(c.CertFile, c.KeyFile)
	if err != nil {
		return nil, fmt.Errorf("read the certificate between agents: %w", err)
	}
	return &wire.PKI{Certificate: own, Roots: c.CA.Pool()}, nil
}
