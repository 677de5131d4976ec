package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/agent/auth/secret"
	"github.com/rondel-project/rondel/agent/internal/fault"
	"github.com/rondel-project/rondel/agent/mesh/rpc"
	"github.com/rondel-project/rondel/api"
)

// Secrets implements httpapi.Secrets: it changes the keyrings of all members.
type Secrets struct{ *Cluster }

// Keyring implements httpapi.Secrets.
func (s Secrets) Keyring(ctx context.Context) (api.Keyring, error) {
	all, err := s.applyAll(ctx, keyringChange{})
	return s.summary(all), err
}

// InstallSecret implements httpapi.Secrets.
func (s Secrets) InstallSecret(ctx context.Context, text string) (api.Keyring, error) {
	if _, err := secret.Parse(text); err != nil {
		return api.Keyring{}, fault.New(fault.ErrInvalid, fmt.Errorf("the secret %w", err))
	}
	return s.change(ctx, keyringChange{Do: "install", Secret: text}, func([]string) error { return nil })
}

// UseSecret implements httpapi.Secrets.
func (s Secrets) UseSecret(ctx context.Context, id string) (api.Keyring, error) {
	return s.change(ctx, keyringChange{Do: "use", ID: id}, func(ids []string) error {
		if !slices.Contains(ids, id) {
			return fmt.Errorf("does not accept secret %s: install it first", id)
		}
		return nil
	})
}

// RemoveSecret implements httpapi.Secrets.
func (s Secrets) RemoveSecret(ctx context.Context, id string) (api.Keyring, error) {
	now, err := s.Keyring(ctx)
	if err == nil && !slices.ContainsFunc(now.Secrets, func(k api.KeyringSecret) bool { return k.ID == id }) {
		err = fault.New(fault.ErrNotFound, fmt.Errorf("no member accepts a secret %s; `rondel keyring list` shows those that they accept", id))
	}
	if err != nil {
		return now, err
	}
	return s.change(ctx, keyringChange{Do: "remove", ID: id}, func(ids []string) error {
		if ids[0] == id {
			return fmt.Errorf("uses secret %s: use another first", id)
		}
		return nil
	})
}

// change makes a change at all members if each of them is ready for it. Otherwise some
// could not connect to the others any more.
func (s Secrets) change(ctx context.Context, c keyringChange, ready func(ids []string) error) (api.Keyring, error) {
	all, err := s.applyAll(ctx, keyringChange{})
	if err != nil {
		return api.Keyring{}, err
	}
	for _, m := range all {
		if err := ready(m.Value); err != nil {
			return api.Keyring{}, fault.New(fault.ErrConflict, fmt.Errorf("%s %w", m.Member, err))
		}
	}
	all, err = s.applyAll(ctx, c)
	return s.summary(all), err
}

// applyAll makes a change at all members that are here, this one last. It fails if one of
// them does, and can be repeated.
func (s Secrets) applyAll(ctx context.Context, c keyringChange) ([]rpc.Reply[[]string], error) {
	all := rpc.AskAll[[]string](ctx, s.Transport, s.Roster.Targets(), rpc.Keyring, c)
	for _, m := range all {
		if m.Err == nil && len(m.Value) == 0 {
			m.Err = errors.New("it accepts no secret")
		}
		if m.Err != nil {
			return nil, fault.New(fault.ErrConflict, fmt.Errorf("%s has not made the change; try again: %w", m.Member, m.Err))
		}
	}
	own, err := s.keyring.apply(c)
	return append(all, rpc.Reply[[]string]{Member: s.config.Get().Node.Name, Value: own}), err
}

// summary counts by how many members each secret is accepted and used.
func (s Secrets) summary(all []rpc.Reply[[]string]) (out api.Keyring) {
	out = api.Keyring{Secrets: []api.KeyringSecret{}, Members: len(all), Away: []string{}}
	for _, m := range all {
		for i, id := range m.Value {
			at := slices.IndexFunc(out.Secrets, func(s api.KeyringSecret) bool { return s.ID == id })
			if at < 0 {
				at = len(out.Secrets)
				out.Secrets = append(out.Secrets, api.KeyringSecret{ID: id})
			}
			out.Secrets[at].AcceptedBy++
			if i == 0 {
				out.Secrets[at].UsedBy++
			}
		}
	}
	slices.SortFunc(out.Secrets, func(x, y api.KeyringSecret) int { return strings.Compare(x.ID, y.ID) })
	failed := s.Roster.Failed()
	for _, m := range s.Roster.Members() {
		if failed[m.ID] {
			out.Away = append(out.Away, m.Name)
		}
	}
	return out
}
