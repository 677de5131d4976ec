package cluster

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"

	"github.com/hashicorp/go-hclog"

	"github.com/rondel-project/rondel/agent/auth/secret"
	"github.com/rondel-project/rondel/agent/config"
	"github.com/rondel-project/rondel/agent/datadir"
	"github.com/rondel-project/rondel/agent/internal/wholefile"
)

// Keyring has the secrets that this agent accepts from others, the one in use first. The
// data directory's keyring file has those that `rondel keyring` has installed in place of
// the configuration's, which it names. Once the configuration has another secret, that
// counts again.
type Keyring struct {
	*secret.Keyring // never empty

	userDir string
	path    string // of the keyring file; "": there is none
	log     hclog.Logger

	mu         sync.Mutex // guards changes
	configured []secret.Secret
}

// OpenKeyring returns the keyring of an agent. UserDir is where agents on loopback find
// the secret of their user; "" is the default.
func OpenKeyring(userDir string, dir *datadir.Dir, cfg config.Runtime, log hclog.Logger) *Keyring {
	if cfg.Join.Insecure {
		log.Warn("anyone who reaches this agent's ports can read and change all sessions: insecure is set")
	}
	k := &Keyring{userDir: userDir, path: dir.Path(datadir.Keyring), log: log}
	k.Keyring = secret.NewKeyring(k.configure(cfg.Join)...)
	return k
}

// Reload takes over the secrets of another configuration.
func (k *Keyring) Reload(cfg config.Join) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.Set(k.configure(cfg))
}

// configure returns the secrets to accept under a configuration.
func (k *Keyring) configure(cfg config.Join) []secret.Secret {
	k.configured = cfg.Secrets
	if len(k.configured) == 0 {
		k.configured = []secret.Secret{k.ofUser()}
	}
	text, err := os.ReadFile(k.path)
	if err != nil || !strings.HasPrefix(string(text), k.header()) {
		return k.configured
	}
	installed, err := secret.ReadFile(k.path)
	if err != nil {
		k.log.Error("the configuration's secret is used instead of what `rondel keyring` has installed", "error", err)
		return k.configured
	}
	return installed
}

// ofUser returns the secret that the agents of one user share on loopback, where none is
// configured.
func (k *Keyring) ofUser() secret.Secret {
	dir, err := k.userDir, error(nil)
	if dir == "" {
		dir, err = secret.UserDir()
	}
	if err == nil {
		var shared secret.Secret
		if shared, err = secret.OfUser(dir); err == nil {
			return shared
		}
	}
	k.log.Warn("other agents on this machine cannot join this one: set the same secret for all", "error", err)
	return secret.New()
}

// header returns the first line of the keyring file. Its wording is part of the data
// directory's format: a file with another line is ignored.
func (k *Keyring) header() string {
	return fmt.Sprintf("# Written by `rondel keyring`, in place of the configuration's %s.\n", strings.Join(secretIDs(k.configured), ", "))
}

func secretIDs(list []secret.Secret) (ids []string) {
	for _, s := range list {
		ids = append(ids, s.ID())
	}
	return ids
}

// keyringChange is a request of one agent to another.
type keyringChange struct {
	Do     string // "install", "use", "remove"; "": only list
	Secret string // to install
	ID     string // to use or remove
}

// apply makes a change, and returns the ids of all secrets that are accepted then. It is
// no error to repeat a change.
func (k *Keyring) apply(c keyringChange) ([]string, error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	before := k.Get()
	list := slices.Clone(before)
	at := slices.Index(secretIDs(list), c.ID)
	switch c.Do {
	case "install":
		s, err := secret.Parse(c.Secret)
		if err != nil {
			return nil, fmt.Errorf("the secret %w", err)
		}
		if !slices.Contains(list, s) {
			list = append(list, s)
		}
	case "use":
		if at < 0 {
			return nil, fmt.Errorf("secret %s is not installed", c.ID)
		}
		s := list[at]
		list = slices.Insert(slices.Delete(list, at, at+1), 0, s)
	case "remove":
		if at == 0 {
			return nil, fmt.Errorf("secret %s is in use", c.ID)
		} else if at > 0 {
			list = slices.Delete(list, at, at+1)
		}
	}
	if slices.Equal(list, before) {
		return secretIDs(list), nil
	}
	if k.path != "" {
		text := k.header()
		for _, s := range list {
			text += s.Text() + "\n"
		}
		if err := wholefile.Write(k.path, []byte(text)); err != nil {
			return nil, fmt.Errorf("write the secrets: %w", err)
		}
	}
	k.Set(list)
	k.log.Info("secrets changed", "in_use", list[0].ID(), "accepted", len(list))
	return secretIDs(list), nil
}
