package gossip

import (
	"bytes"
	"context"
	"slices"

	"github.com/hashicorp/memberlist"

	"github.com/rondel-project/rondel/agent/auth/secret"
)

func gossipKeys(secrets []secret.Secret) (keys [][]byte) {
	for _, s := range secrets {
		keys = append(keys, s.Key("gossip", 32))
	}
	return keys
}

// keysLoop replaces memberlist's keys when the secrets change.
func (g *Gossip) keysLoop(ctx context.Context) {
	for {
		secrets, changed := g.opts.Keyring.Watch()
		if err := setKeys(g.keyring, gossipKeys(secrets)); err != nil {
			g.log.Error("cannot change the gossip keys", "error", err)
		}
		select {
		case <-ctx.Done():
			return
		case <-changed:
		}
	}
}

func setKeys(ring *memberlist.Keyring, keys [][]byte) error {
	for _, key := range keys {
		if err := ring.AddKey(key); err != nil {
			return err
		}
	}
	if err := ring.UseKey(keys[0]); err != nil {
		return err
	}
	for _, old := range slices.Clone(ring.GetKeys()) {
		if slices.ContainsFunc(keys, func(key []byte) bool { return bytes.Equal(key, old) }) {
			continue
		}
		if err := ring.RemoveKey(old); err != nil {
			return err
		}
	}
	return nil
}
